/** Each case has the agent's turns, the steps that run, and what people get. */
import { describe, expect, test } from 'vitest';
import { AttemptWorld, type Scenario, type ScriptedTurn } from './world.ts';

type Case = [name: string, turns: readonly ScriptedTurn[], steps: string, result: object, settings?: Partial<Scenario>];

function check(cases: readonly Case[]): void {
  for (const [name, turns, steps, result, settings] of cases)
    test(name, async () => {
      const world = await AttemptWorld.run({ turns, ...settings });
      expect(world).toMatchObject({ steps: steps.split(' '), result, violations: [] });
    });
}

const good = { files: 'good', says: 'Adds b.' } as const;
const buggy = { files: 'buggy', says: 'Adds b.' } as const;
const fixed = { files: 'good', says: 'Fixed.' } as const;
const fails = { fails: true };

describe('repairs', () => {
  const draft = { tree: 'buggy 1', verdict: 'failed' };
  check([
    ['are not needed by an ordinary task', [good], 'task check', { verdict: 'passed' }],
    ['add nothing to the summary', [buggy, fixed], 'task check repair check', { tree: 'good 2', summary: 'Adds b.' }],
    ['end at their limit', [buggy, buggy, fixed], 'task check repair check', { tree: 'buggy 2' }, { maxRepairs: 1 }],
    ['end if nothing changes, without new checks', [buggy, {}, fixed], 'task check repair', draft],
    ['need budget', [buggy, fixed], 'task check', draft, { budget: 1 }],
    ['that fail leave the earlier work', [buggy, { ...fixed, ...fails }], 'task check repair', draft],
    ['that add a secret leave the earlier work', [buggy, { files: 'secret' }], 'task check repair repair', draft],
    [
      'that are declined say why',
      [buggy, { says: 'NOTHING TO DO: Unrelated.' }],
      'task check repair',
      { ...draft, summary: 'Adds b.\n\nUnrelated.' },
    ],
    ['may end with a question', [buggy, { says: 'QUESTION: Is it 6?' }], 'task check repair', { question: 'Is it 6?' }],
    ['resolve a conflict', [{ files: 'conflicting' }, fixed], 'task repair check', { tree: 'good 2' }],
    [
      'that are all ignored end the task',
      [{ files: 'secret' }],
      'task repair repair',
      { type: 'failure', isFinal: true },
    ],
    [
      'of moved work that end with a question publish it',
      [buggy, { says: 'QUESTION: Is it 6?' }],
      'task check check repair',
      { ...draft, summary: 'Adds b.\n\nIs it 6?' },
      { isMoved: true },
    ],
  ]);
});

