import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { assign, cancel, endAttempt, initialState } from '../../src/protocol/state.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import type { WatchKey } from '../../src/protocol/watch.ts';
import { alpha, endedAs, FakeService, makeView } from '../peer/control/fake-service.ts';
import { World } from './world.ts';

const assigned = assign(initialState, alpha, wallMs(1));
const failed = endAttempt(assigned, { type: 'failed', reason: 'no way', final: true }, wallMs(2));
const first = makeView('Fix the greeting', { state: failed });
const second = makeView('Fix the greeting', { state: assigned }, { round: 2 });
const [old, next] = [first.task.id.slice(0, 8), second.task.id.slice(0, 8)];

let world: World;
let service: FakeService;

beforeEach(async () => {
  world = new World();
  service = new FakeService(first, second);
  await world.serve(service);
});
afterEach(() => world[Symbol.asyncDispose]());

describe('a task that was retried', () => {
  it('names its retry, which names the earlier task', async () => {
    expect(await world.run(['task', old])).toBe(0);
    expect(world.stdout.pop()).toMatch(new RegExp(`^retried    as ${next}$`, 'm'));
    expect(await world.run(['task', next])).toBe(0);
    expect(world.stdout.pop()).toMatch(new RegExp(`^retry of   ${old}$`, 'm'));
  });

  it('cannot be dismissed, because only its retry may need somebody', async () => {
    expect(await world.run(['dismiss', old])).toBe(2);
    expect(world.stderr.pop()).toContain(`it was retried as ${next}: \`peer dismiss ${next}\``);
    expect(service.commands).toEqual([]);
  });

  it('names its retry in JSON, too', async () => {
    await world.run(['task', old, '--json']);
    expect(JSON.parse(world.stdout.pop() ?? '')).toMatchObject({ retryOf: null, retriedAs: second.task.id });
    await world.run(['tasks', '--json']);
    expect(JSON.parse(world.stdout.pop() ?? '')).toMatchObject([
      { retriedAs: second.task.id },
      { retryOf: first.task.id, retriedAs: null },
    ]);
  });

  it.each([
    ['status', `\n\nWorking 1\n${next} .*greeting .*$`],
    ['tasks', `${old} +failed .*Fix the greeting  retried as ${next}\n${next} .*greeting$`],
  ])('is listed as its next round by `peer %s`', async (command, lines) => {
    await world.run([command]);
    expect(world.stdout.pop()).toMatch(new RegExp(lines));
  });
});

it('`peer retry --allow-workflows` repeats the task, and allows changes to workflows', async () => {
  await world.run(['retry', old, '--allow-workflows']);
  expect(service.commands).toEqual([{ type: 'retry', task: first.task.id, allowWorkflows: true }]);
});

it('`peer retry` passes on a new budget and time limit', async () => {
  await world.run(['retry', old, '--budget-usd', '10', '--timeout', '2h']);
  expect(service.commands).toMatchObject([{ type: 'retry', task: first.task.id, budgetUsd: 10, timeoutMs: 7_200_000 }]);
});

it('`peer task` shows how the mesh stores a task only with --verbose', async () => {
  await world.run(['task', old]);
  expect(world.stdout.pop()).not.toContain('stored by');
  await world.run(['task', old, '--verbose']);
  expect(world.stdout.pop()).toContain('stored by');
});

it('`peer retry` says if the earlier work was merged', async () => {
  const facts = { repository: 'acme/widgets' as WatchKey, number: 12, state: 'merged', at: wallMs(1) } as const;
  service.change({
    ...first,
    pull: { ...facts, checks: null, review: null, isStopped: false },
    resolution: { state: 'merged', at: wallMs(1), by: null },
  });
  service.reply = () => ({ type: 'submitted', task: second.task.id });
  expect(await world.run(['retry', old])).toBe(0);
  expect(world.stderr).toContain('note: pull request #12 was merged before, so this is new work');
});

it('words for a task that was retried reach the agent that works on it now', async () => {
  service.reply = () => ({ type: 'noted' });
  expect(await world.run(['retry', old, 'Look again.'])).toBe(0);
  expect(service.commands).toMatchObject([{ type: 'note', task: second.task.id, note: { text: 'Look again.' } }]);
  expect(await world.run(['retry', old, 'Look again.', '--allow-workflows'])).toBe(2);
  expect(world.stderr.at(-1)).toContain('the task has not ended: there is nothing to retry');
});

