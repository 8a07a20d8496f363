import type { AgentReport } from '../../../protocol/agent.ts';
import { type Cause, isStoredLogin } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import { type PeerId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { Agent, CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { StoredQuota, StoredState } from '../step/stored.ts';

/**
 * Maximum duration of a usage limit. Subscription limits last at most a week, so a longer limit is a mistake and must
 * not block the agent forever.
 */
const maxLimitDurationMs = 8 * 24 * 3_600_000;

/**
 * Retry delay for a usage limit that has already expired when it is reported. This is common, because saving the work
 * delays the report. The peer does not retry immediately: if the PC's clock is ahead, the limit still applies.
 */
const expiredLimitRetryMs = 10_000;

/** Why and until when an agent may not work. If the end time is unknown, `until` is the time of the next retry. */
export type Unavailability = StoredQuota;

type QuotaReport = Extract<AgentReport, { type: 'quota' }>;

/** Tracks the usage limits of one local agent's account. */
export class AgentLimits {
  readonly name: string;
  readonly #isSubscription: boolean;
  /** The subscription bills calls as extra usage before this time. A restart forgets it, until the next call. */
  #extraUsageUntil: WallMs = wallMs(0);
  readonly #account: string | null;
  readonly #timing: CoreConfig['timing'];
  #localLimit: Unavailability | null;
  /** Set while the rest of the subscription's quota is reserved for the account owner's personal use. */
  #reservation: Unavailability | null;
  /** Limits reported by other peers with the same account. */
  readonly #remoteLimits = new Map<PeerId, Unavailability>();
  /** A user has cleared all limits that end at or before this time. */
  #clearedUntil: WallMs = wallMs(0);

  constructor(
    { name, account = null, isPrepaid = false }: Agent,
    { timing }: CoreConfig,
    { quotas }: Pick<StoredState, 'quotas'>,
  ) {
    this.name = name;
    this.#isSubscription = isPrepaid;
    this.#account = account;
    this.#timing = timing;
    this.#localLimit = quotas.find(({ executor }) => executor === this.#limitStorageKey)?.quota ?? null;
    this.#reservation = quotas.find(({ executor }) => executor === this.#reservationStorageKey)?.quota ?? null;
  }

  /** Whether a subscription covers the agent's calls. The daily budgets of this peer and of the mesh then do not block it. */
  isPrepaid(now: WallMs): boolean {
    return this.#isSubscription && !this.isOnExtraUsage(now);
  }

  isOnExtraUsage(now: WallMs): boolean {
    return this.#extraUsageUntil > now;
  }

  recordExtraUsage(until: WallMs | null, now: WallMs): void {
    this.#extraUsageUntil = this.#endOfWindow(until, now);
  }

  #endOfWindow(until: WallMs | null, now: WallMs): WallMs {
    return wallMs(Math.min(Math.ceil(until ?? now + this.#timing.quotaRetryMs), now + maxLimitDurationMs));
  }

  /** Returns the active reservation, or null. It blocks new work, and running work only if that is billed. */
  activeReservation(now: WallMs): Unavailability | null {
    return this.#reservation !== null && this.#reservation.until > now ? this.#reservation : null;
  }

  reserve({ until, why }: Pick<QuotaReport, 'until' | 'why'>, step: Step): void {
    const now = step.wallMs;
    const endMs = this.#endOfWindow(until, now);
    if (endMs <= (this.#reservation?.until ?? now)) return;
    this.#reservation = { until: endMs, why };
    step.persist({ kind: 'quota', executor: this.#reservationStorageKey, quota: this.#reservation });
  }

  /** Returns the active limit that ends last, or null. */
  activeLimit(now: WallMs): Unavailability | null {
    return [this.#localLimit, ...this.#remoteLimits.values()]
      .map((limit) => (limit !== null && limit.until > now ? limit : null))
      .reduce(longerLimit, null);
  }

  /**
   * Returns the account and its limit, to advertise to other peers. Omits limits learned from other peers, because each
   * peer advertises and withdraws only its own.
   */
  toAdvert(now: WallMs): Advert['account'] {
    if (this.#account === null) return undefined;
    const limit =
      this.#localLimit !== null && this.#localLimit.until > now && isAccountWide(this.#localLimit.why)
        ? this.#localLimit
        : null;
    return { id: this.#account, limit };
  }

  /** Records or clears the limit that another peer advertises for the same account. */
  setRemoteLimit(peer: PeerId, account: Advert['account']): void {
    const limit = account === undefined || account.id !== this.#account ? null : account.limit;
    if (limit === null || limit.until <= this.#clearedUntil) this.#remoteLimits.delete(peer);
    else this.#remoteLimits.set(peer, limit);
  }

  /** Clears all limits at a user's request. */
  clear(step: Step): void {
    const longestLimit = [this.#localLimit, ...this.#remoteLimits.values()].reduce(longerLimit, null);
    if (longestLimit !== null && longestLimit.until > this.#clearedUntil) this.#clearedUntil = longestLimit.until;
    this.#remoteLimits.clear();
    if (this.#reservation !== null) step.persist({ kind: 'quota', executor: this.#reservationStorageKey, quota: null });
    this.#reservation = null;
    if (this.#localLimit === null) return;
    this.#localLimit = null;
    step.persist({ kind: 'quota', executor: this.#limitStorageKey, quota: null });
  }

  /**
   * Records a usage limit and returns its end time. If several limits overlap, the longest applies.
   *
   * A limit with a known end time is persisted, because it still applies after a restart. Any other limit is not
   * persisted, so a restart clears it. The usual cause is a rejected API key, which the user fixes before restarting
   * the peer.
   */
  recordLimit({ until, why }: QuotaReport, step: Step): WallMs {
    const now = step.wallMs;
    const hasStatedEnd = until !== null && until > now;
    const retryMs = until === null ? this.#timing.quotaRetryMs : expiredLimitRetryMs;
    const endMs = hasStatedEnd ? Math.min(Math.ceil(until), now + maxLimitDurationMs) : now + retryMs;
    const limit: Unavailability = { until: wallMs(endMs), why };
    this.#localLimit = longerLimit(this.#localLimit, limit);
    if (hasStatedEnd && this.#localLimit === limit)
      step.persist({ kind: 'quota', executor: this.#limitStorageKey, quota: limit });
    return limit.until;
  }

  removeExpired(step: Step): void {
    for (const [peer, { until }] of this.#remoteLimits) if (until <= step.wallMs) this.#remoteLimits.delete(peer);
    if (this.#localLimit === null || this.#localLimit.until > step.wallMs) return;
    this.#localLimit = null;
    step.persistLazily({ kind: 'quota', executor: this.#limitStorageKey, quota: null });
  }

  get #reservationStorageKey(): string {
    return `${this.#limitStorageKey} reserve`;
  }

  /** Limits are stored per executor and account. */
  get #limitStorageKey(): string {
    return this.#account === null ? this.name : `${this.name} ${this.#account}`;
  }
}

/**
 * Whether the cause affects every PC that uses the account. API outages and expired subscription logins do not: each PC
 * has its own network path and its own login.
 */
const isAccountWide = (cause: Cause): boolean =>
  cause.code !== 'api-down' && !(cause.code === 'login-rejected' && isStoredLogin(cause.login));

export const longerLimit = (a: Unavailability | null, b: Unavailability | null): Unavailability | null =>
  a === null || (b !== null && b.until > a.until) ? b : a;
