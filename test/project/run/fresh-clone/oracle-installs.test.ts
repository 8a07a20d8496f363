// @module-tag slow
// @module-tag promise ("Verified" means that your own tests have passed)
// @module-tag longest

import { join } from 'node:path';
import { test } from 'vitest';
import type { Files } from '../../../agents/support.ts';
import { whyNoSandbox } from '../../../sandbox/support.ts';
import { needsToolchain } from '../../../support/vitest/long-run.ts';
import {
  baseDependencies,
  type Dependencies,
  dependencyChanges,
  expectedVersions,
  type Manager,
  managers,
  withLockFile,
} from './managers.ts';
import { isInstalled, listCases, timeout, useOracle } from './oracle.ts';

const reason = await whyNoSandbox();
const { pc, compare } = useOracle();

const installCases = await listCases(dependencyChanges, Object.keys(managers).length);

test.for(
  Object.entries(managers).map(([name, manager], index) => ({ name, manager, cases: installCases[index] ?? [] })),
)(
  'with the packages of $name, the result equals that of a fresh clone',
  { timeout },
  async ({ manager, cases }, { skip }) => {
    skip(reason !== null, `it needs a sandbox: ${reason}`);
    skip(!manager.needs.every(isInstalled), needsToolchain(...manager.needs));
    const other = managers[manager.other];
    const checkout = join(pc.folder, 'checkout');
    manager.packReleases(checkout);
    const filesOf = (one: Manager, dependencies: Dependencies, expected: Dependencies): Files => ({
      ...withLockFile(one, one.files(dependencies), checkout),
      'expected.txt': expectedVersions(expected),
    });
    const before = filesOf(manager, baseDependencies, baseDependencies);
    pc.personPushes(before);
    for (const one of cases) {
      const dependencies = { ...baseDependencies, ...dependencyChanges[one.change] };
      // Without the other manager, that change still removes a dependency.
      const next = dependencies.hasOtherManager && other?.needs.every(isInstalled) ? other : manager;
      const after = filesOf(next, dependencies, one.isComplete ? dependencies : baseDependencies);
      await compare(one, before, after, next.byHand);
    }
  },
);

test('after a move from npm to pnpm, a package that only a sibling declares is gone', async ({ skip }) => {
  skip(reason !== null, `it needs a sandbox: ${reason}`);
  skip(!isInstalled('pnpm'), needsToolchain('pnpm'));
  const checkout = join(pc.folder, 'checkout');
  managers.npm?.packReleases(checkout);
  const [before = {}, after = {}] = [managers.npm, managers.pnpm].map((manager) => {
    const files = manager?.files(baseDependencies) ?? {};
    const edits = {
      // pnpm would copy this folder, and that alone makes the install a different one.
      'package.json': `${files['package.json']}`.replace(',"included":"file:included"', ''),
      'test/versions.test.js': "require('node:test')('loads', () => void require('rate'));\n",
    };
    return manager && withLockFile(manager, { ...files, ...edits }, checkout);
  });
  pc.personPushes(before);
  await compare({ change: 'the move', isComplete: false }, before, after, 'pnpm install && pnpm test');
});
