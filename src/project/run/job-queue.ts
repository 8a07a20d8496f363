import { availableParallelism, cpus } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

export type QueuedTask = (signal: AbortSignal) => Promise<void>;

/** Returns a function that tells whether there was room for one more job since its last call. */
export type IdleMeter = () => () => boolean;

const sampleMs = 200;

export const measureIdleCores: IdleMeter = () => {
  const sample = () => ({ atMs: performance.now(), idleMs: cpus().reduce((sum, { times }) => sum + times.idle, 0) });
  let last = sample();
  return () => {
    const before = last;
    last = sample();
    return last.idleMs - before.idleMs > (last.atMs - before.atMs) / 2;
  };
};

/** Runs the tasks that somebody waits for one after the other, and any task beside them where a core is idle. */
export class JobQueue {
  hasOverlapped = false;
  readonly #signal: AbortSignal;
  readonly #meter: IdleMeter | null;
  readonly #maxRunning: number;
  #waiting: readonly QueuedTask[] = [];
  readonly #running = new Map<QueuedTask, { readonly controller: AbortController; readonly done: Promise<void> }>();
  readonly #ended = new Set<QueuedTask>();
  readonly #errors: unknown[] = [];

  /** Without a meter, tasks never run side by side. Each one that runs needs its own copy of the warm checkout. */
  constructor(signal: AbortSignal, meter: IdleMeter | null, maxRunning = Math.min(3, availableParallelism())) {
    this.#maxRunning = maxRunning;
    this.#signal = signal;
    this.#meter = meter;
  }

  add(tasks: readonly QueuedTask[]): void {
    this.#waiting = [...this.#waiting, ...tasks];
  }

  isRunning(task: QueuedTask): boolean {
    return this.#running.has(task);
  }

  /** Moves the tasks to the front, and resolves when they have ended. */
  async finish(tasks: readonly QueuedTask[]): Promise<void> {
    const isOpen = (task: QueuedTask): boolean => !this.#running.has(task) && !this.#ended.has(task);
    this.#waiting = [...new Set([...tasks.filter(isOpen), ...this.#waiting])];
    const hasIdleCore = this.#meter?.();
    for (let mayAdd = false; this.#errors.length === 0 && !tasks.every((task) => this.#ended.has(task)); ) {
      if (mayAdd || !tasks.some((task) => this.#running.has(task))) this.#startNext();
      const hasRoom = hasIdleCore !== undefined && this.#waiting.length > 0 && this.#running.size < this.#maxRunning;
      const ends = [...this.#running.values()].map(({ done }) => done);
      const isSampled = await Promise.race([...ends, ...(hasRoom ? [delay(sampleMs, true)] : [])]);
      mayAdd = hasIdleCore?.() === true && isSampled === true;
    }
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  /** Stops the running tasks. They start again when their turn comes. */
  async stop(): Promise<void> {
    const running = [...this.#running];
    for (const [, { controller }] of running) controller.abort();
    for (const [, { done }] of running) await done;
    this.#waiting = [...running.map(([task]) => task).filter((task) => !this.#ended.has(task)), ...this.#waiting];
  }

  #startNext(): void {
    const [task, ...others] = this.#waiting;
    if (task === undefined) return;
    this.#waiting = others;
    this.hasOverlapped ||= this.#running.size > 0;
    const controller = new AbortController();
    const done = task(AbortSignal.any([this.#signal, controller.signal]))
      .then(
        () => this.#ended.add(task),
        (error: unknown) => controller.signal.aborted || this.#errors.push(error),
      )
      .then(() => void this.#running.delete(task));
    this.#running.set(task, { controller, done });
  }
}
