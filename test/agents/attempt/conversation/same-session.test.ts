// @module-tag slow

import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { AnthropicExecutor } from '../../../../src/agents/executors/anthropic/executor.ts';
import { ClaudeCodeExecutor } from '../../../../src/agents/executors/claude-code/executor.ts';
import { readClaudeCodeSettings } from '../../../../src/agents/executors/claude-code/settings.ts';
import type { Executor } from '../../../../src/agents/executors/executor.ts';
import type { SavedWork } from '../../../../src/protocol/checkpoint.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { resultBranchOf } from '../../../../src/protocol/task/branch-names.ts';
import type { BlobId } from '../../../../src/protocol/values/ids.ts';
import { textOf } from '../../../support/messages-api/call.ts';
import { conversation, says, turn, uses } from '../../../support/messages-api/script.ts';
import { MessagesApi } from '../../../support/messages-api/server.ts';
import { callsOf, standIn } from '../../executors/claude-code/support.ts';
import { type Attempt, usePc, validMs } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();
const apiKey = 'sk-ant-quite-secret';

/** The review of a pull request whose branch belongs to `first`. */
const reviewOf = (first: Task, savedSession: SavedWork | null): Task =>
  pc.task({
    prompt: 'Comment 101: why b?',
    source: {
      type: 'pull',
      number: 12,
      url: 'https://forge.example/12',
      branch: resultBranchOf(first),
      why: 'reviews',
      threads: [101],
    },
    ...(savedSession && { savedSession }),
  });

/** An agent's first work, and its answer to a reviewer. */
const writesThenAnswers = conversation([
  turn([says('I choose b.'), uses('write', { file_path: 'b.txt', content: 'b\n' })]),
  turn([says('The file is there.')]),
  turn([says('REPLY 101\nBecause a was taken.')]),
]);
const answers = conversation([turn([says('REPLY 101\nI cannot know.')])]);

const anthropic = (api: MessagesApi): Executor =>
  new AnthropicExecutor({ apiKey, baseUrl: api.url, backoffMs: [100], selfHostedModel: null, headers: {} });

async function publishedBy(executor: Executor) {
  pc.opensPullRequests();
  const first = pc.start(executor);
  await first.published();
  return { task: first.job.task, saved: savedWork(first.job.task, first.reports.lastCheckpoint) };
}

async function answered({ agents, reports, job }: Attempt): Promise<void> {
  await reports.wait('ready');
  agents.publish(job.run, 'open', validMs);
  await reports.wait('done');
}

describe('a follow-up on a pull request', () => {
  test('continues the session of the work before it, and learns what has changed since', async () => {
    await using api = await new MessagesApi(writesThenAnswers, [apiKey]).start();
    const { task, saved } = await publishedBy(anthropic(api));
    pc.personPushes({ 'theirs.txt': 'by a person\n' }, resultBranchOf(task));
    await answered(pc.start(anthropic(api), jobFor(reviewOf(task, saved))));
    const said = api.calls.at(-1)?.messages.map(({ content }) => textOf(content)) ?? [];
    expect(said[0]).toContain('Please add b.txt.');
    expect(said).toContain('I choose b.');
    expect(said.at(-1)).toMatch(/^There is more to do/);
    expect(said.at(-1)).toContain('`theirs.txt`');
    expect(said.at(-1)).toContain('Comment 101: why b?');
    expect(pc.forge.replies[0]?.body).toContain('Because a was taken.');
    expect(api.objections).toEqual([]);
  });

  test('starts a new session if the checkpoint is gone', async () => {
    await using api = await new MessagesApi(writesThenAnswers, [apiKey]).start();
    const { task, saved } = await publishedBy(anthropic(api));
    if (saved === null) throw new Error('the work was not saved');
    const gone = { ...saved, checkpoint: { ...saved.checkpoint, blob: 'f'.repeat(64) as BlobId } };
    api.script = answers;
    const next = pc.start(anthropic(api), jobFor(reviewOf(task, gone)));
    await answered(next);
    const [prompt, ...others] = api.calls.at(-1)?.messages ?? [];
    expect(others).toEqual([]);
    const text = textOf(prompt?.content ?? '');
    expect(text).toMatch(/^# Task: pull request #12/);
    expect(text).toContain('Comment 101: why b?');
    expect(await next.log()).toContain('starting a new session: nobody has ffff');
    expect(next.reports.of('details').at(-1)?.details.lostSession).toBe(true);
  });

  test('continues a session of Claude Code in which the agent only answered', async () => {
    const cli = join(pc.folder, 'cli');
    const env = { PATH: process.env.PATH, HOME: pc.folder, CLAUDE_CODE_PATH: standIn(cli), ANTHROPIC_API_KEY: apiKey };
    const claude = new ClaudeCodeExecutor(readClaudeCodeSettings({ ...env, ANTHROPIC_BASE_URL: 'http://127.0.0.1:9' }));
    pc.opensPullRequests();
    const task = pc.task();
    pc.personPushes({ 'work.txt': 'first\n' }, resultBranchOf(task));
    const first = pc.start(claude, jobFor(reviewOf(task, null)));
    await answered(first);
    const saved = savedWork(first.job.task, first.reports.lastCheckpoint);
    await answered(pc.start(claude, jobFor(reviewOf(task, saved))));
    const [before, after] = callsOf(cli).filter(({ prompt }) => prompt !== '');
    const id = before?.args[before.args.indexOf('--session-id') + 1];
    expect(after?.args).toEqual(expect.arrayContaining(['--resume', id]));
    expect(after?.prompt).toMatch(/^There is more to do(?!.*Changed since)/);
  });
});
