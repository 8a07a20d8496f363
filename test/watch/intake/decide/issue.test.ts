import { describe, expect, test } from 'vitest';
import { answerMarker, progressMarker } from '../../../../src/forge/text/marker.ts';
import type { Account } from '../../../../src/forge/tracker.ts';
import { type WallMs, wallMs } from '../../../../src/protocol/values/ids.ts';
import { toQueueNotice, toWaitNotice } from '../../../../src/watch/blocked/wait-notice.ts';
import { toAnswer, toStopRecord } from '../../../../src/watch/commands/answers.ts';
import { type Command, withoutText } from '../../../../src/watch/commands/command.ts';
import type { IssueFacts } from '../../../../src/watch/intake/decide/facts.ts';
import type { IssueRound } from '../../../../src/watch/tasks/rounds.ts';
import { bot, closed, day, idAt, labeled, onIssue, person, reopened, said, summarize, unlabeled } from './desk.ts';
import { prose } from './prose.ts';

type Items = Parameters<typeof onIssue>[0];
type Case = readonly [
  what: string,
  rounds: readonly IssueRound[],
  items: Items,
  outcome: string,
  facts?: Partial<IssueFacts>,
];

const decides = (cases: readonly Case[]): void =>
  test.each(cases.map(([what, ...rest]) => [what, rest] as const))('%s', async (_, [rounds, items, outcome, facts]) => {
    expect(summarize(await onIssue(items, { rounds, ...facts }))).toBe(outcome);
  });

const [anna, mesh, eve] = [person('anna'), person('mesh'), person('eve')];
const justNow = day(19.9);
const open: IssueRound = { requestedAt: day(12), endedAt: null, pull: null };
const ended: IssueRound = { ...open, endedAt: day(13) };
const failed: IssueRound = { ...ended, needsPerson: true };
const asked: IssueRound = { ...failed, hasAsked: true, askedLogin: 'anna' };
const planned: IssueRound = { ...asked, isPlanning: true };
const inReview: IssueRound = { ...ended, pull: 8 };
const merged: IssueRound = { ...ended, pull: 9 };

const commandAt = (at: WallMs, source: Command['source']): Command => ({
  ...withoutText,
  type: 'stop',
  source,
  issue: 7,
  by: anna,
  at,
  comment: source === 'comment' ? idAt(at) : null,
});
const after = (at: WallMs): WallMs => wallMs(at + 5_000);
const recordOf = (at: WallMs, source: Command['source'], by = mesh) =>
  said(after(at), toStopRecord(commandAt(at, source), 'Stopped.').body, by);
const answerTo = (at: WallMs, source: Command['source'], by = mesh) =>
  said(after(at), toAnswer(commandAt(at, source), 'No.').body, by);
const waitNotice = (at: WallMs, by = mesh) => said(at, toWaitNotice({ blockers: ['#2'] }).body, by);

describe('only people with write access and allowed bots start work', () => {
  test.each<[string, Account | null, string | null]>([
    ['a person with write access', anna, null],
    ['a stranger', eve, 'eve may not write to acme/widgets: only people with write access start work'],
    ['a deleted account', null, 'the server does not say who did it'],
    ['an allowed bot', bot('helper[bot]', 77), null],
    ['another bot', bot('other[bot]', 78), '--allow-bot'],
    ['a bot with the name of an allowed one', bot('helper[bot]', 79), 'is a bot'],
    ['a bot with the id of an allowed one', bot('other[bot]', 77), 'is a bot'],
  ])('%s', async (_, by, refusal) => {
    for (const item of [labeled(day(15), by), said(day(15), 'Yes.\n\n/peer', by)])
      expect(await onIssue([item])).toMatchObject(
        refusal === null
          ? { actions: [{ type: 'start' }], reason: { type: 'due' } }
          : {
              actions: [{ type: 'ignore', command: { refusal: expect.stringContaining(refusal) } }],
              reason: { type: 'not-allowed' },
            },
      );
  });

  decides([
    [
      'a stranger cancels no request',
      [],
      [said(day(15), '/peer'), said(day(16), '/peer stop', eve)],
      'start, ignore: due',
    ],
    ['a stranger cancels no task', [open], [said(day(15), '/peer stop', eve)], 'ignore: working'],
    ['a stranger reaches no agent', [open], [said(day(15), '/peer use French', eve)], 'nothing: working'],
    ['a stranger gets no comment', [], [said(day(15), '`/peer`', eve)], 'ignore: no-command'],
  ]);
});

