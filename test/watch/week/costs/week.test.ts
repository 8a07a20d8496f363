// @module-tag slow
// @module-tag promise (nothing is spent beyond a budget)

import { expect, onTestFinished, test, vi } from 'vitest';
import * as budget from '../../../../src/protocol/task/budget.ts';
import * as renewal from '../../../../src/watch/follow-up/plan/requests/budget-renewal.ts';
import type { StoredPull } from '../forge.ts';
import { playScript } from '../scripts/script.ts';
import { simulateWeek } from '../week.ts';
import type { WeekWorld } from '../world.ts';

const [first = 1, last = first] = (process.env.WEEK_SEEDS ?? '1-15').split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

/** The other rules do not know review bots. */
async function liveWeek(seed: number) {
  const { violations, story } = await simulateWeek(seed, { hasCosts: true });
  return { story, violations: violations.filter((violation) => /^(rule 32|bug):/.test(violation)) };
}

test('no week spends more than $15 between two acts of a person, though each kind of follow-up wants more', async () => {
  const lines: string[] = [];
  for (const seed of seeds) {
    const { violations, story } = await liveWeek(seed);
    expect(violations, `week ${seed}\n${story.join('\n')}\n`).toEqual([]);
    lines.push(...story.filter((line) => line.includes('since a person last asked')));
  }
  for (const kind of [':checks:', ':conflict:', ':review:']) expect(lines.join('\n')).toContain(kind);
});

test.each([
  ['each follow-up has a budget of its own', () => vi.spyOn(budget, 'sharedCostOf').mockReturnValue(null)],
  ['each poll renews the budget', () => vi.spyOn(renewal, 'findBudgetRenewal').mockImplementation(({ now }) => now)],
])('rule 32 notices if %s', async (_, plant) => {
  const spy = plant();
  onTestFinished(() => spy.mockRestore());
  let violations: readonly string[] = [];
  for (const seed of seeds) if (violations.length === 0) ({ violations } = await liveWeek(seed));
  expect(violations[0]).toMatch(/^rule 32: /);
});

/** With steady dice, each agent wants $6.40. So the third one of a pull request gets only a part of it. */
test.each<[act: string, perform: (world: WeekWorld, pull: StoredPull) => void, isRenewed: boolean]>([
  ['a remark', ({ person }, { number }) => person.remark(number), false],
  ['`/peer merge`', ({ person }, pull) => person.sayMerge(pull), true],
  ['`/peer`', ({ person }, { number }) => person.say(number, '/peer'), true],
  ['a request', ({ person }, { number }) => person.request(number), true],
])(
  'only a request or an approval renews the budget for the repair of a conflict: %s',
  async (_, perform, isRenewed) => {
    const { story } = await playScript(
      async (world) => {
        world.person.file();
        await world.settle();
        const pull = world.forge.pulls.get(2) as StoredPull;
        // The review that main requires keeps the pull request open.
        for (const act of [() => {}, () => perform(world, pull)]) {
          act();
          await world.settle();
          world.person.pushToMain(false);
          await world.pass(30 * 60_000);
          await world.settle();
        }
      },
      { hasCosts: true, overlap: 'code' },
    );
    expect(story.filter((line) => /:conflict:.* reads /.test(line)).length, story.join('\n')).toBeGreaterThan(0);
    expect(
      story.some((line) => line.includes('is spent')),
      story.join('\n'),
    ).toBe(!isRenewed);
  },
);
