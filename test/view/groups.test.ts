import { expect, it } from 'vitest';
import { formatLocalTime } from '../../src/base/console-text.ts';
import { describeTask } from '../../src/cli/output/describe-task.ts';
import { describeTasks } from '../../src/cli/output/describe-tasks.ts';
import { taskJson } from '../../src/peer/control/json.ts';
import { allocateLines, type GroupName, groupWork, rowsOf } from '../../src/view/groups.ts';
import { withStatus } from '../../src/view/task/status.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import { workLabel } from '../../src/view/text/status-label.ts';
import { splitQuestion } from '../../src/view/text/task-text.ts';
import { piecesOfWork } from '../../src/view/work.ts';
import { alpha, makeView } from '../peer/control/fake-service.ts';
import { at, commit, failed, followUp, pushed, step } from './steps.ts';

const nowMs = Date.parse('2026-03-04T12:00:00Z');
const task = (title: string, hour: number, more: Partial<TaskJson> = {}): TaskJson => ({
  ...taskJson(makeView(title)),
  key: `prompt:${title}`,
  createdAt: at(hour),
  repository: 'acme/widgets',
  ...more,
});

type Pull = NonNullable<NonNullable<TaskJson['result']>['pullRequest']>;

const pulled = (title: string, hour: number, number: number, more: Partial<Pull> = {}, verified = true): TaskJson => {
  const url = `https://github.com/acme/widgets/pull/${number}`;
  const pullRequest = { number, url, state: 'open', checks: null, review: null, ...more } as const;
  return task(title, hour, { state: 'done', result: { branch: 'peer/x', commit: null, pullRequest, verified } });
};

const namesIn = (...tasks: readonly TaskJson[]): Readonly<Record<string, readonly string[]>> =>
  Object.fromEntries(
    groupWork(piecesOfWork(tasks.map(withStatus)), nowMs).map((group) => [
      group.name,
      group.pieces.map(({ origin }) => origin.title),
    ]),
  );
const notesIn = (...tasks: readonly TaskJson[]): readonly string[] =>
  groupWork(piecesOfWork(tasks.map(withStatus)), nowMs).flatMap((group) =>
    group.pieces.map((one) => workLabel(one, group.name, () => 'desktop', nowMs).text),
  );

it('a pull request is to be reviewed until it is merged or closed', () => {
  expect(
    namesIn(pulled('a', 1, 1), pulled('b', 2, 2, { state: 'merged' }), pulled('c', 3, 3, { state: 'closed' })),
  ).toEqual({ review: ['a'], merged: ['b'], ended: ['c'] });
});

it('a branch without a pull request is to be reviewed until a person has merged or deleted it', () => {
  const branch = (title: string, more: Partial<NonNullable<TaskJson['result']>> = {}): TaskJson =>
    task(title, 1, {
      state: 'done',
      result: { branch: `peer/${title}`, commit: null, pullRequest: null, verified: null, ...more },
    });
  const [open, merged] = [branch('open'), branch('merged', { branchState: 'merged' })];
  const deleted = branch('deleted', { branchState: 'deleted', verified: false });
  expect(namesIn(open, merged, deleted)).toEqual({ review: ['open'], merged: ['merged'], ended: ['deleted'] });
  expect(notesIn(deleted)).toEqual([expect.stringMatching(/^branch deleted · /)]);
  const list = describeTasks([open, merged, deleted], () => 'desktop', nowMs);
  expect(list.match(/peer\/.*$/gm)).toEqual(['peer/open', 'peer/merged merged', 'peer/deleted deleted']);
});