describe('no work is started by', () => {
  decides([
    ['another label', [], [labeled(day(15), anna, 'bug')], 'nothing: no-command'],
    ['a quote of `/peer`', [], [said(day(15), '> /peer')], 'nothing: no-command'],
    ['a comment of the mesh', [], [said(day(15), `${progressMarker}\n\n/peer`)], 'nothing: no-command'],
    [
      'a reply of the mesh',
      [],
      [said(day(15), 'Done:\n\n/peer\n\n<!-- issue-mesh: event 1 -->')],
      'nothing: no-command',
    ],
    ['`/peer merge`', [], [said(day(15), '/peer merge')], 'answer merge-on-issue: no-command'],
    ['`/peer merge` with other words', [], [said(day(15), 'LGTM\n/peer merge')], 'answer merge-on-issue: no-command'],
    [
      'a label on a closed issue that is reopened later',
      [],
      [closed(day(14)), labeled(day(15)), reopened(day(16))],
      'answer was-closed: no-command',
    ],
  ]);

  test.each<[string, Partial<IssueFacts>, WallMs, string]>([
    ['the watch', {}, day(9), 'watch'],
    ['two weeks', { now: day(40) }, day(15), 'age'],
    ['the pruned tasks', { horizon: { at: day(16), limit: 'pruned' } }, day(15), 'pruned'],
  ])('a command that is older than %s', async (_, facts, at, limit) => {
    for (const item of [labeled(at), said(at, '/peer')])
      expect(await onIssue([item], facts)).toMatchObject({
        actions: [],
        reason: { type: 'too-old', limit, by: 'anna', at },
      });
  });
});

describe('the last command decides', () => {
  decides([
    ['a label that was removed again', [], [labeled(day(15)), unlabeled(day(16))], 'nothing: stopped'],
    ['a label that was put back', [], [unlabeled(day(14)), labeled(day(15))], 'start: due'],
    ['a label that was put back before any poll', [open], [unlabeled(day(13)), labeled(day(14))], 'accept: working'],
    ['a label and its removal in one second', [], [labeled(day(15)), unlabeled(day(15))], 'nothing: stopped'],
    [
      'a comment that closes the issue',
      [asked],
      [said(day(15), 'Never mind.'), closed(day(15))],
      'stop, record-stop: stopped',
    ],
    ['a label after the reopening', [], [closed(day(15)), reopened(day(16)), labeled(after(day(16)))], 'start: due'],
    [
      'a stop from before the watch',
      [{ ...open, requestedAt: day(1) }],
      [said(day(2), '/peer stop')],
      'stop, record-stop: stopped',
    ],
    [
      'a stop on the pull request',
      [inReview, { ...open, requestedAt: day(14), pull: 8 }],
      [],
      'stop, record-stop: stopped',
      { pullCommands: [{ ...commandAt(day(15), 'comment'), issue: 8 }] },
    ],
  ]);
});

