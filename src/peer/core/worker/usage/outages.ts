import type { ScopedLimit } from '../../../../election/placement/choose-agent.ts';
import type { Cause } from '../../../../protocol/causes.ts';
import { type TaskId, type WallMs, wallMs } from '../../../../protocol/values/ids.ts';

export const firstOutagePauseMs = 60_000;
export const maxOutagePauseMs = 15 * 60_000;
/** From this many errors on, a task fails if the API works for another task. They take three to four hours. */
export const maxOwnServerErrors = 20;
/** Without another task, nothing tells an outage from the task's fault. This many errors take a day. */
export const maxServerErrorsInRow = 100;

export interface ServerError {
  readonly why: Cause;
  readonly mayBeTaskFault: boolean;
}

/** What a server error holds back: all tasks of the agent, or only its own task for a while or for good. */
export type ErrorEffect =
  { readonly type: 'pause' } | { readonly type: 'backoff'; readonly until: WallMs } | { readonly type: 'fail' };

interface ErrorStreak {
  /** The number of errors that the task may have caused. */
  readonly count: number;
  /** The agent's number of finished turns at the last error. */
  readonly finishedTurns: number;
  readonly lastAt: WallMs;
  /** Set once another task has finished a turn between two errors: only this task, or its model, is affected. */
  readonly isAloneAffected: boolean;
  readonly backoffMs: number;
  readonly backoff: ScopedLimit | null;
}

const doubled = (lastMs: number): number => Math.min(Math.max(2 * lastMs, firstOutagePauseMs), maxOutagePauseMs);

/**
 * Tells an outage of one agent's API from errors that hit a single task. Those may be the task's fault, or an outage of
 * its model, and only time tells the two apart. A restart forgets all.
 */
export class Outages {
  readonly #streaks = new Map<TaskId, ErrorStreak>();
  #finishedTurns = 0;
  #pauseMs = 0;

  onTurnFinished(task: TaskId): void {
    this.#streaks.delete(task);
    this.#finishedTurns += 1;
    this.#pauseMs = 0;
  }

  onServerError(task: TaskId, { why, mayBeTaskFault }: ServerError, now: WallMs): ErrorEffect {
    const previous = this.#streaks.get(task);
    this.#streaks.delete(task);
    const count = mayBeTaskFault ? (previous?.count ?? 0) + 1 : 0;
    const hasOtherSucceeded = previous !== undefined && !this.#isUnrefuted(previous);
    if (count >= (hasOtherSucceeded ? maxOwnServerErrors : maxServerErrorsInRow)) return { type: 'fail' };
    const isAloneAffected = hasOtherSucceeded || previous?.isAloneAffected === true;
    const isOutage = !isAloneAffected && (!mayBeTaskFault || this.#haveOthersFailed(now));
    const backoffMs = doubled(previous?.isAloneAffected === isAloneAffected ? previous.backoffMs : 0);
    const until = wallMs(now + backoffMs);
    // A task that provokes the error would provoke it on a billed agent too.
    const limit = { until, why, family: null, barsBilledFallback: mayBeTaskFault };
    const backoff = mayBeTaskFault || isAloneAffected ? limit : null;
    const finishedTurns = this.#finishedTurns;
    this.#streaks.set(task, { count, finishedTurns, lastAt: now, isAloneAffected, backoffMs, backoff });
    return isOutage ? { type: 'pause' } : { type: 'backoff', until };
  }

  /** Returns what holds back this task alone. It may have expired. */
  backoffOf(task: TaskId): ScopedLimit | null {
    return this.#findLastingStreak(task)?.backoff ?? null;
  }

  listTasksInBackoff(now: WallMs): readonly TaskId[] {
    return [...this.#streaks.keys()].filter((task) => (this.backoffOf(task)?.until ?? 0) > now);
  }

  /** Returns when the API last failed for this task, or null if it has probably recovered. */
  deferredAt(task: TaskId): WallMs | null {
    return this.#findLastingStreak(task)?.lastAt ?? null;
  }

  /** Returns the length of the agent's next pause. */
  growBackoff(): number {
    this.#pauseMs = doubled(this.#pauseMs);
    return this.#pauseMs;
  }

  resetBackoff(): void {
    this.#pauseMs = 0;
    for (const [task, streak] of this.#streaks) this.#streaks.set(task, { ...streak, backoff: null });
  }

  removeTask(task: TaskId): void {
    this.#streaks.delete(task);
  }

  #findLastingStreak(task: TaskId): ErrorStreak | undefined {
    const streak = this.#streaks.get(task);
    return streak !== undefined && (streak.isAloneAffected || this.#isUnrefuted(streak)) ? streak : undefined;
  }

  /** Whether no turn has finished since the streak's last error. */
  #isUnrefuted({ finishedTurns }: ErrorStreak): boolean {
    return finishedTurns === this.#finishedTurns;
  }

  /** A task that still waits here has been tried again within two pauses. */
  #haveOthersFailed(now: WallMs): boolean {
    return [...this.#streaks.values()].some(
      (streak) => !streak.isAloneAffected && this.#isUnrefuted(streak) && now - streak.lastAt < 2 * maxOutagePauseMs,
    );
  }
}