describe('new tests that also pass on the old code', () => {
  const weak = { files: 'unproven', says: 'Adds b.' } as const;
  const earlier = { type: 'published', tree: 'unproven 1', verdict: 'passed', summary: 'Adds b.' };
  const withEdits = (tree: string) => ({ ...earlier, unfinishedPaths: [tree] });
  const withWords = (words: string) => ({ ...earlier, summary: `Adds b.\n\n${words}` });
  check([
    ['go back to the agent', [weak, fixed], 'task check proof check', { tree: 'good 2', summary: 'Adds b.\n\nFixed.' }],
    ['go back only once', [weak, weak, fixed], 'task check proof check', { tree: 'unproven 2' }],
    ['need no repair to be left', [weak, fixed], 'task check proof check', { tree: 'good 2' }, { maxRepairs: 0 }],
    [
      'may stay, with a reason',
      [weak, { says: 'It is a refactoring.' }],
      'task check proof',
      withWords('It is a refactoring.'),
    ],
    ['are not called off', [weak, { says: 'NOTHING TO DO: Same.' }], 'task check proof', withWords('Same.')],
    ['stay if the agent crashes', [weak, { ...fixed, ...fails }], 'task check proof', withEdits('good 2')],
    ['stay if the model is unavailable', [weak, { hitsLimit: true }], 'task check proof', earlier],
    ['stay if the agent asks', [weak, { says: 'QUESTION: Which bug?' }], 'task check proof', withWords('Which bug?')],
    [
      'stay if the agent breaks the tests',
      [weak, { ...fixed, files: 'buggy' }],
      'task check proof check',
      withEdits('buggy 2'),
    ],
    ['stay if the agent causes a conflict', [weak, { files: 'conflicting' }], 'task check proof', earlier],
    ['stay if the agent adds a secret', [weak, { files: 'secret' }], 'task check proof', earlier],
    [
      'stay if the agent undoes its change',
      [weak, { files: 'unchanged', says: 'NOTHING TO DO: No bug.' }],
      'task check proof',
      withWords('No bug.'),
    ],
    ['stay without budget', [weak, fixed], 'task check', earlier, { budget: 1 }],
    ['stay after a repair', [buggy, weak, fixed], 'task check repair check', { tree: 'unproven 2' }],
    ['stay with a program, and in a follow-up', [weak, fixed], 'task check', earlier, { needsNoProof: true }],
    [
      'are reviewed first',
      [weak, fails],
      'task check review proof',
      { ...earlier, review: { remarks: 0 } },
      { remarks: 0 },
    ],
    [
      'are not published after a note that the agent has failed on',
      [weak, { ...fails, note: 'turn' }],
      'task check proof',
      { type: 'failure' },
    ],
    [
      'are repaired as usual after a note',
      [weak, { ...buggy, note: 'turn' }, fixed],
      'task check proof check repair check',
      { tree: 'good 3' },
    ],
  ]);

  test('stay if their turn is interrupted, and the next PC cannot pay it', async () => {
    const world = await AttemptWorld.run(
      { turns: [weak, fixed] },
      { at: 'in turn 2', how: 'stop', next: 'unfunded-pc' },
    );
    expect(world).toMatchObject({ steps: ['task', 'check'], result: earlier, violations: [] });
  });
});

describe('a review', () => {
  check([
    [
      'comes after the repairs, and is answered once',
      [buggy, fixed, fixed],
      'task check repair check review remarks check',
      { review: { details: 'good 2', isAnswered: true } },
      { remarks: 2 },
    ],
    [
      'whose remarks are dismissed costs no work',
      [good, { says: 'NOTHING TO DO: Both are wrong.' }],
      'task check review remarks',
      { summary: 'Adds b.\n\nBoth are wrong.' },
      { remarks: 2 },
    ],
    [
      'stays unanswered without budget',
      [good],
      'task check review',
      { review: { isAnswered: false } },
      { remarks: 2, budget: 2 },
    ],
    [
      'also covers what a person has asked for meanwhile',
      [{ ...good, note: 'review' }, fixed],
      'task check review notes check review',
      { review: { details: 'good 2' } },
      { remarks: 0 },
    ],
  ]);
});

describe("a person's note", () => {
  const noted = { ...good, note: 'check' } as const;
  check([
    [
      'reaches the agent before the checks',
      [{ ...good, note: 'end' }, fixed],
      'task notes check',
      { summary: 'Adds b.\n\nFixed.' },
    ],
    ['may call the work off', [noted, { says: 'NOTHING TO DO: Dropped.' }], 'task check notes', { type: 'no-change' }],
    [
      'may call moved work off',
      [{ ...good, note: 'retest' }, { says: 'NOTHING TO DO: Dropped.' }],
      'task check check notes',
      { type: 'no-change' },
      { isMoved: true },
    ],
    ['holds the work back if the agent fails', [noted, fails], 'task check notes', { type: 'failure' }],
    [
      'holds the work back if the answer has a secret',
      [noted, { files: 'secret' }],
      'task check notes repair repair',
      { type: 'failure' },
    ],
    ['holds the work back without budget', [noted], 'task check', { type: 'failure', isFinal: true }, { budget: 1 }],
    [
      'earns a further repair',
      [{ ...buggy, note: 'check' }, fixed],
      'task check repair check',
      { verdict: 'passed' },
      { maxRepairs: 0 },
    ],
  ]);
});