describe('a stop', () => {
  const cancelled = { ...open, endedAt: day(16), wasCancelled: true };
  decides([
    ['cancels the task', [open], [said(day(15), '/peer-cancel')], 'stop, record-stop: stopped'],
    ['dismisses a failure', [failed], [unlabeled(day(15))], 'stop, record-stop: stopped'],
    ['ends no later task', [open], [said(day(11), '/peer stop')], 'nothing: working'],
    ['is answered if nothing runs', [ended], [said(justNow, '/peer stop')], 'record-stop: stopped'],
    ['gets only a reaction days later', [ended], [said(day(15), '/peer stop')], 'accept: stopped'],
    ['is left to the follower of the pull request', [inReview], [said(justNow, '/peer stop')], 'accept: stopped'],
    ['is recorded once', [cancelled], [said(justNow, '/peer stop'), recordOf(justNow, 'comment')], 'nothing: stopped'],
    ['counts after it was deleted', [open], [recordOf(day(15), 'comment')], 'stop: stopped'],
    ['has no record from a stranger', [open], [recordOf(day(15), 'comment', eve)], 'nothing: working'],
    ['by closing needs no permission', [open], [closed(day(15), eve)], 'stop, record-stop: stopped'],
    [
      'by the merge of the own pull request is none',
      [merged, { ...open, requestedAt: day(14) }],
      [closed(day(17))],
      'nothing: working',
      { isClosedByOwnMerge: true },
    ],
    [
      'by the merge of the own pull request is none before a poll has reported that merge',
      [inReview],
      [closed(justNow)],
      'nothing: has-pull',
      { isClosedByOwnMerge: true },
    ],
    ['by closing holds for an open pull request', [inReview], [closed(justNow)], 'accept: stopped'],
    [
      'is not ended by reopening',
      [cancelled],
      [labeled(day(12)), closed(day(15)), reopened(day(17))],
      'nothing: stopped',
    ],
    [
      'withdraws an approval',
      [{ ...planned, needsPerson: false, dismissedAt: day(15) }],
      [said(day(14), '/peer approve'), said(day(15), '/peer stop')],
      'accept: stopped',
    ],
  ]);

  test('does not swallow a request that comes while its task is being cancelled', async () => {
    const items = [unlabeled(day(14)), recordOf(day(14), 'label'), labeled(day(15))];
    expect(summarize(await onIssue(items, { rounds: [open] }))).toBe('stop: stopped');
    expect((await onIssue(items, { rounds: [cancelled] })).actions).toMatchObject([
      { type: 'start', command: { isAfterStop: true } },
    ]);
    const next = { requestedAt: day(16), endedAt: day(17), pull: null, wasCancelled: true };
    expect(summarize(await onIssue(items, { rounds: [cancelled, next] }))).toBe('nothing: finished');
  });
});

describe('a request', () => {
  decides([
    ['from before the end of the task is done', [ended], [labeled(wallMs(day(13) - 1))], 'nothing: finished'],
    ['after the end of the task starts another', [ended], [said(day(14), '/peer retry')], 'start: due'],
    ['goes to the running agent', [open], [said(day(14), '/peer use French')], 'note: working'],
    [
      'goes to the running agent once',
      [{ ...open, heard: [{ id: `comment-${idAt(day(14))}`, role: 'note', readAt: 0, text: '' }] }],
      [said(day(14), '/peer use French')],
      'nothing: working',
    ],
    ['without words is told of the task', [open], [said(justNow, '/peer')], 'answer at-work: working'],
    [
      'that the agent has missed is answered',
      [failed],
      [said(day(12.5), '/peer use French')],
      'answer missed: needs-person',
    ],
    ['answers the question', [asked], [said(day(14), '/peer no')], 'start: due'],
    ['in backticks answers the question too', [asked], [said(day(14), '`/peer`')], 'start: due'],
    ['goes to the open pull request', [inReview], [said(day(14), '/peer use French')], 'accept: has-pull'],
    ['by label goes there too', [inReview], [labeled(day(14))], 'accept: has-pull'],
    [
      'without words is told of the pull request',
      [inReview],
      [said(day(14), '/peer')],
      'accept, answer pull-is-open: has-pull',
    ],
    [
      'stays with the pull request that was open then',
      [merged],
      [said(day(14), '/peer use French')],
      'nothing: finished',
    ],
    ['after the merge starts another task', [merged], [labeled(day(18))], 'start: due'],
    ['waits while the mesh is full', [], [labeled(day(15))], 'nothing: mesh-full', { isMeshFull: true }],
    [
      'waits without an answer while a duplicate is being cancelled',
      [planned],
      [said(day(14), '/peer approve')],
      'nothing: due',
      { hasPendingDuplicate: true },
    ],
    [
      'stops although a duplicate is being cancelled',
      [planned],
      [said(day(14), '/peer stop')],
      'stop, record-stop: stopped',
      { hasPendingDuplicate: true },
    ],
    ['in backticks gets a hint', [open], [said(day(14), '`/peer stop`')], 'answer unclear: working'],
    [
      'in backticks does not hide a label',
      [],
      [labeled(day(14)), said(day(15), '`/peer`')],
      'start, answer unclear: due',
    ],
    [
      'in backticks that an older version has started gets no hint',
      [open],
      [said(day(12), '`/peer`')],
      'nothing: working',
    ],
  ]);

  test('takes the texts of the earlier open requests along', async () => {
    const items = [said(day(12.5), '/peer in cents'), said(day(14), '/peer and round'), said(day(15), '/peer down')];
    expect((await onIssue(items, { rounds: [asked] })).actions).toMatchObject([
      {
        type: 'start',
        command: { text: '/peer down', earlier: [{ text: '/peer in cents' }, { text: '/peer and round' }] },
      },
    ]);
  });

  test.each(prose)('%j starts an agent, or reaches the one that works', async (text) => {
    const items = [said(day(15), `/peer ${text}`)];
    expect([await onIssue(items), await onIssue(items, { rounds: [open] })].map(summarize)).toEqual([
      'start: due',
      'note: working',
    ]);
  });
});

