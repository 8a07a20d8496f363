import { afterEach, expect, test, vi } from 'vitest';
import { AgentRuns, type AgentRunsDeps } from '../../../../src/agents/context/agent-runs.ts';
import type { Executor } from '../../../../src/agents/executors/executor.ts';
import { noSandbox } from '../../../../src/sandbox/sandbox.ts';
import { inVirtualTime } from '../../../support/virtual-time.ts';
import { useFolder } from '../../support.ts';

const folder = useFolder();
afterEach(() => vi.restoreAllMocks());

test('neither a night with the lid closed nor the checks are taken from the time of the agent', async () => {
  await inVirtualTime(async (pass) => {
    const limits = { wallMs: 3_600_000, idleMs: 600_000, budgetUsd: null };
    const job = {
      task: { body: { limits } },
      attempt: 1,
      spendableUsd: null,
      earlierCostUsd: 0,
    } as unknown as AgentRunsDeps['job'];
    const { signal } = new AbortController();
    const runs = new AgentRuns({ job, signal, sandbox: noSandbox, processTagPrefix: 'x', onEvent: () => {} });
    const run = async (): ReturnType<Executor['run']> => {
      pass(600_000);
      // On a Mac, this clock goes on while the PC sleeps, but no timer runs.
      const now = performance.now.bind(performance);
      vi.spyOn(performance, 'now').mockImplementation(() => now() + 8 * 3_600_000);
      pass(600_000);
      return { type: 'finished', summary: null };
    };
    const executor = {
      name: 'x',
      sessionFormat: null,
      checkUsability: async () => ({ isUsable: true }),
      run,
    } satisfies Executor;
    await runs.run(executor, {
      attemptPaths: { clone: folder.path, stateDir: folder.path },
      folder: folder.path,
    } as Parameters<AgentRuns['run']>[1]);
    expect(runs.remainingMs).toBeCloseTo(2_400_000, -4);
    pass(900_000);
    expect(runs.remainingMs).toBeCloseTo(2_400_000, -4);
  });
});
