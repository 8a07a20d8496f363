// @module-tag slow
// @module-tag ci

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { badKinds, goodKinds, isBad, kinds } from './kinds.ts';
import { appliesTo, judgeModel } from './model.ts';
import { describeOutcome, findFault, isSilentPass } from './outcome.ts';
import { runners } from './runners.ts';

test('each kind gets its due from each runner, as the manual says', async () => {
  const lines: string[] = [];
  const figures = { bad: 0, caught: 0, good: 0, verified: 0 };
  for (const kind of kinds) {
    const judged = [];
    for (const runner of runners.filter((one) => appliesTo(kind, one))) {
      const outcome = await judgeModel([kind], runner);
      expect.soft(findFault([kind], runner, outcome)).toBeNull();
      figures[isBad(kind) ? 'bad' : 'good'] += 1;
      if (isBad(kind) && !isSilentPass(outcome)) figures.caught += 1;
      if (!isBad(kind) && outcome.result === 'verified') figures.verified += 1;
      judged.push({ name: runner.name, text: describeOutcome(outcome) });
    }
    lines.push(`${isBad(kind) ? 'bad' : 'good'}: ${kind.name}`);
    for (const [text, some] of Map.groupBy(judged, ({ text }) => text))
      lines.push(`  ${text}: ${some.length === runners.length ? 'all' : some.map(({ name }) => name).join(', ')}`);
  }
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('table.txt');
  const manual = readFileSync(join(import.meta.dirname, '../../../../docs/reference/checks.md'), 'utf8');
  expect(manual).toContain(`| Bad changes, of ${badKinds.length} kinds | ${figures.caught} of ${figures.bad} `);
  expect(manual).toContain(`| Good changes, of ${goodKinds.length} kinds | ${figures.verified} of ${figures.good} `);
});
