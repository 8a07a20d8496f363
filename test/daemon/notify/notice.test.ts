import { describe, expect, it } from 'vitest';
import { newsOf, toNotice } from '../../../src/daemon/notify/notice.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { Cause, DeclineGroup } from '../../../src/protocol/causes.ts';
import { initialState, type Phase } from '../../../src/protocol/state.ts';
import type { TaskId, TaskKey } from '../../../src/protocol/values/ids.ts';
import { withStatus } from '../../../src/view/task/status.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { commit, followUp, pushed, step } from '../../view/steps.ts';
import { failed, pullRequest } from './phases.ts';

const key = 'github:acme/widgets#7' as TaskKey;
const json = (phase: Phase, more: Partial<TaskView> = {}, title = 'Fix the greeting') =>
  taskJson(makeView(title, { state: { ...initialState, phase }, ...more }, { key }));

function noticeOf(task: TaskJson, page: string | null = null) {
  const [work] = piecesOfWork([task]);
  const news = work && newsOf(work);
  return news ? toNotice(work, news, page) : null;
}

const group = (why: Cause): DeclineGroup => ({ why, until: null, names: ['alpha'], count: 1 });
const waiting = (...causes: readonly Cause[]) =>
  json({ name: 'open' }, { stalled: { type: 'declined', declined: causes.map(group) } });

const { url } = pullRequest('open');
const hint = '(to decide, run `peer inbox`)';
const what = '"Fix the greeting" (acme/widgets#7)';

it.each([
  [
    'a pull request',
    json({ name: 'done', result: result(true) }),
    'A pull request is ready',
    `${what}: ${url} ${hint}`,
  ],
  [
    'a draft',
    json({ name: 'done', result: result(false) }),
    'A pull request needs you: its checks fail',
    `${what}: ${url} ${hint}`,
  ],
  [
    'a branch',
    json({ name: 'done', result: { ...result(true), pullRequest: null } }),
    'A branch is ready',
    `${what}: peer/7`,
  ],
  [
    'a failure',
    json(failed('no tests')),
    'A task has failed',
    expect.stringMatching(/: no tests\. To see what happened and to retry, run `peer inbox`\.$/),
  ],
  [
    'a question',
    json({ name: 'failed', reason: 'the agent asks: Which green?', question: 'Which green?' }),
    'An agent asks a question',
    expect.stringMatching(/: Which green\? To answer, run `peer inbox` or `peer answer [0-9a-f]{8} TEXT`\.$/),
  ],
  [
    'a plan',
    { ...json({ name: 'failed', reason: 'the agent asks: Go on?', question: 'Go on?' }), plan: '1. Paint it' },
    'An agent asks a question',
    expect.stringMatching(/: Go on\? To read the plan, and to approve or correct it, run `peer inbox`\.$/),
  ],
  [
    'a task that no PC can take',
    waiting({ code: 'no-token' }),
    'No PC can take a task',
    `${what}: alpha has no GitHub token (start the peer there with a GITHUB_TOKEN)`,
  ],
])('the user is notified of %s', (_, task, title, text) => {
  expect(noticeOf(task)).toMatchObject({ title, text });
});

it.each([
  ['is running', json({ name: 'assigned', attempt: 1, worker: 'w' as never })],
  ['was cancelled', json({ name: 'cancelled', reason: 'asked', duplicateOf: null })],
  [
    'waits for a free PC',
    waiting({ code: 'requires', missing: ['backend'] }, { code: 'busy', running: 1, capacity: 1 }),
  ],
  [
    'waits for PCs that are off',
    json({ name: 'open' }, { stalled: { type: 'unreachable', unreachable: 2, electors: 3 } }),
  ],
  ['waits for reasons that this version does not know', waiting({ code: 'other' })],
  ['was retried', withStatus({ ...json(failed('no tests')), retriedAs: 'ab' as TaskId })],
])('the user is not notified of a task that %s', (_, task) => {
  expect(noticeOf(task)).toBeNull();
});

it('a stranger’s title becomes one line of plain text', () => {
  const hostile = json(failed('\u001b[2Jx\ny'), {}, `@/etc/passwd\n\u001b]0;x\u0007\0${'z'.repeat(300)}`);
  const text = noticeOf(hostile)?.text ?? '';
  expect(text).toMatch(/^"@\/etc\/passwd .*…" \(acme\/widgets#7\): x y\. To see what happened/);
  expect(text).not.toMatch(/\p{Cc}/u);
});

function result(verified: boolean) {
  return { branch: 'peer/7', commit: null, pullRequest: pullRequest('open'), verified };
}

it('a notice links to the page, and keeps the address of a pull request', () => {
  const page = 'https://mesh.example.org/#/tasks/abc';
  expect(noticeOf(json(failed('no tests')), page)).toMatchObject({ page, url: page });
  expect(noticeOf(json({ name: 'done', result: result(true) }), page)).toMatchObject({ page, url });
});

describe('the news of a piece of work', () => {
  const issue = (pull = {}) => step('issue', 1, pushed(1, true, pull));
  const conflict = (verified: boolean) => followUp(`conflict:${commit(1)}`, 2, pushed(2, verified));
  const newsIn = (...tasks: readonly TaskJson[]) => piecesOfWork(tasks).map(newsOf);

  it('stays the same when the mesh resolves a conflict by itself', () => {
    expect(newsIn(issue(), conflict(true))).toEqual(newsIn(issue()));
  });

  it('is new when the verdict turns, and when a request is done', () => {
    const [broken, fix] = [conflict(false), followUp(`checks:${commit(2)}`, 4, pushed(3, true))];
    const reply = followUp('review:9', 3, pushed(2, null));
    expect(newsIn(issue(), broken)).toMatchObject([
      { topic: broken.id, title: 'A pull request needs you: its checks fail' },
    ]);
    expect(newsIn(issue(), broken, reply)).toMatchObject([
      { topic: reply.id, title: expect.stringContaining('needs you') },
    ]);
    expect(newsIn(issue(), broken, reply, fix)).toMatchObject([{ topic: fix.id, title: 'A pull request is ready' }]);
  });

  it('is a failure of CI only if no follow-up takes it up', () => {
    const red = issue({ checks: 'failed' });
    expect(newsIn(red)).toMatchObject([{ title: 'A pull request needs you: CI fails', mayPass: true }]);
    expect(newsIn(red, followUp(`checks:${commit(1)}`, 2))).toEqual([null]);
  });

  it('is not that it is ready while a request is waiting', () => {
    expect(newsIn(issue({ requestWaiting: true }))).toEqual([null]);
  });
});

it.each([
  ['agent-working', undefined],
  ['repair-waits', undefined],
  ['check-failed', 'A pull request needs you: CI fails'],
])('failing CI with the reason %s gives the notification %s', (mergeReason, title) => {
  expect(noticeOf(step('Fix it', 1, pushed(1, true, { checks: 'failed', mergeReason })))?.title).toBe(title);
});
