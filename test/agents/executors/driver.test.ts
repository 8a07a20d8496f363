import { expect, test } from 'vitest';
import { type DrivableAgent, driveAgent, type LaunchOutcome } from '../../../src/agents/executors/cli/driver.ts';
import type { Executor } from '../../../src/agents/executors/executor.ts';
import { useBench } from '../../contracts/executor.ts';

const bench = useBench();
const again = (afterMs = 0): LaunchOutcome => ({
  type: 'again',
  reason: 'overloaded',
  minDelayMs: afterMs,
  isOutage: true,
});

/** An agent that ends its starts like this, and keeps what each was given. */
function agentWith(...outcomes: LaunchOutcome[]) {
  const starts: { readonly resumedId: string | null; readonly text: string; readonly wallMs: number }[] = [];
  const agent: DrivableAgent = {
    name: 'It',
    backoffMs: [20, 20],
    findSavedSessionId: async () => 'one',
    launch: async (start, { limits: { wallMs } }) => {
      starts.push({ ...start, wallMs });
      return outcomes.shift() ?? { type: 'finished', summary: null };
    },
  };
  const run: Executor['run'] = (context, onEvent) => driveAgent(agent, context, onEvent);
  return {
    starts,
    executor: { name: 'it', sessionFormat: null, checkUsability: async () => ({ isUsable: true }) as const, run },
  };
}

test('each further try gets only what is left of the time limit', async () => {
  const { starts, executor } = agentWith(again(), again());
  expect(await bench.run(executor, { limits: { wallMs: 600_000 } })).toMatchObject({ type: 'finished' });
  const limits = starts.map(({ wallMs }) => wallMs);
  expect(limits).toEqual([...new Set(limits)].toSorted((a, b) => b - a));
  expect(starts.map(({ resumedId }) => resumedId)).toEqual([null, 'one', 'one']);
});

test.each([
  ['the pauses are used up', [again(), again(), again()]],
  ['the API asks for a pause beyond the time limit', [again(700_000)]],
])('it is an outage if %s', async (_, outcomes) => {
  const outcome = await bench.run(agentWith(...outcomes).executor, { limits: { wallMs: 600_000 } });
  expect(outcome).toMatchObject({ type: 'quota', why: { code: 'api-down' } });
});

test('a conversation that cannot go on begins anew with the whole prompt, once', async () => {
  const { starts, executor } = agentWith({ type: 'no-session' }, { type: 'no-session' });
  expect(await bench.run(executor, { followUp: 'Go on.' })).toEqual({ type: 'failed', reason: 'It lost its session' });
  expect(starts.map(({ text }) => text)).toEqual(['Go on.', 'Please add b.txt.\n\nGo on.']);
});