describe('a comment without a command', () => {
  decides([
    ['answers the question of its author', [asked], [said(day(14), 'In cents.')], 'start: due'],
    [
      'by somebody else does not',
      [{ ...asked, askedLogin: 'bob' }],
      [said(day(14), 'In cents.')],
      'nothing: needs-person',
    ],
    ['does not approve a plan', [planned], [said(day(14), 'Fine.')], 'nothing: needs-person'],
    [
      'does not end a stop',
      [asked],
      [said(day(14), '/peer stop'), said(day(15), 'In cents.')],
      'stop, record-stop: stopped',
    ],
  ]);
});

describe('what the mesh has answered stays answered:', () => {
  decides([
    ['a comment', [], [said(day(15), '/peer'), answerTo(day(15), 'comment')], 'nothing: answered'],
    [
      'a comment that an older version has refused',
      [],
      [said(day(15), '/peer'), said(day(16), `${answerMarker(idAt(day(15)))}\nNo.`, mesh)],
      'nothing: answered',
    ],
    ['a label', [], [labeled(day(15)), answerTo(day(15), 'label')], 'nothing: answered'],
    [
      'but not the next label',
      [],
      [labeled(day(15)), answerTo(day(15), 'label'), unlabeled(day(16)), labeled(day(17))],
      'start: due',
    ],
    ['and not by a stranger', [], [labeled(day(15)), answerTo(day(15), 'label', eve)], 'start: due'],
  ]);
});

describe('a label on an issue that others block', () => {
  const blocked = { blockers: ['#2'] };
  decides([
    ['waits', [], [labeled(day(15))], 'wait: blocked', blocked],
    ['starts with a comment', [], [said(day(14), '/peer'), labeled(day(15))], 'start: due', blocked],
    ['does not expire', [], [labeled(day(1)), waitNotice(day(2))], 'start: due'],
    [
      'does expire if only a stranger says that it waits',
      [],
      [labeled(day(1)), waitNotice(day(2), eve)],
      'nothing: too-old',
    ],
    [
      'ends with a stop',
      [],
      [labeled(day(1)), waitNotice(day(2)), said(day(3), '/peer stop')],
      'record-stop, stop-waiting: stopped',
    ],
    [
      'ends when a triager removes it',
      [],
      [labeled(day(1)), waitNotice(day(2)), unlabeled(day(3), eve)],
      'answer label-removed, stop-waiting: too-old',
    ],
  ]);
});

