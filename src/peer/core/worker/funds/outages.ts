import type { TaskId, WallMs } from '../../../../protocol/values/ids.ts';

export const firstOutagePauseMs = 60_000;
export const maxOutagePauseMs = 15 * 60_000;
/** With the pauses between them, this many errors of one task take four hours. */
export const maxServerErrorsInRow = 20;

interface ErrorStreak {
  /** The number of errors that the task may have caused. */
  readonly count: number;
  /** The agent's number of finished turns at the last error. */
  readonly finishedTurns: number;
  readonly lastAt: WallMs;
}

/** Who is to blame for a server error. `unknown` counts against both: the agent pauses, and the attempt fails. */
export type Blame = 'api' | 'task' | 'unknown';

/** Tells an outage of one agent's API from a task whose requests provoke server errors. A restart forgets all. */
export class Outages {
  readonly #streaks = new Map<TaskId, ErrorStreak>();
  #finishedTurns = 0;
  #pauseMs = 0;

  onTurnFinished(task: TaskId): void {
    this.#streaks.delete(task);
    this.#finishedTurns += 1;
    this.resetBackoff();
  }

  onServerError(task: TaskId, mayBeTaskFault: boolean, now: WallMs): Blame {
    const previous = this.#streaks.get(task);
    const count = mayBeTaskFault ? (previous?.count ?? 0) + 1 : 0;
    this.#streaks.set(task, { count, finishedTurns: this.#finishedTurns, lastAt: now });
    if (count > 1 && previous?.finishedTurns !== this.#finishedTurns) return 'task';
    return count >= maxServerErrorsInRow ? 'unknown' : 'api';
  }

  /** Returns when the API last failed for this task, unless it has worked for another task since. */
  deferredAt(task: TaskId): WallMs | null {
    const streak = this.#streaks.get(task);
    return streak?.finishedTurns === this.#finishedTurns ? streak.lastAt : null;
  }

  /** Returns the length of the next pause. */
  growBackoff(): number {
    this.#pauseMs = Math.min(Math.max(2 * this.#pauseMs, firstOutagePauseMs), maxOutagePauseMs);
    return this.#pauseMs;
  }

  resetBackoff(): void {
    this.#pauseMs = 0;
  }

  removeTask(task: TaskId): void {
    this.#streaks.delete(task);
  }
}
