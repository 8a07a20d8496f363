// @module-tag slow
// @module-tag ci

/** The oracle is an uninterrupted run: an attempt that is interrupted at any moment must give people the same result. */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { withoutWork } from '../../../src/agents/progress/resume.ts';
import { noCheckHistory } from '../../../src/agents/testing/check-history.ts';
import { AttemptWorld, type Fault, type Interruption, type Scenario, type ScriptedTurn } from './world.ts';

const times = <const T>(count: number, value: T): T[] => Array.from({ length: count }, () => value);

/** No checkpoint holds a stash or an ignored file, so those change the result. `resume.test.ts` has their cases. */
const turns = fc
  .tuple(
    fc.constantFrom(
      ...times(3, { files: 'good' }),
      ...times(2, { files: 'unproven' }),
      ...times(4, { files: 'buggy' }),
      {},
      { files: 'conflicting' },
      { files: 'secret' },
      { files: 'unchanged' },
    ),
    fc.constantFrom(
      ...times(14, { says: 'Done.' }),
      ...[
        'REPLY 5\nRenamed.',
        'QUESTION: Which?',
        'NOTHING TO DO: Fine.',
        'Done.\nNOTHING TO DO: docs',
        'NOTHING TO DO: Fine.\nQUESTION: Which?',
        'PLAN: Use euros.',
      ].map((says) => ({ says })),
      ...times(2, { fails: true }),
      {},
    ),
    fc.constantFrom<ScriptedTurn>(
      ...times(8, {}),
      { leaves: 'scratch' },
      { leaves: 'plan-file' },
      { leaves: 'edits', running: ['sed'] },
      { leaves: 'edits', steps: ['Test it'] },
    ),
    fc.constantFrom(...times(14, {}), ...(['turn', 'end', 'check', 'review'] as const).map((note) => ({ note }))),
  )
  .map((parts): ScriptedTurn => Object.assign({ leaves: 'nothing' }, ...parts));

const withNumber = (turn: ScriptedTurn, index: number): ScriptedTurn =>
  turn.says ? { ...turn, says: `${turn.says} (${index + 1})` } : turn;

const scenarios: readonly Scenario[] = await fc.sample(
  fc.noBias(
    fc
      .tuple(
        fc.record({
          turns: fc.array(turns, { minLength: 12, maxLength: 12 }).map((all) => all.map(withNumber)),
          isPlanning: fc.constantFrom(...times(9, false), true),
          isMoved: fc.constantFrom(...times(4, false), true),
          hasHook: fc.constantFrom(...times(4, false), true),
          maxRepairs: fc.constantFrom(0, 1, 2, 2),
          budget: fc.constantFrom(1, 2, 3, ...times(4, 12)),
        }),
        fc.constantFrom({}, { remarks: 0 }, { remarks: 2 }),
      )
      .map(([scenario, review]) => ({ ...scenario, ...review })),
  ),
  { numRuns: 500 },
);

/** Returns the first interruption that makes a difference. */
async function findDifference(fault?: Fault) {
  for (const [index, scenario] of scenarios.entries()) {
    const expected = await AttemptWorld.run(scenario);
    for (const [at, moment] of expected.moments.entries()) {
      // A PC without funds publishes moved work with its failing verdict, and gives up a better proof. Those are
      // different results by design.
      const isNextUnfunded = !scenario.isMoved && !expected.steps.includes('proof') && (index + at) % 3 === 0;
      for (const how of ['stop', 'kill'] as const) {
        const interruption: Interruption = { at, how, ...(isNextUnfunded && { next: 'unfunded-pc' }) };
        const { result, violations, steps } = await AttemptWorld.run(scenario, interruption, fault);
        if (violations.length > 0 || !isDeepStrictEqual(result, expected.result))
          return {
            scenario: JSON.stringify(scenario),
            moment,
            interruption,
            violations,
            steps,
            result,
            expected: expected.result,
          };
      }
    }
  }
  return null;
}

test('500 attempts that are stopped or killed at each moment end alike, and pay for no saved turn again', async () => {
  expect(await findDifference()).toBeNull();
});

test('those attempts take every kind of step, and end in every way', async () => {
  const worlds = await Promise.all(scenarios.map((scenario) => AttemptWorld.run(scenario)));
  const seen = worlds.flatMap(({ steps, result }) => [...new Set([...steps, result?.type])]);
  const kinds = [
    'repair',
    'review',
    'remarks',
    'notes',
    'clarify',
    'proof',
    'published',
    'question',
    'plan',
    'no-change',
    'failure',
  ];
  expect(kinds.filter((kind) => seen.filter((one) => one === kind).length < 15)).toEqual([]);
});

test.each<[string, Fault]>([
  [
    'a turn is not saved before its checks',
    { onSave: (point) => (point.progress.stage === 'committed' ? null : point) },
  ],
  ['a review is not saved', { onSave: (point) => (point.progress.stage === 'reviewed' ? null : point) }],
  ['the first message is lost', { onResume: (progress) => ({ ...progress, summary: null }) }],
  ['an interruption renews the repairs', { onResume: (progress) => ({ ...progress, repairCount: 0 }) }],
  [
    'half a repair replaces the checked work',
    { onResume: (progress) => (progress.stage === 'working' ? withoutWork(progress) : progress) },
  ],
  ['the failed suites are forgotten', { onResume: (progress) => ({ ...progress, checkHistory: noCheckHistory }) }],
  ['an old note counts as new', { onResume: (progress) => ({ ...progress, heardKeys: [] }) }],
])('the oracle notices if %s', async (_, fault) => {
  expect(await findDifference(fault)).not.toBeNull();
});