it('`peer retry` says that an open pull request gets company', async () => {
  const pullRequest = { number: 12, url: 'https://github.com/acme/widgets/pull/12', state: 'open' } as const;
  service.change({ ...first, state: endedAs({ type: 'done', result: { branch: 'b', commit: null, pullRequest } }) });
  service.reply = () => ({ type: 'submitted', task: second.task.id });
  expect(await world.run(['retry', old])).toBe(0);
  expect(world.stderr).toContain('note: pull request #12 stays as it is, and this work opens another one');
});

describe('a question that was answered', () => {
  const question = 'Which greeting?';
  const asking = { type: 'failed', reason: `the agent asks: ${question}`, final: true, question } as const;

  beforeEach(() => service.change({ ...first, state: endAttempt(assigned, asking, wallMs(2)) }));

  it('`peer answer` says that the work goes on', async () => {
    service.reply = () => ({ type: 'submitted', task: second.task.id });
    expect(await world.run(['answer', old, 'Yes.'])).toBe(0);
    expect(world.stderr[0]).toMatch(/^answered, the work goes on: Fix the greeting/);
  });

  it.each([
    ['the task that asked', old, assigned, `(working): \`peer answer ${next} TEXT\` tells its agent more`],
    ['the task that asked', old, cancel(assigned, 'enough', null, wallMs(3)), `(cancelled): see \`peer task ${next}\``],
    ['the next one', next, cancel(assigned, 'enough', null, wallMs(3)), `(cancelled): see \`peer task ${next}\``],
  ])('a second answer to %s is told what became of the first', async (_, id, state, now) => {
    service.change({ ...second, state });
    service.reply = ({ type }) => (type === 'note' ? { type: 'ended' } : { type: 'refused', reason: 'no question' });
    expect(await world.run(['answer', id, 'No.'])).toBe(1);
    expect(world.stderr.map((line) => line.replace(/\d+ \S+ ago/, '5 min ago'))).toEqual([
      `peer: ${old} (Fix the greeting) was answered 5 min ago and goes on as ${next} ${now}`,
    ]);
  });

  it('an answer to the next question that is refused is told why', async () => {
    service.change({ ...second, state: endAttempt(assigned, asking, wallMs(3)) });
    service.reply = () => ({ type: 'refused', reason: 'too many tasks are open' });
    expect(await world.run(['answer', next, 'No.'])).toBe(1);
    expect(world.stderr).toEqual(['peer: too many tasks are open']);
  });

  it.each(['answer', 'retry'])('`peer %s 7 -` takes the words from standard input', async (command) => {
    world.input = 'Use the\nnew client.\n';
    await world.run([command, old, '-']);
    expect(JSON.stringify(service.commands)).toContain(JSON.stringify('Use the\nnew client.'));
  });

  it.each([
    ['status', `\n\nWorking 1\n${next} .*$`],
    ['tasks', `${old} +answered .*Fix the greeting  goes on as ${next}\n`],
    ['task', `^${old}\\S+  answered: Which greeting\\?\n[\\s\\S]*\ngoes on +as ${next}\n[\\s\\S]*\n1 +alpha +asked `],
  ])('is no failure in `peer %s`', async (command, lines) => {
    await world.run(command === 'task' ? [command, old] : [command]);
    const text = world.stdout.pop();
    expect(text).toMatch(new RegExp(lines));
    expect(text).not.toContain('failed');
  });
});

it('`peer answer` says only why it is refused', async () => {
  service.reply = () => ({ type: 'refused', reason: 'the task has no open question: there is nothing to answer' });
  expect(await world.run(['answer', old, 'Yes.'])).toBe(1);
  expect(world.stderr).toEqual(['peer: the task has no open question: there is nothing to answer']);
});

describe('`peer cancel` of a task that has ended', () => {
  beforeEach(() => {
    service.reply = () => ({ type: 'ended' });
  });

  it('names the retry that is running', async () => {
    expect(await world.run(['cancel', old])).toBe(1);
    expect(world.stderr).toEqual([
      `peer: ${old} (Fix the greeting) has ended already: it was retried as ${next}; \`peer cancel ${next}\` cancels that`,
    ]);
  });

  it('says what to do about a failure without a retry', async () => {
    service.views.delete(second.task.id);
    expect(await world.run(['cancel', old])).toBe(1);
    expect(world.stderr).toEqual([
      `peer: ${old} (Fix the greeting) has ended already: \`peer dismiss ${old}\` takes it off the list of what needs you, and \`peer retry ${old}\` tries it again`,
    ]);
  });

  it('names the task itself if no retry is running', async () => {
    service.change({ ...second, state: cancel(initialState, 'enough', null, wallMs(3)) });
    expect(await world.run(['cancel', old])).toBe(1);
    expect(world.stderr).toEqual([`peer: ${old} (Fix the greeting) has ended already: see \`peer task ${old}\``]);
  });
});
