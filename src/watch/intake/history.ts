import type { WallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import type { TriggerEvent } from './triggers.ts';

type PastTrigger = Pick<TriggerEvent, 'type' | 'at'>;

const maxIssues = 5_000;

/**
 * In-memory history of the authorized triggers (start and stop requests) of each issue. The history is not persisted:
 * the forge keeps the events, and a PC refetches them when it starts polling.
 */
export class TriggerHistory {
  /** Keyed by issue number, oldest first. */
  readonly #triggersByIssue = new Map<number, readonly PastTrigger[]>();

  /** Records a trigger. Idempotent. */
  add({ issue, type, at }: Pick<TriggerEvent, 'issue' | 'type' | 'at'>): void {
    const triggers = this.#triggersByIssue.get(issue) ?? [];
    if (triggers.some((trigger) => trigger.at === at && trigger.type === type)) return;
    const sorted = [...triggers, { type, at }].sort((a, b) => a.at - b.at);
    setBounded(this.#triggersByIssue, issue, sorted, maxIssues);
  }

  /** Returns the time of the last trigger before `before` if that trigger was a stop, otherwise null. */
  stoppedSince(issue: number, before = Number.POSITIVE_INFINITY): WallMs | null {
    const latest = this.#triggersByIssue.get(issue)?.findLast(({ at }) => at < before);
    return latest?.type === 'stop' ? latest.at : null;
  }

  /** Returns the time of the issue's last start trigger. */
  startedAt(issue: number): WallMs | null {
    return this.#triggersByIssue.get(issue)?.findLast(({ type }) => type === 'start')?.at ?? null;
  }

  /** Returns the time at which a user last resumed the issue's work after a stop. */
  resumedAt(issue: number): WallMs | null {
    const triggers = this.#triggersByIssue.get(issue) ?? [];
    return triggers.findLast(({ type }, index) => type === 'start' && triggers[index - 1]?.type === 'stop')?.at ?? null;
  }
}
