import { expect, test } from 'vitest';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { createVerdict } from '../../../src/project/judge/verdict.ts';
import type { DeclineGroup } from '../../../src/protocol/causes.ts';
import { initialState, type TaskState } from '../../../src/protocol/state.ts';
import { type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { formatNotice, formatPastNotice, formatProgress } from '../../../src/watch/report/progress-text.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { finishedWith } from '../../view/results.ts';
import { commit, failed, followUp, pushed, step } from '../../view/steps.ts';

const worker = 'w' as PeerId;
const startedAt = wallMs(Date.parse('2026-01-02T03:04:05Z'));
const attempt = { worker, startedAt, endedAt: null, outcome: null, costUsd: null, checkpoints: [] };
const attempts = [1, 2].map((number) => ({ ...attempt, number }));
const result = (verified: boolean | null = null) => ({
  branch: 'peer/issue-7',
  commit: null,
  pullRequest: { number: 12, url: 'u', state: 'open' as const },
  verified,
});
const busy: DeclineGroup = { why: { code: 'busy', running: 1, capacity: 1 }, until: null, count: 2, names: ['a', 'b'] };
const lacks: DeclineGroup = { ...busy, why: { code: 'requires', missing: ['rust'] } };
const noToken: DeclineGroup = { ...busy, why: { code: 'no-token' } };

const workOf = (...tasks: TaskJson[]) => piecesOfWork(tasks)[0] ?? expect.unreachable();

const taskIn = (phase: TaskState['phase'], stalled: TaskView['stalled'] = null) =>
  taskJson(makeView('x', { state: { ...initialState, phase, attempts, attemptsStarted: 2, spentUsd: 0.42 }, stalled }));

test.each<[phase: TaskState['phase'], stalled: TaskView['stalled'], publicText: string, privateText?: string]>([
  [{ name: 'open' }, null, 'is looking for a PC.'],
  [{ name: 'open' }, { type: 'declined', declined: [busy, lacks] }, 'is waiting for a free PC that offers rust.'],
  [{ name: 'open' }, { type: 'declined', declined: [lacks] }, 'is waiting for a PC that offers rust.'],
  [{ name: 'open' }, { type: 'declined', declined: [busy] }, 'is waiting for a free PC.'],
  [
    { name: 'open' },
    { type: 'declined', declined: [busy, noToken] },
    'is waiting, because no PC can take the task right now. For details, run `peer task ID`.',
  ],
  [
    { name: 'open' },
    { type: 'unreachable', unreachable: 2, electors: 3 },
    'is waiting for more PCs to come online. For details, run `peer task ID`.',
  ],
  [
    { name: 'open' },
    { type: 'unreachable', unreachable: 2, electors: 3, takeover: 'free-slot' },
    'is waiting for a free PC.',
  ],
  [
    { name: 'assigned', attempt: 2, worker },
    null,
    'has been working since 2026-01-02 03:04 UTC.',
    'has been working on desk since 2026-01-02 03:04 UTC.',
  ],
  [{ name: 'publishing', attempt: 2, worker }, null, 'is publishing the result.', 'is publishing the result on desk.'],
  [{ name: 'done', result: result() }, null, 'has a result: #12'],
  [{ name: 'done', result: result(false) }, null, 'has a result, but the checks fail: #12'],
  [{ name: 'failed', reason: 'no' }, null, 'failed: see below.'],
  [{ name: 'cancelled', reason: 'x', duplicateOf: null }, null, 'stopped: the task was cancelled.'],
])('the comment for the phase %j, stalled by %j', (phase, stalled, publicText, privateText = publicText) => {
  const task = taskIn(phase, stalled);
  const id = task.id.slice(0, 8);
  const whole = (text: string) =>
    `**issue-mesh** ${text.replace('ID', id)}\n\n<sub>task \`${id}\`, 2 attempts, $0.42</sub>`;
  expect(formatProgress(workOf(task), null)).toBe(whole(publicText));
  expect(formatProgress(workOf(task), () => 'desk')).toBe(whole(privateText));
});

test('the notice of a failure has its reason, as text', () => {
  const task = taskIn({ name: 'failed', reason: 'it said: @ann, see <img src=x> https://evil.test' }, null);
  expect(formatNotice(task)).toBe(
    `**issue-mesh** failed: it said: @\u200Bann, see \\[image\\] <https://evil.test>\n\nTo try again from any saved work, comment \`/peer retry\` or run \`peer retry ${task.id.slice(0, 8)}\`. To start from scratch, comment \`/peer stop\`, and then \`/peer\`.`,
  );
});

test('the last message of the agent is quoted as text, unless the description has it', () => {
  const format = (details: { description?: string }) => {
    const { state, result } = pushed(1, true);
    const task = step('Fix it', 1, {
      state,
      result: { ...result, details },
      summary: 'Ask @ann about\nthe old invoices.',
    });
    return formatProgress(workOf(task), null);
  };
  expect(format({ description: 'Fixes the sum.' })).toContain('> Ask @\u200Bann about\n> the old invoices.');
  expect(format({})).not.toContain('invoices');
  expect(format({ description: 'Fixes the sum. Ask @ann about\nthe old invoices.' })).not.toContain('invoices');
});

test('a change of only workflows waits for a permission, and names the command', () => {
  const failure = taskIn({ name: 'failed', reason: 'x' }, null);
  const attempt = {
    ...(finishedWith(createVerdict('passed')).attempts[0] ?? expect.unreachable()),
    onlyWorkflows: true,
  } as const;
  const task = { ...failure, attempts: [attempt] };
  const texts = [
    formatProgress(workOf(task), null),
    formatNotice(task),
    describeTask(task, () => 'pc', null, [task], false),
  ];
  for (const text of texts) expect(text).toMatch(/^(?!.*failed).*permission/s);
  for (const text of texts.slice(1)) expect(text).toContain(`\`peer retry ${task.id.slice(0, 8)} --allow-workflows\``);
});

const conflict = `conflict:${commit(1)}`;

test.each<[string, TaskJson[], string]>([
  [
    'a stop',
    [step('a', 1, pushed(1, true, { stopped: true }))],
    'has a result: #2\n\nThe work on #2 was stopped. To cont',
  ],
  [
    'a follow-up that fails its checks',
    [step('a', 1, pushed(1, true)), followUp(conflict, 2, pushed(2, false))],
    'has a result, but the checks fail: #2\n\n<sub>',
  ],
  [
    'a fixed draft',
    [step('a', 1, pushed(1, false)), followUp(conflict, 2, pushed(2, true))],
    'has a result: #2\n\n<sub>',
  ],
  [
    'a person’s push',
    [step('a', 1, pushed(1, false, { head: commit(3) }))],
    'has a result: #2\n\nThe latest commit has not been tested by issue-mesh.',
  ],
  ['a failure of CI', [step('a', 1, pushed(1, true, { checks: 'failed' }))], 'has a result, but CI fails: #2'],
  [
    'a request',
    [step('a', 1, pushed(1, true, { requestWaiting: true }))],
    'has pushed changes: #2\n\nA requested change is waiting',
  ],
  [
    'a merge after a failed follow-up',
    [step('a', 1, pushed(1, true, { state: 'merged' })), followUp(conflict, 2, failed)],
    'is done: #2 is merged.\n\n<sub>',
  ],
  ['closing', [step('a', 1, pushed(1, true, { state: 'closed' }))], 'stopped: #2 was closed without a merge.'],
])('the comment is true after %s', (_, tasks, text) => {
  expect(formatProgress(workOf(...tasks), null)).toContain(`**issue-mesh** ${text}`);
});

test('the peer says beside a question that the agent has changed no file', () => {
  const asking = taskIn({ name: 'failed', reason: 'it asks', question: 'I have fixed it. Anything else?' });
  const attempts = [{ ...asking.attempts[0], unchanged: true }] as typeof asking.attempts;
  expect(formatNotice({ ...asking, attempts })).toContain('Anything else?\n\nThe agent changed no file.');
  expect(formatNotice(asking)).not.toContain('no file');
});

test('a question first tells the person who is asked that an ordinary comment answers it', () => {
  const asking = taskIn({ name: 'failed', reason: 'it asks', question: 'Which one?' });
  expect(formatNotice({ ...asking, trigger: { event: 'label', by: 'ann', at: asking.createdAt } })).toContain(
    'If this comment mentions you, answer in an ordinary comment. Anyone else must start the answer with `/peer`.\n\n@ann',
  );
  expect(formatNotice(asking)).toContain('To answer, write a comment that starts with `/peer`.');
});

test('a question comes with all that leads to it, also after its answer', () => {
  const asking = taskIn({ name: 'failed', reason: 'it asks', question: 'Which one?' });
  const task = { ...asking, summary: '1. Round.\n2. Count cents.\n\nWhich one?' };
  for (const text of [formatNotice(task), formatPastNotice(task, null)])
    expect(text).toContain('> 1. Round.\n> 2. Count cents.\n> \n> Which one?');
});

test.each([
  [300, true],
  [2, false],
])('a failure after %i equal commands shows them, on the issue and in `peer task`', (count, advisesHint) => {
  const failure = taskIn({ name: 'failed', reason: 'the agent was not done after 300 turns' });
  const lastActions = [{ text: 'Bash npm test @anna', count }];
  const bids = [{ peer: worker, score: 1, parts: {}, declined: null, decline: null }];
  const task = { ...failure, worker, bids, attempts: failure.attempts.map((one) => ({ ...one, lastActions })) };
  for (const text of [formatNotice(task), describeTask(task, () => 'desktop')]) {
    expect(text).toContain(`\`Bash npm test @anna\` (${count} times)`);
    expect(text.includes('without a hint')).toBe(advisesHint);
    expect(text).not.toMatch(/^why /m);
  }
});