it('a pull request stays to be reviewed when its task is retried, and when its tests failed long ago', () => {
  const retriedAs = 'f'.repeat(64) as TaskJson['id'];
  const again = (more: Partial<TaskJson>): TaskJson => task('again', 2, { round: 2, ...more });
  const first = { ...pulled('first', 1, 1), retriedAs };
  expect(namesIn(first, again({ state: 'cancelled' }))).toEqual({ review: ['first'], ended: ['again'] });
  expect(namesIn(first, again({ state: 'assigned' }))).toEqual({ review: ['first'], working: ['again'] });
  expect(namesIn(first, { ...pulled('second', 2, 2), round: 2 })).toEqual({ review: ['second', 'first'] });
  expect(namesIn({ ...pulled('draft', 1, 1, {}, false), retriedAs })).toEqual({ person: ['draft'] });
  expect(namesIn({ ...pulled('old draft', 1, 1, {}, false), createdAt: '2026-02-01T00:00:00.000Z' })).toEqual({
    review: ['old draft'],
  });
  expect(namesIn({ ...pulled('merged', 1, 1, { state: 'merged' }), retriedAs })).toEqual({ merged: ['merged'] });
  expect(namesIn({ ...pulled('closed', 1, 1, { state: 'closed' }), retriedAs })).toEqual({ ended: ['closed'] });
});

it('a pull request that nobody has looked at for two weeks is not to be reviewed any more', () => {
  const unknown = (day: string) => ({
    ...pulled(day, 1, Number(day.slice(-2)), { unknownSince: `${day}T13:00:00.000Z` }),
    createdAt: `${day}T12:00:00.000Z`,
  });
  expect(namesIn(unknown('2026-02-19'), unknown('2026-02-17'))).toEqual({
    review: ['2026-02-19'],
    ended: ['2026-02-17'],
  });
});

it.each<[string, Partial<TaskJson>]>([
  ['a question', { question: 'Which green?' }],
  ['a plan', { question: 'Do you approve my plan?', plan: 'Paint it.' }],
  ['a failure', {}],
])('%s needs the user for 14 days, unless its task is pruned', (_, more) => {
  const endedOn = (day: string): TaskJson =>
    task(day, 1, { ...failed, ...more, createdAt: `2026-02-${day}T13:00:00.000Z` });
  expect(namesIn(endedOn('17'), endedOn('18'), { ...endedOn('25'), pruned: true })).toEqual({
    person: ['18'],
    ended: ['25', '17'],
  });
});

it('an issue that was tried again is listed once', () => {
  const again = task('again', 2, { round: 2, state: 'assigned' });
  expect(namesIn(task('first', 1, { key: again.key, state: 'failed', retriedAs: again.id }), again)).toEqual({
    working: ['again'],
  });
});

it('a merge is shown with its own time', () => {
  const merged = (title: string, hour: number, mergedHour: number): TaskJson => ({
    ...pulled(title, hour, hour, { state: 'merged' }),
    resolution: { state: 'merged', at: at(mergedHour), by: 'anna' },
  });
  expect(namesIn(merged('merged last', 1, 9), merged('made last', 2, 3))).toEqual({
    merged: ['merged last', 'made last'],
  });
  expect(notesIn(merged('a', 1, 9))).toEqual([`PR #1 · ${formatLocalTime(at(9), nowMs)}`]);
});

it.each([
  ['Which client? Pick one:\n- the old one\n- the new one', 0],
  ['Choose a client:\n- the old one\n- the new one', 0],
  ['I found two.\nShould I use:\n1. the old one?\n2. the new one?', 1],
  ['It calls /users?id=1.\nIs that right?\nOr should it post?', 1],
])('a question is shown whole: %j', (question, saidLines) => {
  const lines = question.split('\n');
  expect(splitQuestion(question)).toEqual({
    introLines: lines.slice(0, saidLines),
    questionText: lines.slice(saidLines).join(' / '),
  });
});

it('the line of a draft says that its checks fail', () => {
  const draft = pulled('old draft', 1, 8, { checks: 'passed' }, false);
  expect(notesIn({ ...draft, createdAt: '2026-02-01T00:00:00.000Z' })).toEqual([
    'PR #8 · not ready · its checks fail in the mesh · CI passed',
  ]);
});

