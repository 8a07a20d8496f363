import { describe, expect, test } from 'vitest';
import { AnthropicExecutor } from '../../../src/agents/executors/anthropic/executor.ts';
import { anthropicSettings } from '../../../src/agents/executors/anthropic/settings.ts';
import { inspectServer } from '../../../src/agents/executors/model-server.ts';
import { useBench } from '../../contracts/executor.ts';
import { LlamaServer, llamaServer } from '../../support/llama/server.ts';
import { useFolder } from '../support.ts';

describe.skipIf(llamaServer === null)('the anthropic executor, if `llama-server` is on the PATH', () => {
  const bench = useBench();
  const folder = useFolder();
  const start = (command: string, context: number) =>
    LlamaServer.start(folder.path, { tool: 'bash', command, summary: 'The greeting is fixed.', context });
  const executorFor = ({ url }: LlamaServer) =>
    new AnthropicExecutor(anthropicSettings({ ANTHROPIC_BASE_URL: url, ANTHROPIC_MODEL: 'scripted' }));

  test('runs tools, and reports tokens but no cost', async () => {
    await using server = await start('echo hello > b.txt', 65_536);
    const outcome = await bench.run(executorFor(server));
    expect(outcome, JSON.stringify(bench.events)).toEqual({ type: 'finished', summary: 'The greeting is fixed.' });
    expect(bench.read('b.txt')).toBe('hello\n');
    expect(bench.last('usage')).toMatchObject({ inputTokens: expect.any(Number), outputTokens: 6, costUsd: null });
    expect(await inspectServer({ name: 'scripted', url: server.url })).toMatchObject({ contextTokens: 65_536 });
  });

  test('goes on with a shorter conversation if the context is full', async () => {
    await using server = await start('seq 9000; echo hello > b.txt', 32_000);
    const outcome = await bench.run(executorFor(server));
    expect(outcome, JSON.stringify(bench.events)).toEqual({ type: 'finished', summary: 'The greeting is fixed.' });
    expect(bench.progress().join('\n')).toContain('the conversation has become too long: forgetting what is long past');
  });

  test('says what the server said if the task alone is longer than its context', async () => {
    await using server = await start('true', 1_024);
    const reason = expect.stringContaining('exceeds the available context size (1024 tokens)');
    expect(await bench.run(executorFor(server))).toEqual({ type: 'failed', reason });
  });
});
