import type { WallMs } from '../../protocol/values/ids.ts';
import { keepNewest } from '../../protocol/values/keep-newest.ts';
import type { TriggerEvent } from './triggers.ts';

type Past = Pick<TriggerEvent, 'type' | 'at'>;

const issuesKept = 5_000;

/**
 * What people with write access have asked for on each issue. It is not stored: GitHub keeps the events, and a PC that
 * begins to poll reads them again.
 */
export class TriggerHistory {
  /** By issue, oldest first. */
  readonly #asked = new Map<number, readonly Past[]>();

  /** Adding a trigger again changes nothing. */
  add({ issue, type, at }: Pick<TriggerEvent, 'issue' | 'type' | 'at'>): void {
    const asked = this.#asked.get(issue) ?? [];
    if (asked.some((one) => one.at === at && one.type === type)) return;
    const all = [...asked, { type, at }].sort((a, b) => a.at - b.at);
    keepNewest(this.#asked, issue, all, issuesKept);
  }

  /** When a person stopped the issue's work, if that was the last thing that anybody asked for before `until`. */
  stoppedAt(issue: number, until = Number.POSITIVE_INFINITY): WallMs | null {
    const last = this.#asked.get(issue)?.findLast(({ at }) => at < until);
    return last?.type === 'stop' ? last.at : null;
  }

  /** When a person last asked for work on the issue. */
  startedAt(issue: number): WallMs | null {
    return this.#asked.get(issue)?.findLast(({ type }) => type === 'start')?.at ?? null;
  }

  /** When a person last continued the issue's work after a stop. */
  continuedAt(issue: number): WallMs | null {
    const asked = this.#asked.get(issue) ?? [];
    return asked.findLast(({ type }, index) => type === 'start' && asked[index - 1]?.type === 'stop')?.at ?? null;
  }
}
