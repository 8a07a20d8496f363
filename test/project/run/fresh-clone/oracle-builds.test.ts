// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)
// @module-tag longest

import { test } from 'vitest';
import { whyNoSandbox } from '../../../sandbox/support.ts';
import { needsToolchain } from '../../../support/vitest/long-run.ts';
import { baseDesign, changes, sharedFiles } from './changes.ts';
import { isInstalled, listCases, timeout, useOracle } from './oracle.ts';
import { recipes } from './recipes.ts';

const reason = await whyNoSandbox();
const { pc, compare } = useOracle();

const buildCases = await listCases(changes, Object.keys(recipes).length);

test.for(Object.entries(recipes).map(([name, recipe], index) => ({ name, recipe, cases: buildCases[index] ?? [] })))(
  'with $name, the result equals that of a fresh clone',
  { timeout },
  async ({ recipe, cases }, { skip }) => {
    skip(reason !== null, `it needs a sandbox: ${reason}`);
    skip(!recipe.needs.every(isInstalled), needsToolchain(...recipe.needs));
    const before = { ...sharedFiles(baseDesign, baseDesign), ...recipe.files(baseDesign) };
    pc.personPushes(before);
    for (const one of cases) {
      const design = { ...baseDesign, ...changes[one.change] };
      const shared = sharedFiles(design, one.isComplete ? design : baseDesign);
      await compare(one, before, { ...shared, ...recipe.files(design) }, recipe.byHand);
    }
  },
);