it('a pull request has one row, named by its issue, whatever its follow-ups do', () => {
  const rowsOf = (...tasks: readonly TaskJson[]) => [namesIn(...tasks), ...notesIn(...tasks)];
  const issue = step('issue', 1, pushed(1, true));
  const fix = (more: Partial<TaskJson>) => followUp(`checks:${commit(1)}`, 2, more);
  expect(rowsOf(issue, fix({}))).toEqual([
    { waiting: ['issue'] },
    'PR #2 · fixing failed checks · backend · looking for a PC',
  ]);
  expect(rowsOf(issue, fix({ state: 'assigned' }))).toEqual([
    { working: ['issue'] },
    'PR #2 · fixing failed checks · desktop',
  ]);
  expect(rowsOf(issue, fix(failed))).toEqual([
    { person: ['issue'] },
    'PR #2 · fixing failed checks · failed: the agent gave up',
  ]);
  expect(rowsOf(issue, fix(pushed(2, true)))).toEqual([{ review: ['issue'] }, 'PR #2 · verified']);
  const merged = pushed(1, true, { state: 'merged' });
  expect(namesIn(step('issue', 1, merged), fix(merged))).toEqual({ merged: ['issue'] });
});

it('a row says what is true of the head', () => {
  const draft = (pull = {}) => step('issue', 1, pushed(1, false, pull));
  const fix = (verified: boolean) => followUp(`conflict:${commit(1)}`, 2, pushed(2, verified, { checks: 'passed' }));
  expect(namesIn(draft())).toEqual({ person: ['issue'] });
  expect(notesIn(draft(), fix(true))).toEqual(['PR #2 · verified · CI passed']);
  expect(notesIn(draft({ head: commit(7), checks: 'passed' }))).toEqual([
    'PR #2 · not checked · the mesh has not tested this commit · CI passed',
  ]);
  expect(namesIn(step('issue', 1, pushed(1, true)), fix(false))).toEqual({ person: ['issue'] });
  expect(namesIn(step('issue', 1, pushed(1, true, { checks: 'failed' })))).toEqual({ person: ['issue'] });
});

it('a head that removes tests needs a person, and is not ready', () => {
  const { state, result } = pushed(1, null);
  const issue = step('issue', 1, {
    state,
    result: { ...result, testProblem: { code: 'removed', subject: 'npm test' } },
  });
  expect([namesIn(issue), ...notesIn(issue)]).toEqual([
    { person: ['issue'] },
    'PR #2 · removes tests · `npm test` runs fewer tests than without the change',
  ]);
});

it('a pull request is not to be reviewed while a request is waiting', () => {
  const issue = step('issue', 1, pushed(1, true, { checks: 'passed', requestWaiting: true }));
  expect(namesIn(issue)).toEqual({ waiting: ['issue'] });
  expect(notesIn(issue)).toEqual(['PR #2 · a request is waiting']);
  expect(notesIn(step('issue', 1, pushed(1, false, { requestWaiting: true })))).toEqual([
    'PR #2 · a request is waiting · not ready: its checks fail',
  ]);
  expect(notesIn(issue, followUp('review:9', 2, { state: 'assigned' }))).toEqual([
    'PR #2 · answering comments · desktop · a request is waiting',
  ]);
});

it('what waits is in the order in which it starts', () => {
  expect(namesIn(task('second', 2), task('first', 1), task('urgent', 3, { priority: 'high' }))).toEqual({
    waiting: ['urgent', 'first', 'second'],
  });
});

it('says what happened to a pull request on GitHub', () => {
  expect(notesIn(pulled('a', 1, 7, { checks: 'passed', review: 'approved' }))).toEqual([
    'PR #7 · verified · approved · CI passed',
  ]);
  expect(notesIn(pulled('a', 1, 7, { checks: 'running' }))).toEqual(['PR #7 · verified · CI running']);
  expect(notesIn(pulled('a', 1, 7))).toEqual(['PR #7 · verified']);
});

