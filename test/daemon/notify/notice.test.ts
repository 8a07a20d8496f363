import { expect, it } from 'vitest';
import { nextNotice } from '../../../src/daemon/notify/notice.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { Cause, DeclineGroup } from '../../../src/protocol/causes.ts';
import { initialState, type Phase } from '../../../src/protocol/state.ts';
import type { TaskId, TaskKey } from '../../../src/protocol/values/ids.ts';
import { withStatus } from '../../../src/view/status.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { failed, pullRequest } from './phases.ts';

const key = 'github:acme/widgets#7' as TaskKey;
const json = (phase: Phase, more: Partial<TaskView> = {}, title = 'Fix the greeting') =>
  taskJson(makeView(title, { state: { ...initialState, phase }, ...more }, { key }));

const group = (why: Cause): DeclineGroup => ({ why, until: null, names: ['alpha'], count: 1 });
const waiting = (...causes: readonly Cause[]) =>
  json({ name: 'open' }, { stalled: { type: 'declined', declined: causes.map(group) } });

const { url } = pullRequest('open');
const what = '"Fix the greeting" (acme/widgets#7)';

it.each([
  ['a pull request', json({ name: 'done', result: result(true) }), 'A pull request is ready', `${what}: ${url}`],
  [
    'a draft',
    json({ name: 'done', result: result(false) }),
    'A draft is ready, but its checks fail',
    `${what}: ${url}`,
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
    expect.stringMatching(/: no tests; see `peer task [0-9a-f]{8}`$/),
  ],
  [
    'a question',
    json({ name: 'failed', reason: 'the agent asks: Which green?', question: 'Which green?' }),
    'An agent asks a question',
    expect.stringMatching(/: Which green\?; `peer answer [0-9a-f]{8} TEXT` answers$/),
  ],
  [
    'a task that no PC can take',
    waiting({ code: 'no-token' }),
    'No PC can take a task',
    `${what}: alpha has no GitHub token (start the peer there with a GITHUB_TOKEN)`,
  ],
])('the user is notified of %s', (_, task, title, text) => {
  expect(nextNotice(task, null)).toMatchObject({ title, text });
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
  expect(nextNotice(task, null)).toBeNull();
});

it('each event is reported once, and never an earlier event after a later one', () => {
  const open = json({ name: 'done', result: result(true) });
  const merged = json({ name: 'done', result: { ...result(true), pullRequest: pullRequest('merged') } });
  expect(nextNotice(open, 'waiting')?.event).toBe('finished');
  expect(nextNotice(open, 'finished')).toBeNull();
  expect(nextNotice(merged, 'finished')).toMatchObject({ event: 'merged', title: 'A pull request was merged', url });
  // After a restart, a peer does not know yet that it was merged.
  expect(nextNotice(open, 'merged')).toBeNull();
});

it('a stranger’s title becomes one line of plain text', () => {
  const hostile = json(failed('\u001b[2Jx\ny'), {}, `@/etc/passwd\n\u001b]0;x\u0007\0${'z'.repeat(300)}`);
  const text = nextNotice(hostile, null)?.text ?? '';
  expect(text).toMatch(/^"@\/etc\/passwd .*…" \(acme\/widgets#7\): x y; see/);
  expect(text).not.toMatch(/\p{Cc}/u);
});

function result(verified: boolean) {
  return { branch: 'peer/7', commit: null, pullRequest: pullRequest('open'), verified };
}

it('a notice links to the page, and keeps the address of a pull request', () => {
  const page = 'https://mesh.example.org/#/tasks/abc';
  expect(nextNotice(json(failed('no tests')), null, page)).toMatchObject({ page, url: page });
  expect(nextNotice(json({ name: 'done', result: result(true) }), null, page)).toMatchObject({ page, url });
});