describe('NOTHING TO DO below the first line', () => {
  const late = { ...good, says: 'Adds b.\n\nNOTHING TO DO: The README is fine.' };
  const kept = { tree: 'good 1', summary: expect.stringContaining('Adds b.\n\nThe README is fine.') };
  const calledOff = { type: 'no-change', summary: expect.stringContaining('NOTHING TO DO') };
  check([
    ['keeps a change that the agent confirms', [late, { says: 'It is wanted.' }], 'task clarify check', kept],
    [
      'keeps a change if the answer has the marker',
      [late, { says: 'NOTHING TO DO: Fine.' }],
      'task clarify check',
      kept,
    ],
    ['keeps a change if the agent fails', [late, fails], 'task clarify check', kept],
    ['ends a task without a change', [{ says: late.says }], 'task', calledOff],
    ['ends a task whose change is undone', [late, { files: 'unchanged', says: 'Undone.' }], 'task clarify', calledOff],
  ]);
});

describe('markers that contradict each other', () => {
  const says = 'NOTHING TO DO: It exists.\n\n**QUESTION:** Which one?';
  const settles = { says: 'NOTHING TO DO: I have no question.' };
  const asked = { question: 'Which one?', message: expect.stringContaining('It exists.') };
  check([
    ['are a question if they are repeated', [{ ...good, says }, { says }], 'task clarify', asked],
    ['are a question if the agent fails', [{ ...good, says }, fails], 'task clarify', asked],
    ['are settled by the answer', [{ says }, settles], 'task clarify', { type: 'no-change' }],
    ['never discard work', [{ ...good, says }, settles], 'task clarify check', { tree: 'good 1' }],
  ]);
});

describe('the message before the last', () => {
  const asks = { ...good, saysBefore: 'QUESTION: Up or down?', says: 'I wait for the answer to that.' };
  const explanation = 'Sums round down, because the till has no half cents.';
  const explains = { saysBefore: explanation, says: 'NOTHING TO DO: See above.' };
  const both = { type: 'no-change', summary: `NOTHING TO DO:\n${explanation}\n\nSee above.` };
  const asksBoth = { message: 'QUESTION: Up or down?\n\nI wait for the answer to that.' };
  const narration = 'Now I will run all the tests, and then commit.';
  check([
    ['is narration beside a change', [{ ...good, saysBefore: narration }], 'task check', { summary: 'Adds b.' }],
    [
      'is narration if it is shorter',
      [{ ...explains, saysBefore: 'Let me look.' }],
      'task',
      { summary: explains.says },
    ],
    ['does not revive work that is called off', [{ ...good, ...explains }], 'task', { summary: explains.says }],
    ['needs no turn if the last one asks too', [{ ...asks, says: 'QUESTION: Up?' }], 'task', { question: 'Up?' }],
    [
      'is repeated if it asks',
      [asks, { says: 'QUESTION: Up?' }],
      'task clarify',
      { question: 'Up?', message: 'QUESTION: Up?' },
    ],
    ['may be settled by now', [asks, { says: 'Rounds up.' }], 'task clarify check', { summary: 'Rounds up.' }],
    ['is asked about once', [asks, asks], 'task clarify', asksBoth],
    ['asks with the last one if the agent fails', [asks, fails], 'task clarify', asksBoth],
    ['asks with the last one without budget', [asks], 'task', asksBoth, { budget: 1 }],
    [
      'is repeated if it is the result',
      [explains, { says: 'NOTHING TO DO: No half cents.' }],
      'task clarify',
      { summary: 'NOTHING TO DO:\nNo half cents.' },
    ],
    ['is shown with the last one without budget', [explains], 'task', both, { budget: 1 }],
    ['is shown with the last one if the answer drops the marker', [explains, { says: 'Done.' }], 'task clarify', both],
    [
      'is repeated if it is the plan',
      [{ saysBefore: `PLAN: ${explanation}`, says: 'The plan is above.' }, { says: 'PLAN: Round down.' }],
      'task clarify',
      { type: 'plan', plan: 'Round down.' },
      { isPlanning: true },
    ],
    [
      'keeps what an earlier turn has said',
      [buggy, { ...asks, files: 'good' }, { says: 'It rounds up.' }],
      'task check repair clarify check',
      { summary: 'Adds b.\n\nIt rounds up.' },
    ],
  ]);
});

