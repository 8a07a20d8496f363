import type { WallMs } from '../../protocol/values/ids.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import type { TriggerEvent } from './triggers.ts';

type PastTrigger = Pick<TriggerEvent, 'type' | 'at'>;

/** A part is stopped by its own issue or by its parent. Each of the two ends only its own stop. */
export type Origin = 'own' | 'parent';
const origins: readonly Origin[] = ['own', 'parent'];

const maxIssues = 5_000;

/**
 * In-memory history of the authorized triggers (start and stop requests) of each issue. The history is not persisted:
 * the forge keeps the events, and a PC refetches them when it starts polling.
 */
export class TriggerHistory {
  /** Keyed by issue number and origin, oldest first. */
  readonly #triggers = new Map<string, readonly PastTrigger[]>();

  /** Records a trigger. Idempotent. */
  add({ issue, type, at }: Pick<TriggerEvent, 'issue' | 'type' | 'at'>, origin: Origin = 'own'): void {
    const triggers = this.#list(issue, origin);
    if (triggers.some((trigger) => trigger.at === at && trigger.type === type)) return;
    // A request on the parent asks a part for nothing, unless it ends a stop.
    if (origin === 'parent' && type === 'start' && findStop(triggers, at + 1) === undefined) return;
    const sorted = [...triggers, { type, at }].sort((a, b) => a.at - b.at);
    setBounded(this.#triggers, `${issue} ${origin}`, sorted, maxIssues);
  }

  /** Returns the time of the last trigger before `before` if that trigger was a stop, otherwise null. */
  stoppedSince(issue: number, before = Number.POSITIVE_INFINITY): WallMs | null {
    return this.#findLatest(issue, (triggers) => findStop(triggers, before));
  }

  /** Whether the issue's parent was stopped before `at`, and still is. */
  isParentStopped(issue: number, at: WallMs): boolean {
    return (findStop(this.#list(issue, 'parent'), Number.POSITIVE_INFINITY)?.at ?? at) < at;
  }

  /** Returns the time of the issue's last start trigger. */
  startedAt(issue: number): WallMs | null {
    return this.#findLatest(issue, (triggers) => triggers.findLast(({ type }) => type === 'start'));
  }

  /** Returns the time at which a user last resumed the issue's work after a stop. */
  resumedAt(issue: number): WallMs | null {
    return this.#findLatest(issue, (triggers) =>
      triggers.findLast(({ type }, index) => type === 'start' && triggers[index - 1]?.type === 'stop'),
    );
  }

  #list(issue: number, origin: Origin): readonly PastTrigger[] {
    return this.#triggers.get(`${issue} ${origin}`) ?? [];
  }

  #findLatest(issue: number, find: (triggers: readonly PastTrigger[]) => PastTrigger | undefined): WallMs | null {
    const times = origins.flatMap((origin) => find(this.#list(issue, origin))?.at ?? []);
    return times.sort((a, b) => a - b).at(-1) ?? null;
  }
}

function findStop(triggers: readonly PastTrigger[], before: number): PastTrigger | undefined {
  const latest = triggers.findLast(({ at }) => at < before);
  return latest?.type === 'stop' ? latest : undefined;
}
