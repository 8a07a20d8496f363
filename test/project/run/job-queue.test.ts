import { expect, test } from 'vitest';
import { JobQueue, type QueuedTask } from '../../../src/project/run/job-queue.ts';

const { signal } = new AbortController();

function createTasks() {
  const events: string[] = [];
  const task =
    (name: string, work: (signal: AbortSignal) => Promise<unknown> = async () => {}): QueuedTask =>
    async (taskSignal) => {
      events.push(`${name} starts`);
      await work(taskSignal);
      events.push(`${name} ends`);
    };
  return { events, task };
}

test('without an idle core, the awaited task runs first and alone', async () => {
  const { events, task } = createTasks();
  const [lint, tests] = [task('lint'), task('tests')];
  const queue = new JobQueue(signal, () => () => false);
  queue.add([lint, tests]);
  await queue.finish([tests]);
  expect(events).toEqual(['tests starts', 'tests ends']);
});

test('a task that runs beside another one can be stopped, and starts again in its turn', async () => {
  const { events, task } = createTasks();
  const started = Promise.withResolvers<void>();
  const tests = task('tests', () => started.promise);
  const lint = task('lint', async (taskSignal) => {
    if (events.includes('tests ends')) return;
    started.resolve();
    await new Promise((_, reject) => taskSignal.addEventListener('abort', reject));
  });
  const queue = new JobQueue(signal, () => () => true, 2);
  queue.add([tests, lint]);
  await queue.finish([tests]);
  await queue.stop();
  await queue.finish([lint]);
  expect(events).toEqual(['tests starts', 'lint starts', 'tests ends', 'lint starts', 'lint ends']);
});

test('the error of a task reaches the one who waits', async () => {
  const broken = createTasks().task('view', () => Promise.reject(new Error('the disk is full')));
  await expect(new JobQueue(signal, null).finish([broken])).rejects.toThrow('the disk is full');
});
