import { expect, test } from 'vitest';
import { answerMarker } from '../../../src/forge/text/marker.ts';
import type { IssueEvent } from '../../../src/forge/tracker.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { IssueRound } from '../../../src/watch/intake/triggers.ts';
import { day, FakeDesk, person } from './desk.ts';
import { prose } from './prose.ts';
import { WatchedWorld } from './watched-world.ts';

const minute = 60_000;
const now = day(20);
const before = (minutes: number) => wallMs(now - minutes * minute);
const comment = (body: string, minutes = 5, by = 'writer'): IssueEvent => ({
  type: 'comment',
  id: `${body} ${minutes}`,
  issue: 7,
  by: person(by),
  at: before(minutes),
  comment: 5,
  body,
  previousBody: null,
});
const label: IssueEvent = {
  type: 'labeled',
  id: 'l',
  issue: 7,
  by: person('writer'),
  at: before(6),
  label: 'peer',
};

const open: IssueRound = { requestedAt: before(60), endedAt: null, pull: null };
const failed: IssueRound = { ...open, endedAt: before(30) };

const hint = expect.stringMatching(/^About \[this comment\]\(#issuecomment-5\): .* begin a paragraph with/);
const isIdle = expect.stringContaining('is not working on this issue');

test.each<readonly [string, readonly IssueRound[], IssueEvent, type: string, answers: readonly unknown[]]>([
  ['a command in backticks', [open], comment('`/peer stop`'), 'nothing', [hint]],
  ['an approval without a plan', [], comment('/peer approve'), 'nothing', [expect.stringContaining('no plan waits')]],
  ['a cancel while an agent works', [open], comment('/peer cancel'), 'stopped', []],
  ['`/peer-cancel` while an agent works', [open], comment('/peer-cancel'), 'stopped', []],
  ['a cancel on a new issue', [], comment('/peer cancel it'), 'nothing', [isIdle]],
  ['a cancel after the task has failed', [failed], comment('/peer cancel'), 'nothing', [isIdle]],
  [
    'a cancel after a failure that needs a person',
    [{ ...failed, needsPerson: true }],
    comment('/peer cancel'),
    'stopped',
    [],
  ],
  [
    'the same comment once nobody has to look at the failure any more',
    [{ ...failed, dismissedAt: before(4) }],
    comment('/peer cancel'),
    'nothing',
    [],
  ],
  ['another cancel after that', [{ ...failed, dismissedAt: before(10) }], comment('/peer cancel'), 'nothing', [isIdle]],
  ['a retry after the task has failed', [failed], comment('/peer retry'), 'started', []],
  ['a short answer to a question', [{ ...failed, hasAsked: true }], comment('/peer no'), 'started', []],
  ['a command in backticks from two days ago', [], comment('`/peer`', 2 * 24 * 60), 'nothing', [hint]],
  ['a cancel from two days ago', [], comment('/peer cancel', 2 * 24 * 60), 'nothing', []],
  [
    'a comment that an older version took for work',
    [{ ...open, requestedAt: before(5) }],
    comment('`/peer`'),
    'nothing',
    [],
  ],
])('the mesh acts or asks back: %s', async (_, rounds, event, type, answers) => {
  const desk = new FakeDesk(rounds);
  expect(await desk.handle(event)).toEqual({ type });
  expect(desk.answers).toEqual(answers);
});

test.each(prose)('%j starts an agent, or reaches the one that works', async (text) => {
  const [idle, working] = [new FakeDesk(), new FakeDesk([open])];
  expect(await idle.handle(comment(`/peer ${text}`))).toEqual({ type: 'started' });
  expect(await working.handle(comment(`/peer ${text}`))).toEqual({ type: 'nothing' });
  expect(working.said).toEqual([`/peer ${text}`]);
  expect([...idle.answers, ...working.answers]).toEqual([]);
});

test('strangers get no answer', async () => {
  const desk = new FakeDesk();
  expect(await desk.handle(comment('`/peer`', 5, 'stranger'))).toMatchObject({ refused: expect.any(String) });
  expect([desk.answers, desk.reactions]).toEqual([[], ['confused']]);
});

test('a vague comment does not hide the label that came before it', async () => {
  const desk = new FakeDesk();
  expect(await desk.handle(label, comment('`/peer`'))).toEqual({ type: 'started' });
  expect(desk.answers).toEqual([hint]);
});

test('the answer is written once, and the mesh does not take it for a command', async () => {
  await using world = await WatchedWorld.start();
  const first = world.watcher('alpha');
  await world.clock.pass(minute);
  const id = world.github.comment(1, 'anna', '`/peer`');
  await world.clock.pass(minute);
  first.close();
  const second = world.watcher('beta');
  await world.clock.pass(minute);
  second.close();
  const said = world.github.comments(1).map(({ body }) => body);
  expect(said).toEqual(['`/peer`', expect.stringContaining('begin a paragraph with')]);
  expect(said[1]).toContain(answerMarker(id));
  expect(world.started).toEqual({});
  expect(world.github.violations()).toEqual([]);
});
