// @module-tag slow

import { afterEach, describe, expect, test, vi } from 'vitest';
import * as decide from '../../../../src/watch/parts/decide.ts';
import * as families from '../../../../src/watch/parts/families.ts';
import { seedAfter } from '../../../sim/seeds.ts';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { simulateWeek } from '../week.ts';

/** WEEK_SEEDS chooses other seeds, such as `1-5000` or `42`. */
const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? (isLongRun ? '1-20' : '1-6')).split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('week %i, with parts, breaks no rule', async (seed) => {
  const { violations, story } = await simulateWeek(seed, { hasParts: true });
  expect(violations, `\n${story.join('\n')}\n`).toEqual([]);
});

describe('a planted fault', () => {
  afterEach(() => void vi.restoreAllMocks());

  /** Lets the rules see another family than the real one. */
  const mislead = (change: (family: decide.Family) => Partial<decide.Family>) => {
    const { decideParts } = decide;
    return vi
      .spyOn(decide, 'decideParts')
      .mockImplementation((family) => decideParts({ ...family, ...change(family) }));
  };

  test.each<readonly [violation: RegExp, fault: string, plant: () => unknown]>([
    [
      /^rule 12: .* has the issues/,
      'a twin stays open',
      () => mislead(({ parts }) => ({ parts: parts.map((part) => ({ ...part, twins: [] })) })),
    ],
    [
      /^rule 12: .* has run/,
      'a part that has failed starts again by itself',
      () => {
        const { decideParts } = decide;
        return vi.spyOn(decide, 'decideParts').mockImplementation((family) => {
          const decision = decideParts(family);
          const failed = family.parts.filter(({ work }) => work.at(-1)?.waitsFor === 'retry');
          return {
            ...decision,
            actions: [...decision.actions, ...failed.map((part) => ({ type: 'start', part }) as const)],
          };
        });
      },
    ],
    [
      /^rule 13: .* has started before/,
      'nothing waits',
      () => mislead(({ parts }) => ({ parts: parts.map((part) => ({ ...part, after: [] })) })),
    ],
    [
      /^rule 13: .* after a stop/,
      'a stop is forgotten',
      () => mislead(({ entries }) => ({ entries: entries.filter(({ type }) => type !== 'stop') })),
    ],
    [
      /^rule 13: .* without an approval/,
      'a marker counts from anybody',
      () => vi.spyOn(families, 'trustOf').mockReturnValue(async () => true),
    ],
    [
      /^rule 14: .* before/,
      'the last part is overlooked',
      () => mislead(({ parts }) => ({ parts: parts.slice(0, -1) })),
    ],
  ])('breaks %s: %s', async (violation, _fault, plant) => {
    plant();
    const find = async (seed: number): Promise<string> =>
      (await simulateWeek(seed, { hasParts: true })).violations.find((text) => violation.test(text)) ??
      find(seedAfter(seed));
    expect(await find(1)).toMatch(violation);
  });
});
