import { expect, test, vi } from 'vitest';
import { type ScheduledTask, schedule } from '../../../src/project/run/scheduler.ts';
import { waitFor } from '../../support/wait.ts';

type Work = (signal: AbortSignal, events: readonly string[]) => Promise<unknown>;

/** Runs the tasks in their order. The one named `retry` is exclusive. */
async function runAll(works: Readonly<Record<string, Work>>, isIdle: boolean, estimateCopyMs = async () => 0) {
  const events: string[] = [];
  const tasks = Object.entries(works).map(
    ([slot, work]): ScheduledTask => ({
      slot,
      isExclusive: slot === 'retry',
      run: async (signal) => {
        events.push(`${slot} starts`);
        await work(signal, events);
        events.push(`${slot} ends`);
      },
    }),
  );
  const plan = () => tasks.filter(({ slot }) => !events.includes(`${slot} ends`));
  await schedule({
    plan,
    hasIdleCore: () => isIdle,
    estimateCopyMs,
    signal: new AbortController().signal,
    maxRunning: 2,
  });
  return events;
}

const quick: Work = async () => {};

test('without an idle core, tasks run one after the other', async () => {
  const events = await runAll({ tests: quick, lint: quick }, false);
  expect(events).toEqual(['tests starts', 'tests ends', 'lint starts', 'lint ends']);
});

test.each([
  [400, 'tests starts, lint starts, lint ends, tests ends'],
  [20_000, 'tests starts, tests ends, lint starts, lint ends'],
])('a task whose working copy takes %i ms to make first waits that long', async (copyMs, expected) => {
  const estimateCopyMs = vi.fn(async () => copyMs);
  const tests: Work = (_, events) =>
    waitFor('three samples', () => estimateCopyMs.mock.calls.length >= 3 || events.includes('lint ends'));
  expect((await runAll({ tests, lint: quick }, true, estimateCopyMs)).join(', ')).toBe(expected);
});

test('an exclusive task stops the others, which start again in their turn', async () => {
  const started = Promise.withResolvers<void>();
  const lint: Work = async (signal, events) => {
    if (events.includes('tests ends')) return;
    started.resolve();
    await new Promise((_, reject) => signal.addEventListener('abort', reject));
  };
  expect((await runAll({ tests: () => started.promise, retry: quick, lint }, true)).join(', ')).toBe(
    'tests starts, lint starts, tests ends, retry starts, retry ends, lint starts, lint ends',
  );
});

test('the error of a task reaches the one who waits', async () => {
  const workingCopy = () => Promise.reject(new Error('the disk is full'));
  await expect(runAll({ workingCopy }, false)).rejects.toThrow('the disk is full');
});