describe('only an approval builds a plan', () => {
  const planLabel = (at: WallMs) => labeled(at, anna, 'peer:plan');
  const noPlanLabel = (at: WallMs) => unlabeled(at, anna, 'peer:plan');
  const parent = (...types: readonly ('stop' | 'resume')[]): Partial<IssueFacts> => ({
    role: {
      type: 'parent',
      approvedAt: day(14),
      entries: types.map((type, index) => ({ type, key: `k${index}`, at: day(15 + index) })),
    },
  });
  const replanned = { ...planned, requestedAt: day(17), endedAt: day(18) };
  decides([
    ['an approval', [planned], [said(day(14), '/peer approve')], 'start: due'],
    ['an approval without a plan', [], [said(day(14), '/peer approve')], 'answer no-plan: no-command'],
    [
      'an approval from before the horizon',
      [planned],
      [said(day(14), '/peer approve')],
      'nothing: too-old',
      { now: day(40) },
    ],
    ['removing the plan label dismisses the plan', [planned], [noPlanLabel(day(14))], 'stop, record-stop: stopped'],
    [
      'unless the other label is there',
      [planned],
      [noPlanLabel(day(14))],
      'nothing: needs-person',
      { labels: ['peer'] },
    ],
    ['or the plan is approved', [planned], [said(day(14), '/peer approve'), noPlanLabel(day(15))], 'start: due'],
    [
      'the plan label resumes no pull request',
      [inReview],
      [said(day(14), '/peer stop'), planLabel(day(15))],
      'answer plan-beside-pull: stopped',
    ],
    [
      'the plan label builds no part',
      [],
      [planLabel(day(15))],
      'answer plan-on-part: part',
      { role: { type: 'part', parent: 1, parentStoppedAt: null } },
    ],
    ['the plan label leaves running parts alone', [ended], [planLabel(day(17))], 'answer parts-run: parent', parent()],
    [
      'the plan label asks for a new plan for stopped parts',
      [ended],
      [planLabel(day(17))],
      'start: due',
      parent('stop'),
    ],
    [
      'a comment then corrects the new plan',
      [ended, replanned],
      [planLabel(day(17)), said(day(19), '/peer no page')],
      'start: due',
      parent('stop'),
    ],
    ['without a new plan it resumes the parts', [ended], [said(day(19), '/peer')], 'steer: parent', parent('stop')],
    ['a stop goes into the record', [ended], [said(day(19), '/peer stop')], 'steer: parent', parent()],
    [
      'words for the parts get an answer',
      [ended],
      [said(justNow, '/peer add that as another part')],
      'steer, answer words-for-parts: parent',
      parent(),
    ],
  ]);
});

describe('a label', () => {
  const swap = [unlabeled(day(15)), labeled(day(15), anna, 'peer:plan')];
  const planning: IssueRound = { requestedAt: day(15), endedAt: null, pull: null, isPlanning: true };
  decides([
    [
      'that a triager has removed starts nothing once the wait is over',
      [],
      [labeled(day(15)), unlabeled(day(16), eve)],
      'answer label-removed, ignore: no-command',
    ],
    [
      'on an issue that was closed long before stays refused',
      [],
      [labeled(day(15)), reopened(day(16))],
      'answer was-closed: no-command',
    ],
    ['that is swapped for the plan label asks for a plan', [ended], swap, 'start: due'],
    ['does so in either order', [ended], swap.toReversed(), 'start: due'],
    ['and its removal does not cancel that plan', [ended, planning], swap, 'nothing: working'],
  ]);
});

test('closing an issue that nobody has asked for is no reason', async () => {
  expect(summarize(await onIssue([closed(day(15)), reopened(day(16))]))).toBe('nothing: no-command');
});

describe('with a limit', () => {
  const [free, full] = [{ slots: { taken: 1, maxOpen: 2 } }, { slots: { taken: 2, maxOpen: 2 } }];
  const label = labeled(day(15));
  const queued = [label, said(day(15.1), toQueueNotice(2).body, mesh)];
  decides([
    ['a label starts while a slot is free', [], [label], 'start: due', free],
    ['a label waits otherwise', [], [label], 'queue: queued', full],
    ['so does the plan label', [], [labeled(day(15), anna, 'peer:plan')], 'queue: queued', full],
    ['a blocker is named first', [], [label], 'wait: blocked', { ...full, blockers: ['#2'] }],
    ['a notice about blockers is replaced', [], [label, waitNotice(day(16))], 'queue: queued', full],
    ['the wait is written once', [], queued, 'nothing: queued', full],
    ['and again for a new limit', [], queued, 'queue: queued', { slots: { taken: 2, maxOpen: 1 } }],
    ['`/peer` starts at once', [], [...queued, said(day(16), '/peer')], 'start: due', full],
    [
      'a label that was deleted from the repository starts nothing',
      [],
      queued,
      'answer label-removed, stop-waiting: no-command',
      { ...free, labels: [] },
    ],
    ['the label does not expire', [], queued, 'start: due', { ...free, now: day(60) }],
    [
      'removing the label ends the wait',
      [],
      [...queued, unlabeled(day(16))],
      'record-stop, stop-waiting: stopped',
      full,
    ],
  ]);
});

test('a `/peer` on a closed issue counts only if it comes with the reopening', async () => {
  const decide = async (delayMs: number) =>
    summarize(await onIssue([closed(day(14)), said(day(15), '/peer'), reopened(wallMs(day(15) + delayMs))]));
  expect([await decide(1_000), await decide(60_000)]).toEqual(['start: due', 'answer was-closed: no-command']);
});
