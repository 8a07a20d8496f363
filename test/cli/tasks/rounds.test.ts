import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { assign, cancel, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { type CommitId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { pullKey } from '../../../src/protocol/values/task-key.ts';
import type { WatchKey } from '../../../src/protocol/watching/watch.ts';
import { recheckHint } from '../../../src/view/task/follow-ups.ts';
import { alpha, endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { CliWorld } from '../world.ts';

const assigned = assign(initialState, alpha, wallMs(1));
const failed = endAttempt(assigned, { type: 'failed', reason: 'no way', final: true }, wallMs(2));
const first = makeView('Fix the greeting', { state: failed });
const second = makeView('Fix the greeting', { state: assigned }, { round: 2 });
const [old, next] = [first.task.id.slice(0, 8), second.task.id.slice(0, 8)];

const pull = { number: 12, url: 'https://github.com/acme/widgets/pull/12' };
const published = (verified = true) =>
  endedAs({ type: 'done', result: { branch: 'b', commit: null, pullRequest: { ...pull, state: 'open' }, verified } });

let world: CliWorld;
let service: FakeService;

beforeEach(async () => {
  world = new CliWorld();
  service = new FakeService(first, second);
  await world.serve(service);
});
afterEach(() => world[Symbol.asyncDispose]());

describe('a dismissed follow-up', () => {
  it("gives way to its issue's result in `peer task` and `peer retry`, and does not claim the label that started it", async () => {
    const trigger = { event: 'label', by: 'anna', at: wallMs(1), id: 1 } as const;
    const source = { type: 'issue' as const, number: 7, url: 'u', author: 'anna', labels: [], trigger };
    const key = 'github:acme/widgets#7' as TaskKey;
    const result = makeView('Issue 7', { state: published() }, { key, source });
    const resolution = { state: 'dismissed', at: wallMs(3), by: 'desk' } as const;
    const more = { key, round: 2, source: { ...source, continues: { branch: 'b', pull } } };
    const request = makeView('Issue 7', { state: failed, resolution }, more);
    for (const view of [result, request]) service.change(view);
    await world.run(['task', 'acme/widgets#7', '--verbose']);
    expect(world.stdout.join()).toMatch(new RegExp(`^${result.task.id.slice(0, 16)}.*\\nstarted `, 's'));
    world.stdout.length = 0;
    await world.run(['task', request.task.id.slice(0, 8)]);
    expect(world.stdout.join()).toMatch(/^\w+ {2}dismissed(?!.*\nstarted )/s);
    expect(await world.run(['retry', 'acme/widgets#7'])).not.toBe(0);
    expect(world.stderr.join()).toContain(`to continue that work, run \`peer retry ${request.task.id.slice(0, 8)}\``);
    expect(service.commands).toEqual([]);
  });
});

describe('a task that was retried', () => {
  it('names its retry, which names the earlier task', async () => {
    expect(await world.run(['task', old])).toBe(0);
    expect(world.stdout.pop()).toMatch(new RegExp(`^retried    as ${next}$`, 'm'));
    expect(await world.run(['task', next])).toBe(0);
    expect(world.stdout.pop()).toMatch(new RegExp(`^follows    ${old}$`, 'm'));
  });

  it('cannot be dismissed, because only its retry may need somebody', async () => {
    expect(await world.run(['dismiss', old])).toBe(2);
    expect(world.stderr.pop()).toContain(`it goes on as ${next}: \`peer dismiss ${next}\``);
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
  expect(service.commands).toMatchObject([{ type: 'retry', task: first.task.id, draft: { allowWorkflows: true } }]);
});

it('`peer retry` passes on a new budget and time limit', async () => {
  await world.run(['retry', old, '--budget-usd', '10', '--timeout', '2h']);
  expect(service.commands).toMatchObject([
    { type: 'retry', task: first.task.id, draft: { limits: { budgetUsd: 10, wallMs: 7_200_000 } } },
  ]);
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
    state: published(),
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

describe('`peer retry` with the ID of an earlier failure', () => {
  it.each([[[]], [['Look again.']]])('continues the last round, which has all answers so far: %j', async (words) => {
    service.change({ ...second, state: failed });
    await world.run(['retry', old, ...words]);
    expect(service.commands).toMatchObject([{ type: 'retry', task: second.task.id }]);
  });

  it('continues the draft that a later round has published', async () => {
    service.change({ ...second, state: published(false) });
    await world.run(['retry', old]);
    expect(service.commands).toMatchObject([{ type: 'submit', draft: { source: { continues: { pull } } } }]);
  });

  it('warns before it repeats the work that a later round has finished', async () => {
    service.change({ ...second, state: published() });
    service.reply = () => ({ type: 'submitted', task: second.task.id });
    await world.run(['retry', old]);
    expect(world.stderr.join()).toContain('pull request #12 stays as it is');
  });

  it('asks in a terminal before it repeats that work', async () => {
    service.change({ ...second, state: published() });
    Object.assign(world, { answer: 'n', isTerminal: true });
    await world.run(['retry', old]);
    Object.assign(world, { answer: null, isTerminal: false });
    expect(service.commands).toEqual([]);
  });
});

it('`peer retry` says beforehand that it opens another pull request', async () => {
  service.views.delete(second.task.id);
  service.change({ ...first, state: published() });
  await world.run(['retry', old]);
  expect(world.stderr).toEqual([
    `note: pull request #12 stays as it is, and this work opens another one, without its follow-ups: \`peer answer ${old} TEXT\` continues it instead. ${recheckHint}`,
    'peer: no peer answered',
  ]);
});

it('`peer retry` announces no other pull request while another PC has an objection', async () => {
  const commit = 'a'.repeat(40) as CommitId;
  const result = { branch: 'b', commit, pullRequest: { ...pull, state: 'open' }, verified: true } as const;
  const rejected = endAttempt(assigned, { type: 'done', result: { ...result, verified: false } }, wallMs(3_000));
  const source = { type: 'pull' as const, ...pull, branch: 'b', why: 'checks' as const, threads: [] };
  const name = { owner: 'acme', name: 'widgets' };
  const repository = { type: 'github', ...name } as const;
  const opening = makeView('Fix it', { state: endedAs({ type: 'done', result }) }, { repository });
  const key = pullKey(name, pull.number, { kind: 'checks', id: commit });
  for (const view of [opening, makeView('Repair', { state: rejected }, { key, source, repository }, 2_500)])
    service.change(view);
  service.reply = () => ({ type: 'submitted', task: second.task.id });
  expect(await world.run(['retry', opening.task.id])).toBe(0);
  expect(service.commands).toMatchObject([{ type: 'submit', draft: { source: { continues: { pull } } } }]);
  expect(world.stderr.join()).not.toContain('opens another one');
});

it.each([
  ['does nothing after a no', published(), 'n', 0],
  ['repeats the work after a yes', published(), 'y', 1],
  ['continues a draft without asking', published(false), 'n', 1],
])('in a terminal, `peer retry` of an open pull request %s', async (_, state, answer, commandCount) => {
  service.views.delete(second.task.id);
  service.change({ ...first, state });
  Object.assign(world, { answer, isTerminal: true });
  await world.run(['retry', old]);
  Object.assign(world, { answer: null, isTerminal: false });
  expect(service.commands).toHaveLength(commandCount);
});

describe('the work goes on', () => {
  const continues = { branch: 'b', pull };
  beforeEach(() => void service.views.delete(second.task.id));

  it('on the same pull request after `peer answer`', async () => {
    service.change({ ...first, state: published() });
    await world.run(['answer', '12', 'One more thing.']);
    const answers = [{ question: '', answer: 'One more thing.' }];
    expect(service.commands).toMatchObject([
      { type: 'submit', again: true, draft: { key: first.task.body.key, source: { continues }, answers } },
    ]);
  });

  it('on the same pull request after `peer retry` of a draft', async () => {
    service.change({ ...first, state: published(false) });
    await world.run(['retry', old, '--model', 'opus']);
    expect(service.commands).toMatchObject([{ type: 'submit', draft: { model: 'opus', source: { continues } } }]);
    expect(world.stderr.join()).not.toContain('another');
  });

  it('not with a misspelt model', async () => {
    await world.run(['retry', old, '--model', 'sonet']);
    expect([service.commands, world.stderr.join()]).toEqual([[], expect.stringContaining('did you mean sonnet?')]);
  });

  it('from the saved work after `peer answer` to a failure', async () => {
    await world.run(['answer', old, 'Look in index.html.']);
    expect(service.commands).toMatchObject([
      { type: 'retry', task: first.task.id, draft: { answers: [{ answer: 'Look in index.html.' }] } },
    ]);
  });

  it('with the agent that works on the pull request now, whichever task is named', async () => {
    const followUp = makeView(
      'Answer a review',
      { state: assigned },
      {
        key: 'github:acme/widgets!12:review:1' as TaskKey,
        source: { type: 'pull', ...pull, branch: 'b', why: 'reviews', threads: [] },
      },
      5_000,
    );
    service.change({ ...first, state: published() });
    service.change(followUp);
    service.reply = () => ({ type: 'noted' });
    expect(await world.run(['answer', old, 'Also the docs.'])).toBe(0);
    expect(service.commands).toMatchObject([{ type: 'note', task: followUp.task.id }]);
  });

  it('nowhere once it is merged', async () => {
    service.change({ ...first, state: published(), resolution: { state: 'merged', at: wallMs(1), by: null } });
    expect(await world.run(['answer', old, 'More.'])).toBe(1);
    expect(world.stderr.join()).toContain('merged or closed');
    expect(service.commands).toEqual([]);
  });
});

describe('a question that was answered', () => {
  const question = 'Which greeting?';
  const asking = { type: 'failed', reason: `the agent asks: ${question}`, final: true, question } as const;

  beforeEach(() => service.change({ ...first, state: endAttempt(assigned, asking, wallMs(2)) }));

  it('`peer answer` prints the new id, and says nothing about rounds', async () => {
    service.views.delete(second.task.id);
    service.reply = () => {
      service.change(second);
      return { type: 'submitted', task: second.task.id };
    };
    expect(await world.run(['answer', old, 'Yes.'])).toBe(0);
    expect(service.commands).toMatchObject([
      { type: 'retry', isAnswer: true, draft: { answers: [{ answer: 'Yes.' }] } },
    ]);
    expect(world.stdout).toEqual([next]);
    expect(world.stderr[0]).toMatch(/^answered: Fix the greeting/);
    expect(world.stderr.join('\n')).not.toMatch(/round|note:/);
  });

  it('a second answer reaches the agent that works with the first', async () => {
    service.reply = () => ({ type: 'noted' });
    expect(await world.run(['answer', old, 'No.'])).toBe(0);
    expect(service.commands).toMatchObject([{ type: 'note', task: second.task.id, note: { text: 'No.' } }]);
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
    ['tasks', `${old} +answered .*Fix the greeting  continued as ${next}\n`],
    ['task', `^${old}\\S+  answered: Which greeting\\?\n[\\s\\S]*\ncontinued +as ${next}\n[\\s\\S]*\n1 +alpha +asked`],
  ])('is no failure in `peer %s`', async (command, lines) => {
    await world.run(command === 'task' ? [command, old] : [command]);
    const text = world.stdout.pop();
    expect(text).toMatch(new RegExp(lines));
    expect(text).not.toContain('failed');
  });
});

describe('`peer cancel` of a task that has ended', () => {
  beforeEach(() => {
    service.reply = () => ({ type: 'ended' });
  });

  it('names the retry that is running', async () => {
    expect(await world.run(['cancel', old])).toBe(1);
    expect(world.stderr).toEqual([
      `peer: ${old} (Fix the greeting) has already ended. The work continues as task ${next}. To cancel that task, run \`peer cancel ${next}\`.`,
    ]);
  });

  it('says what to do about a failure without a retry', async () => {
    service.views.delete(second.task.id);
    expect(await world.run(['cancel', old])).toBe(1);
    expect(world.stderr).toEqual([
      `peer: ${old} (Fix the greeting) has already ended. To remove it from "Needs you", run \`peer dismiss ${old}\`. To try again, run \`peer retry ${old}\`.`,
    ]);
  });

  it('names the task itself if no retry is running', async () => {
    service.change({ ...second, state: cancel(initialState, 'enough', null, wallMs(3)) });
    expect(await world.run(['cancel', old])).toBe(1);
    expect(world.stderr).toEqual([
      `peer: ${old} (Fix the greeting) has already ended. For details, run \`peer task ${old}\`.`,
    ]);
  });
});
