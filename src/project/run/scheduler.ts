import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

export interface ScheduledTask {
  /** Two tasks with the same slot never run together. */
  readonly slot: string;
  /** Whether it runs alone. The running tasks are then stopped, and start again in their turn. */
  readonly isExclusive: boolean;
  readonly run: (signal: AbortSignal) => Promise<void>;
}

const sampleMs = 200;

interface ScheduleRequest {
  /** Returns the tasks that have not ended, in their order. It is asked again whenever one ends. */
  readonly plan: () => readonly ScheduledTask[];
  /** Null if tasks must never run side by side. */
  readonly hasIdleCore: (() => boolean) | null;
  /** A task that needs a new copy starts beside the others only once it has waited as long as that copy takes. */
  readonly estimateCopyMs?: () => Promise<number>;
  readonly signal: AbortSignal;
  /** Each running task needs its own copy of the warm checkout. */
  readonly maxRunning?: number;
}

/** Keeps the plan's first task running until the plan is empty, and starts later ones beside it where a core is idle. */
export async function schedule(request: ScheduleRequest): Promise<void> {
  const { plan, hasIdleCore, estimateCopyMs, signal, maxRunning = Math.min(3, availableParallelism()) } = request;
  const running = new Map<string, { readonly controller: AbortController; readonly done: Promise<unknown> }>();
  const errors: unknown[] = [];
  const listEnds = () => [...running.values()].map(({ done }) => done);
  const start = ({ slot, run }: ScheduledTask): void => {
    const controller = new AbortController();
    const done = run(AbortSignal.any([signal, controller.signal]))
      .catch((error: unknown) => controller.signal.aborted || errors.push(error))
      .then(() => running.delete(slot));
    running.set(slot, { controller, done });
  };
  const stopAll = async (): Promise<void> => {
    for (const { controller } of running.values()) controller.abort();
    await Promise.all(listEnds());
  };
  const fillCoresUntilOneEnds = async (tasks: readonly ScheduledTask[]): Promise<void> => {
    const sample = () => delay(sampleMs).then(async () => (await estimateCopyMs?.()) ?? 0);
    for (let waitedMs = sampleMs; ; waitedMs += sampleMs) {
      const next = tasks.find(({ slot, isExclusive }) => !isExclusive && !running.has(slot));
      const hasRoom = next && hasIdleCore && running.size < maxRunning;
      const copyMs = await Promise.race([...listEnds(), ...(hasRoom ? [sample()] : [])]);
      const isIdle = hasIdleCore?.();
      if (typeof copyMs !== 'number') return;
      if (next && isIdle && waitedMs >= copyMs) start(next);
    }
  };
  try {
    while (errors.length === 0) {
      signal.throwIfAborted();
      const [first, ...later] = plan();
      // A task may end while it is being stopped, so the plan is asked again.
      if (running.size > 0 && (first === undefined || first.isExclusive)) await stopAll();
      else if (first === undefined) return;
      else {
        if (!running.has(first.slot) && running.size < maxRunning) start(first);
        await fillCoresUntilOneEnds(first.isExclusive ? [] : later);
      }
    }
    throw errors[0];
  } finally {
    await stopAll();
  }
}
