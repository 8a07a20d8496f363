import { describe, expect, test } from 'vitest';
import { progressMarker } from '../../../src/forge/text/marker.ts';
import type { Account, IssueEvent } from '../../../src/forge/tracker.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { day, FakeDesk, person } from './desk.ts';

const labeled = (by: Account | null, at = day(15), type: 'labeled' | 'unlabeled' = 'labeled'): IssueEvent => ({
  type,
  id: `${type} ${at}`,
  issue: 7,
  by,
  at,
  label: 'Peer',
});
const comment = (by: Account | null, body = '/peer', at = day(15), before: string | null = null): IssueEvent => ({
  type: 'comment',
  id: `${body} ${at}`,
  issue: 7,
  by,
  at,
  comment: 5,
  body,
  previousBody: before,
});

const closed = (by: Account | null, at = day(15)): IssueEvent => ({
  type: 'closed',
  id: `closed ${at}`,
  issue: 7,
  by,
  at,
});

const started = { type: 'started' };
const nothing = { type: 'nothing' };
const noWrite = (login: string) => ({
  refused: `${login} may not write to acme/widgets: only people with write access start work`,
});
const bot = (login: string, id: number): Account => ({ login, id, isBot: true });

test('a request during the work starts no other, but reaches the agent and gets a reaction if its author may write', async () => {
  const round = { requestedAt: day(14), endedAt: null, pull: null };
  for (const [login, reactions] of [
    ['writer', ['eyes']],
    ['stranger', []],
  ] as const) {
    const desk = new FakeDesk([round]);
    expect(await desk.handle(comment(person(login), '/peer use French'))).toEqual(nothing);
    expect(desk.reactions).toEqual(reactions);
    expect(desk.said).toEqual(reactions.map(() => '/peer use French'));
  }
});

describe('only people with write access and allowed bots start work', () => {
  const accounts: readonly (readonly [role: string, account: Account | null, outcome: object])[] = [
    ['an owner', person('owner'), started],
    ['a maintainer', person('maintainer'), started],
    ['somebody with write access', person('writer'), started],
    ['somebody with the triage role', person('triager'), noWrite('triager')],
    ['somebody with read access', person('reader'), noWrite('reader')],
    ['a stranger', person('stranger'), noWrite('stranger')],
    ['a deleted account', null, { refused: 'the server does not say who did it' }],
    ['an allowed bot', bot('helper[bot]', 77), started],
    ['another bot', bot('other[bot]', 78), { refused: expect.stringMatching(/^other\[bot\] is a bot: .*--allow-bot/) }],
    ['a bot with the name of an allowed one', bot('helper[bot]', 79), { refused: expect.stringContaining('is a bot') }],
    ['a bot with the id of an allowed one', bot('other[bot]', 77), { refused: expect.stringContaining('is a bot') }],
  ];
  const events: readonly (readonly [what: string, event: (by: Account | null) => IssueEvent])[] = [
    ['sets the label', labeled],
    ['comments `/peer`', comment],
    ['adds `/peer` to their comment', (by) => comment(by, 'Yes.\n\n/peer', day(15), 'Yes.')],
  ];
  test.each(
    accounts.flatMap(([role, account, outcome]) =>
      events.map(([what, event]) => [role, what, event(account), outcome] as const),
    ),
  )('%s %s', async (_role, _what, event, outcome) => {
    const desk = new FakeDesk();
    expect(await desk.handle(event)).toEqual(outcome);
    expect(desk.reactions).toEqual([outcome === started ? 'eyes' : 'confused']);
    expect(desk.started).toHaveLength(outcome === started ? 1 : 0);
  });
});

describe('no work is started by', () => {
  const owner = person('owner');
  test.each([
    ['a label that was set before the repository was watched', labeled(owner, day(9))],
    ['a comment that was written before the repository was watched', comment(owner, '/peer', day(9))],
    ['an edit of a comment that had `/peer` already', comment(owner, '/peer\n\nThanks!', day(15), '/peer')],
    ['an edit that removes `/peer`', comment(owner, 'Never mind.', day(15), '/peer')],
    ['another label', { ...labeled(owner), label: 'bug' } as IssueEvent],
    ['a comment that quotes `/peer`', comment(owner, '> /peer')],
    ['a comment by the mesh itself', comment(owner, `${progressMarker}\n\n/peer`)],
    ['a reply by the mesh itself', comment(owner, 'Done:\n\n/peer\n\n<!-- issue-mesh: event 1 -->')],
  ])('%s', async (_, event) => {
    const desk = new FakeDesk();
    expect(await desk.handle(event)).toEqual(nothing);
    expect([desk.asked, desk.reactions]).toEqual([[], []]);
  });

  test('an event that is older than two weeks', async () => {
    const desk = new FakeDesk();
    desk.now = () => day(40);
    expect(await desk.handle(labeled(owner))).toEqual(nothing);
  });
});

