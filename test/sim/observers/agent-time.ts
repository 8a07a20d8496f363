import { requestOf, type Task } from '../../../src/protocol/record.ts';
import type { AgentTime } from '../result.ts';

/** Measures how much of the agents' time went into work that another agent had already done. */
export class AgentTimeMeter {
  /** By request: the largest share of its work that any agent has reached. */
  readonly #reached = new Map<string, number>();
  #totalMs = 0;
  #repeatedMs = 0;

  get totals(): AgentTime {
    return { totalMs: Math.round(this.#totalMs), repeatedMs: Math.round(this.#repeatedMs) };
  }

  /** An agent has worked for `ms`, beginning at `share` of work that takes `workMs` in all. */
  add({ body }: Task, share: number, ms: number, workMs: number): void {
    // An answer or a retry should continue the work of the round before, even if that work was never committed.
    // Words about a finished follow-up ask for new work.
    const isAnswer = body.source.type !== 'pull' && body.answers !== undefined;
    const continues = body.savedWork !== undefined || isAnswer;
    const inherited = continues ? this.#reached.get(requestOf({ ...body, round: body.round - 1 })) : undefined;
    const reached = this.#reached.get(requestOf(body)) ?? inherited ?? 0;
    this.#totalMs += ms;
    this.#repeatedMs += Math.min(ms, Math.max(0, reached - share) * workMs);
    this.#reached.set(requestOf(body), Math.max(reached, share + ms / workMs));
  }
}
