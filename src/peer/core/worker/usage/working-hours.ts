import type { Unavailability } from '../../../../election/placement/choose-agent.ts';
import type { TaskId, WallMs } from '../../../../protocol/values/ids.ts';
import type { CoreConfig } from '../../step/io.ts';

/** Applies this PC's `workingHours`. Only the daemon knows the time zone, so it computes the boundaries. */
export class WorkingHours {
  readonly #periodAt: CoreConfig['workingPeriodAt'];
  readonly #exemptTasks = new Set<TaskId>();
  #liftedUntil = 0;

  constructor({ workingPeriodAt }: CoreConfig) {
    this.#periodAt = workingPeriodAt;
  }

  findLimit(now: WallMs, task?: TaskId): Unavailability | null {
    if (now < this.#liftedUntil || (task !== undefined && this.isExempt(task))) return null;
    const start = this.#periodAt?.(now).start ?? now;
    return start > now ? { until: start, why: { code: 'off-hours' } } : null;
  }

  /** Starts the next working hours now, and returns their end. Returns null if they have begun anyway. */
  lift(now: WallMs): WallMs | null {
    const period = this.#periodAt?.(now);
    if (period === undefined || period.start <= now) return null;
    this.#liftedUntil = period.end;
    return period.end;
  }

  isExempt(task: TaskId): boolean {
    return this.#exemptTasks.has(task);
  }

  exempt(task: TaskId): void {
    this.#exemptTasks.add(task);
  }

  removeTask(task: TaskId): void {
    this.#exemptTasks.delete(task);
  }
}
