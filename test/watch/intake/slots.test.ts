import { expect, test } from 'vitest';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { roundOf } from '../../../src/peer/core/tasks/rounds.ts';
import { assign, endAttempt, initialState, type Outcome } from '../../../src/protocol/state.ts';
import { reasonFor } from '../../../src/protocol/stored/ends.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey, pullKey } from '../../../src/protocol/values/task-key.ts';
import { type PullRequestStatus, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { listTakenSlots } from '../../../src/watch/intake/read/slots.ts';
import { beta, makeView } from '../../peer/control/fake-service.ts';

const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
const [at, dayMs] = [wallMs(1_000_000), 24 * 3_600_000];

let taskCount = 0;

function task(issue: number, view: Partial<TaskView> = {}, changes: Partial<TaskView['task']['body']> = {}): TaskView {
  taskCount += 1;
  const made = makeView(`task ${taskCount}`, view);
  const body = { ...made.task.body, repository, key: issueKey(repository, issue), ...changes };
  return { ...made, task: { ...made.task, body } };
}

const ended = (outcome: Outcome) => ({ state: endAttempt(assign(initialState, beta, at), outcome, at, null) });
const failed = ended({ type: 'failed', reason: 'no', final: true });
const asked = ended({ type: 'failed', reason: 'no', final: true, question: 'Which?' });
const pullRequest = { number: 8, url: 'https://forge.test', state: 'open' } as const;
const published = ended({ type: 'done', result: { branch: 'peer/issue-7', commit: null, pullRequest } });
const status = (changes: Partial<PullRequestStatus>) => {
  const common = { repository: watchKeyOf(repository), number: 8, checks: null, review: null, isStopped: false, at };
  return { pull: { ...common, state: 'open', ...changes } } as const;
};

const recorded = {
  state: { ...initialState, phase: { name: 'cancelled', reason: reasonFor('order-recorded'), duplicateOf: null } },
};
const parent = (state: 'running' | 'stopped' = 'running') =>
  task(
    7,
    {
      ...(recorded as Partial<TaskView>),
      parts: { repository: watchKeyOf(repository), parent: 7, state, parts: [], at },
    },
    {
      order: 'approve',
      answers: [{ question: '', answer: 'Yes.', plan: 'Two parts' }],
    },
  );
const part = (issue: number, number: number) => task(issue, {}, { part: { parent: 7, number } });
const onPull = (adopted: boolean) => {
  const source = { type: 'pull', number: 8, url: '', branch: 'fix', why: 'checks', adopted };
  const key = pullKey(repository, 8, { kind: 'checks', id: 'a' });
  return task(8, {}, { key, source } as Partial<TaskView['task']['body']>);
};

function countSlots(tasks: readonly TaskView[], now: number = at): number {
  const rounds = (key: string) =>
    tasks.filter((one) => one.task.body.key === key).map((one) => roundOf(one.task, one.state));
  const find = (id: string) => tasks.find((one) => one.task.id === id) ?? null;
  return listTakenSlots({ tasks: () => tasks, task: find, rounds }, repository, now).size;
}

test.each<[string, readonly TaskView[], number]>([
  ['unfinished tasks', [task(7), task(9)], 2],
  ['a task in another repository', [task(7, {}, { repository: { ...repository, name: 'api' } })], 0],
  ['a failure', [task(7, failed)], 0],
  ['a question', [task(7, asked)], 1],
  ['a dismissed question', [task(7, { ...asked, resolution: { state: 'dismissed', at, by: null } })], 0],
  ['an answered question whose work has failed', [task(7, asked), task(7, failed, { round: 2 })], 0],
  ['a pull request that nobody has polled yet', [task(7, published)], 1],
  ['a pull request with a follow-up', [task(7, published), onPull(false)], 1],
  ['a stopped pull request', [task(7, { ...published, ...status({ isStopped: true }) })], 0],
  ['a closed pull request', [task(7, { ...published, ...status({ state: 'closed' }) })], 0],
  ["a repair of somebody else's pull request", [onPull(true)], 0],
  ['an issue with two parts at work', [parent(), part(10, 1), part(11, 2)], 1],
  ['an issue between two parts', [parent()], 1],
  ['an issue whose parts are stopped', [parent('stopped')], 0],
])('the slots of %s', (_, tasks, count) => {
  expect(countSlots(tasks)).toBe(count);
});

test('a pull request that the mesh no longer follows takes no slot', () => {
  expect(countSlots([task(7, published)], at + 15 * dayMs)).toBe(0);
});
