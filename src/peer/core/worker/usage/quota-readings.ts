import {
  maxQuotaReadings,
  type QuotaReading,
  type QuotaWindow,
  quotaWindowSchema,
} from '../../../../protocol/mesh/quota.ts';
import type { WallMs } from '../../../../protocol/values/ids.ts';
import { setBounded } from '../../../../protocol/values/set-bounded.ts';

/** The longest window is a month. A forged time far in the future could make other PCs reject the advert. */
const maxWindowMs = 32 * 24 * 3_600_000;

/** The last reading of each usage window of this PC's subscriptions. */
export class QuotaReadings {
  readonly #readings = new Map<string, QuotaReading>();

  record(agent: string, window: QuotaWindow, now: WallMs): void {
    if (!quotaWindowSchema.safeParse(window).success || window.resetsAt > now + maxWindowMs) return;
    const key = `${agent} ${window.family} ${window.minutes}`;
    setBounded(this.#readings, key, { ...window, agent, readAt: now }, maxQuotaReadings);
  }

  /** A reading says nothing about the time after its window's reset. */
  list(now: WallMs): readonly QuotaReading[] {
    return [...this.#readings.values()].filter(({ resetsAt }) => resetsAt > now);
  }
}
