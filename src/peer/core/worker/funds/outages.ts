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
  /** Set if the API has stayed unavailable for this task while it worked for others: its model alone is overloaded. */
  readonly isAloneAffected: boolean;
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
    const haveOthersFinished = previous !== undefined && previous.finishedTurns !== this.#finishedTurns;
    const isAloneAffected = !mayBeTaskFault && (haveOthersFinished || previous?.isAloneAffected === true);
    this.#streaks.set(task, { count, finishedTurns: this.#finishedTurns, lastAt: now, isAloneAffected });
    if (count > 1 && haveOthersFinished) return 'task';
    return count >= maxServerErrorsInRow ? 'unknown' : 'api';
  }

  /** Returns when the API last failed for this task, or null if it has probably recovered. */
  deferredAt(task: TaskId): WallMs | null {
    const streak = this.#streaks.get(task);
    return streak?.isAloneAffected || streak?.finishedTurns === this.#finishedTurns ? streak.lastAt : null;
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
