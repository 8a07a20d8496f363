import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { AgentRuns, type AgentRunsDeps } from '../../../src/agents/context/agent-runs.ts';
import type { Executor, ExecutorEvent } from '../../../src/agents/executors/executor.ts';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { noSandbox } from '../../../src/sandbox/sandbox.ts';
import { loginIn, placesIn } from '../../sandbox/support.ts';
import { useFolder } from '../support.ts';

const folder = useFolder();

test('a token that the CLI has just renewed is redacted from the next line of its output', async () => {
  const tokens = ['made-up-first-0123456789', 'made-up-renewed-9876543210'];
  const save = (accessToken?: string) =>
    writeFileSync(join(folder.path, 'login.json'), JSON.stringify({ accessToken }));
  const run: Executor['run'] = async ({ confine, cwd }, onEvent) => {
    save(tokens[0]);
    const command = { file: 'agent', args: [], cwd, env: {}, processTag: 'none', stdin: '/dev/null' };
    await confine(command, { readablePaths: [], writablePaths: [], hosts: [], login: loginIn(folder.path) });
    save(tokens[1]);
    onEvent({ type: 'output', line: tokens.join(' ') });
    return { type: 'interrupted' };
  };
  const lines: string[] = [];
  const onEvent = (event: ExecutorEvent) => event.type === 'output' && lines.push(secrets.redact(event.line));
  const job = { task: { body: { limits: {} } }, attempt: 1, spendableUsd: null } as unknown as AgentRunsDeps['job'];
  const { signal } = new AbortController();
  const attemptPaths = placesIn(folder.path);
  const options = { attemptPaths, cwd: attemptPaths.clone, folder: attemptPaths.folder };
  await new AgentRuns({ job, signal, sandbox: noSandbox, processTagPrefix: 'x', onEvent }).run(
    { run } as Executor,
    options as unknown as Parameters<AgentRuns['run']>[1],
  );
  expect(lines).toEqual(['*** ***']);
});