describe('what is left out', () => {
  const running = { ...good, leaves: 'edits', running: ['sed'] } as const;
  const listed = { ...good, leaves: 'edits', steps: ['Test it'] } as const;
  const done = { says: 'Done.' };
  check([
    [
      'a stash is asked about once',
      [{ ...buggy, leaves: 'stash' }, done, fixed],
      'task clarify check repair check',
      { strandedWork: [{ location: 'the stash' }] },
    ],
    [
      'a stash may lead to a question',
      [{ ...good, leaves: 'stash' }, { says: 'QUESTION: Is c wanted?' }],
      'task clarify',
      { message: 'Adds b.\n\nIs c wanted?' },
    ],
    [
      'an ignored file that stays is listed',
      [{ ...good, leaves: 'ignored' }, done],
      'task clarify check',
      { ignoredPaths: ['logs/page.js'] },
    ],
    [
      'a server or a stale list beside committed work is harmless',
      [{ ...good, running: ['vite'], steps: ['Commit'] }],
      'task check',
      { openItems: [] },
    ],
    ['a command counts beside uncommitted changes', [running, done], 'task clarify check', { openItems: [] }],
    ['a command counts without a final answer', [{ running: ['sed'] }, good], 'task clarify check', { openItems: [] }],
    ['a command that runs again stays open', [running, running], 'task clarify check', { openItems: ['command: sed'] }],
    ['a command stays open without budget', [running], 'task check', { openItems: ['command: sed'] }, { budget: 1 }],
    [
      'a step stays open until the list changes',
      [listed, done],
      'task clarify check',
      { openItems: ['step: Test it'] },
    ],
    [
      'a stale list does not come back in a repair',
      [
        { ...buggy, steps: ['Commit'] },
        { ...fixed, leaves: 'edits' },
      ],
      'task check repair check',
      { openItems: [] },
    ],
    ['a step can be ticked off', [listed, { ...done, steps: [] }], 'task clarify check', { openItems: [] }],
  ]);
});

describe('a plan', () => {
  const inFile = { leaves: 'plan-file', says: 'See it.' } as const;
  const file = '# Files that the agent has written\n\n`plan.md`:\n\n```\nUse cents.\n```';
  const steps = { says: '1. Add sub.\n2. NOTHING TO DO: the README.' };
  const wanted = { isPlanning: true };
  check([
    [
      'in a file is written out',
      [inFile, { says: '## PLAN\nUse cents.' }],
      'task clarify',
      { plan: 'Use cents.' },
      wanted,
    ],
    [
      'in a file stands beside a comment',
      [inFile, { says: 'Yes.' }],
      'task clarify',
      { plan: `See it.\n\nYes.\n\n${file}` },
      wanted,
    ],
    [
      'in a file is not called off',
      [inFile, { says: 'NOTHING TO DO: It is there.' }],
      'task clarify',
      { plan: `See it.\n\n${file}` },
      wanted,
    ],
    ['in a file stands if the agent fails', [inFile, fails], 'task clarify', { plan: `See it.\n\n${file}` }, wanted],
    ['is not ended by a marker in a step', [steps, steps], 'task clarify', { plan: steps.says }, wanted],
    [
      'keeps the text before its marker',
      [{ says: 'It is large.\n\n**PLAN:**\nSplit it.' }],
      'task',
      { plan: 'It is large.\n\nSplit it.' },
    ],
    [
      'without parts beside finished work is a summary',
      [{ ...good, says: 'PLAN: add b' }],
      'task check',
      { tree: 'good 1' },
    ],
  ]);
});