describe('an issue that has a task', () => {
  const owner = person('owner');
  const ended = { requestedAt: day(12), endedAt: day(13), pull: null };
  const done = { ...ended, pull: 9 };
  const open = { requestedAt: day(12), endedAt: null, pull: null };
  test.each([
    ['ignores a label that was set before the task ended', [ended], labeled(owner, wallMs(day(13) - 1)), nothing],
    ['starts another task for a label that was set after the task ended', [ended], labeled(owner, day(14)), started],
    ['starts another task for a comment after the task ended', [ended], comment(owner, '/peer', day(14)), started],
    ['ignores a label while the task runs', [open], labeled(owner, day(14)), nothing],
    [
      'ignores a label while a later task runs',
      [ended, { ...open, requestedAt: day(14) }],
      labeled(owner, day(15)),
      nothing,
    ],
    ['stops the task on `/peer stop`', [open], comment(owner, '/peer stop'), { type: 'stopped' }],
    ['stops the task when the label is removed', [open], labeled(owner, day(15), 'unlabeled'), { type: 'stopped' }],
    ['ignores `/peer stop` from before the task', [open], comment(owner, '/peer stop', day(11)), nothing],
    ['ignores `/peer stop` after the task has ended', [ended], comment(owner, '/peer stop'), nothing],
    [
      'stops the work on the task’s pull request on `/peer stop`',
      [done],
      comment(owner, '/peer stop'),
      { type: 'stopped' },
    ],
    ['refuses `/peer stop` by a stranger', [open], comment(person('stranger'), '/peer stop'), noWrite('stranger')],
  ])('%s', async (_, tasks, event, outcome) => {
    expect(await new FakeDesk(tasks).handle(event)).toEqual(outcome);
  });

  test('starts one task for an event, however often it is seen', async () => {
    const desk = new FakeDesk();
    await desk.handle(labeled(owner), labeled(owner));
    await desk.handle(labeled(owner), comment(owner, '/peer', day(16)));
    expect(desk.started).toHaveLength(1);
  });
});

describe('an issue whose work was stopped after it had opened a pull request', () => {
  const owner = person('owner');
  const done = { requestedAt: day(12), endedAt: day(13), pull: 9 };
  const stop = comment(owner, '/peer stop', day(14));
  test.each([
    ['`/peer` continues it', comment(owner), 0],
    ['the label continues it', labeled(owner), 0],
    ['`/peer` with an instruction continues it too', comment(owner, '/peer use the old client'), 0],
    ['the label starts another task once the pull request is merged', labeled(owner, day(18)), 1],
  ])('%s', async (_, event, count) => {
    const desk = new FakeDesk([done]);
    await desk.handle(stop);
    expect(desk.history.stoppedSince(7)).toBe(stop.at);
    await desk.handle(event);
    expect([desk.started.length, desk.history.stoppedSince(7)]).toEqual([count, null]);
    // Another PC sees both at once.
    const other = new FakeDesk([done]);
    await other.handle(event, stop);
    expect([other.started.length, other.history.stoppedSince(7)]).toEqual([count, null]);
    expect(other.reactions).toEqual(['eyes']);
  });
});

describe('a label that was taken off and put back while the task ran', () => {
  const owner = person('owner');
  const events = [labeled(owner, day(13)), labeled(owner, day(12), 'unlabeled'), labeled(owner, day(11))];
  test.each([
    ['does not cancel it', { requestedAt: day(11), endedAt: null, pull: null }],
    ['does not end the work on its pull request', { requestedAt: day(11), endedAt: day(14), pull: 9 }],
  ])('%s', async (_, round) => {
    const desk = new FakeDesk([round]);
    expect(await desk.handle(...events)).toEqual(nothing);
    expect(desk.history.stoppedSince(7)).toBeNull();
  });
});

describe('several events that are seen at once', () => {
  const [owner, stranger] = [person('owner'), person('stranger')];
  test.each([
    ['start nothing if the label was removed again', [labeled(owner), labeled(owner, day(16), 'unlabeled')], nothing],
    ['start nothing if `/peer stop` follows `/peer`', [comment(owner, '/peer stop', day(16)), comment(owner)], nothing],
    ['start work if the label was put back', [labeled(owner, day(14), 'unlabeled'), labeled(owner)], started],
  ])('%s', async (_, events, outcome) => {
    expect(await new FakeDesk().handle(...events)).toEqual(outcome);
  });

  test('do not let a stranger cancel what an owner has requested', async () => {
    const desk = new FakeDesk();
    expect(await desk.handle(comment(owner), comment(stranger, '/peer stop', day(16)))).toEqual(noWrite('stranger'));
    expect(desk.started).toMatchObject([{ by: owner }]);
  });
});

describe('closing an issue', () => {
  const [owner, stranger] = [person('owner'), person('stranger')];
  const open = { requestedAt: day(12), endedAt: null, pull: null };
  const done = { requestedAt: day(12), endedAt: day(13), pull: 9 };
  test.each([
    ['stops its task', [open], [closed(owner)], { type: 'stopped' }],
    ['stops its task if its author closes it, who may not write', [open], [closed(stranger)], { type: 'stopped' }],
    ['stops the work on its pull request', [done], [closed(owner)], { type: 'stopped' }],
    ['ends a request that nobody has seen yet', [], [labeled(owner), closed(stranger, day(16))], nothing],
    ['does not stop a later task', [{ ...open, requestedAt: day(16) }], [closed(owner)], nothing],
    ['matters no more once the label is put on again', [], [closed(owner), labeled(owner, day(16))], started],
  ])('%s', async (_, tasks, events, outcome) => {
    const desk = new FakeDesk(tasks);
    expect(await desk.handle(...events)).toEqual(outcome);
    expect(desk.answers).toEqual([]);
    expect(desk.reactions).toEqual(outcome === started ? ['eyes'] : []);
  });

  test('by merging its own pull request stops nothing', async () => {
    const desk = new FakeDesk([done, { ...open, requestedAt: day(14) }]);
    desk.solved = true;
    expect(await desk.handle(closed(owner))).toEqual(nothing);
    expect(desk.history.stoppedSince(7)).toBeNull();
  });
});
