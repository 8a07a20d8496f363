import { expect, test } from 'vitest';
import { answerMarker } from '../../../src/forge/text/marker.ts';
import type { IssueEvent } from '../../../src/forge/tracker.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { IssueRound } from '../../../src/watch/intake/triggers.ts';
import { day, FakeDesk, person } from './desk.ts';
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

const neverMind = '/peer never mind, I already fixed it by hand yesterday';
const prevention = '/peer stop the page from jumping when an image loads';

const notSure = expect.stringMatching(/^About \[this comment\]\(#issuecomment-5\): .* is not sure what it asks for/);
const isIdle = expect.stringContaining('is not working on this issue');

test.each<readonly [string, readonly IssueRound[], IssueEvent, type: string, answers: readonly unknown[]]>([
  ['an unknown command on a new issue', [], comment('/peer retyr'), 'nothing', [notSure]],
  [
    'an unknown command after the task has failed',
    [failed],
    comment('/peer cancle the last one'),
    'nothing',
    [notSure],
  ],
  ['an unknown command while an agent works', [open], comment('/peer pause'), 'nothing', [notSure]],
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
  ['a word as the answer to a question', [{ ...failed, hasAsked: true }], comment('/peer hello'), 'started', []],
  [
    'a word after the question has got its answer',
    [
      { ...failed, hasAsked: true },
      { ...open, requestedAt: before(6) },
    ],
    comment('/peer hello'),
    'nothing',
    [notSure],
  ],
  ['calling it off after a question', [{ ...failed, hasAsked: true }], comment(neverMind), 'nothing', [notSure]],
  ['calling it off on a new issue', [], comment(neverMind), 'nothing', [notSure]],
  ['`stop … from …` on a new issue', [], comment(prevention), 'started', []],
  ['`stop … from …` after the task has failed', [failed], comment(prevention), 'started', []],
  ['`stop … from …` while an agent works', [open], comment(prevention), 'nothing', [notSure]],
  ['`stop … from …` with a pull request', [{ ...failed, pull: 8 }], comment(prevention), 'nothing', [notSure]],
  ['`stop … from …` in backticks', [], comment(`\`${prevention}\``), 'nothing', [notSure]],
  ['an unknown command from two days ago', [], comment('/peer retyr', 2 * 24 * 60), 'nothing', [notSure]],
  ['a cancel from two days ago', [], comment('/peer cancel', 2 * 24 * 60), 'nothing', []],
  [
    'a comment that an older version took for work',
    [{ ...open, requestedAt: before(5) }],
    comment('/peer hm'),
    'nothing',
    [],
  ],
])('the mesh acts or asks back: %s', async (_, rounds, event, type, answers) => {
  const desk = new FakeDesk(rounds);
  expect(await desk.handle(event)).toEqual({ type });
  expect(desk.answers).toEqual(answers);
});

test('strangers get no answer', async () => {
  const desk = new FakeDesk();
  expect(await desk.handle(comment('/peer retyr', 5, 'stranger'))).toMatchObject({ refused: expect.any(String) });
  expect([desk.answers, desk.reactions]).toEqual([[], ['confused']]);
});

test('a vague comment does not hide the label that came before it', async () => {
  const desk = new FakeDesk();
  expect(await desk.handle(label, comment('/peer thanks'))).toEqual({ type: 'started' });
  expect(desk.answers).toEqual([notSure]);
});

test('the answer is written once, and the mesh does not take it for a command', async () => {
  await using world = await WatchedWorld.start();
  const first = world.watcher('alpha');
  await world.clock.pass(minute);
  const id = world.github.comment(1, 'anna', '/peer retyr');
  await world.clock.pass(minute);
  first.close();
  const second = world.watcher('beta');
  await world.clock.pass(minute);
  second.close();
  const said = world.github.comments(1).map(({ body }) => body);
  expect(said).toEqual(['/peer retyr', expect.stringContaining('- `/peer stop` stops the work')]);
  expect(said[1]).toContain(answerMarker(id));
  expect(world.started).toEqual({});
  expect(world.github.violations()).toEqual([]);
});