it('counts only the attempts that have started', () => {
  const attempt = (number: number, outcome: string | null) => ({
    number,
    outcome,
    worker: 'w' as TaskJson['submitter'],
    startedAt: at(1),
    reason: null,
    keptIn: null,
    endedAt: outcome === null ? null : at(1),
    costUsd: null,
    checkpoints: [],
    agent: null,
  });
  const attempts = [attempt(1, 'refused'), attempt(2, 'lapsed'), attempt(3, 'refused'), attempt(4, null)];
  expect(notesIn(task('a', 1, { state: 'assigned', attempt: 4, attempts }))).toEqual(['desktop · 11 h · attempt 2']);
});

it('each group shows a task; then what needs a person and what is worked on get their room, and last what is past', () => {
  const many = (name: GroupName, count: number) => ({
    name,
    pieces: [],
    rows: piecesOfWork(Array.from({ length: count }, (_, index) => task(`${index}`, 1))).flatMap((work) =>
      rowsOf(work, 0),
    ),
  });
  const groups = [many('person', 30), many('working', 2), many('merged', 300)];
  expect(allocateLines(groups, 12)).toEqual([7, 2, 0]);
  expect(allocateLines(groups, 40)).toEqual([30, 2, 5]);
  expect(allocateLines(groups, 2)).toEqual([0, 0, 0]);
  expect(allocateLines(groups, 1_000)).toEqual([30, 2, 300]);
  const all = [many('person', 1), many('review', 9), many('working', 3), many('waiting', 9), many('ended', 9)];
  expect(allocateLines(all, 9)).toEqual([1, 1, 1, 1, 0]);
  expect(allocateLines(all, 12)).toEqual([1, 2, 3, 1, 0]);
});

it('a task that waits after an outage of the forge names that server', () => {
  const attempt = {
    number: 1,
    worker: alpha,
    startedAt: at(1),
    endedAt: at(2),
    outcome: 'refused',
    reason: 'it cannot reach the repository',
    costUsd: null,
    agent: null,
  } as const;
  const after = (code: 'unreachable' | 'no-git', issueUrl: string | null) =>
    notesIn(
      task('a', 1, {
        state: 'open',
        requires: [],
        issueUrl,
        attempts: [{ ...attempt, checkpoints: [], keptIn: null, why: { code } }],
      }),
    );
  const url = 'https://gitea.example/acme/widgets/issues/3';
  expect(after('unreachable', url)).toEqual(['could not reach gitea.example, will try again']);
  expect(after('unreachable', null)).toEqual(['could not reach the repository, will try again']);
  expect(after('no-git', url)).toEqual(['looking for a PC']);
});

it.each([
  ['awaits-author', 'review', /^next +Switch on/m],
  ['approved-awaits-author', 'merging', /^next +The merge is approved. Switch on/m],
] as const)('a draft with the reason %s is listed under %s', (mergeReason, group, next) => {
  const { state, result } = pushed(1, false, { merge: 'recheck', mergeReason });
  const testProblem = { code: 'awaits-author', subject: 'make check' };
  const draft = step('a', 1, { state, result: { ...result, testProblem, awaitedCommands: [1] } });
  expect(namesIn(draft)).toEqual({ [group]: ['a'] });
  expect(notesIn(draft)).toEqual([expect.stringContaining('waits for another PC')]);
  expect(describeTask(draft, () => 'laptop', null, [draft])).toMatch(next);
});

it.each([
  ['agent-working', 'working'],
  ['repair-waits', 'waiting'],
  ['check-failed', 'person'],
  ['conflict-returns', 'person'],
])('failing CI with the reason %s is in the group %s', (mergeReason, group) => {
  const work = step('Fix it', 1, pushed(1, true, { checks: 'failed', mergeReason }));
  expect(namesIn(work)).toEqual({ [group]: ['Fix it'] });
});
