import type { AgentReport } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import { type PeerId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { Agent, CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { StoredQuota, StoredState } from '../step/stored.ts';

/**
 * Cap on the duration of a usage limit. The longest plan limits last a week, so a later end is a mistake and must not
 * block the agent forever.
 */
const maxQuotaMs = 8 * 24 * 3_600_000;

/**
 * Delay for a limit whose end has already passed, as often happens while the agent saves its work. The limit may still
 * apply if this PC's clock is ahead.
 */
const expiredQuotaRetryMs = 10_000;

/** Why an agent may not work now. `until` is always set: if the end is unknown, it is the time of the next retry. */
export type Unavailability = StoredQuota;

type QuotaReport = Extract<AgentReport, { type: 'quota' }>;

/** Tracks the usage limits of one local agent's account. */
export class AgentLimits {
  readonly name: string;
  readonly isPrepaid: boolean;
  readonly #account: string | null;
  readonly #timing: CoreConfig['timing'];
  #localLimit: Unavailability | null;
  /** Set while the remaining plan quota is reserved for its owner. */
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
    this.isPrepaid = isPrepaid;
    this.#account = account;
    this.#timing = timing;
    this.#localLimit = quotas.find(({ executor }) => executor === this.#key)?.quota ?? null;
    this.#reservation = quotas.find(({ executor }) => executor === this.#reserveKey)?.quota ?? null;
  }

  /** Returns the active reservation, or null. A reservation blocks new work but lets running work continue. */
  activeReservation(now: WallMs): Unavailability | null {
    return this.#reservation !== null && this.#reservation.until > now ? this.#reservation : null;
  }

  reserve({ until, why }: Pick<QuotaReport, 'until' | 'why'>, step: Step): void {
    const now = step.wallMs;
    const end = Math.min(Math.ceil(until ?? now + this.#timing.quotaRetryMs), now + maxQuotaMs);
    if (end <= (this.#reservation?.until ?? now)) return;
    this.#reservation = { until: wallMs(end), why };
    step.persist({ kind: 'quota', executor: this.#reserveKey, quota: this.#reservation });
  }

  /** Returns the active limit that ends last, or null. */
  activeLimit(now: WallMs): Unavailability | null {
    return [this.#localLimit, ...this.#remoteLimits.values()]
      .map((limit) => (limit !== null && limit.until > now ? limit : null))
      .reduce(longerLimit, null);
  }

  /**
   * Returns the account's limit for the advert. Omits limits from other peers, which advertise and withdraw their own.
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
    const longest = [this.#localLimit, ...this.#remoteLimits.values()].reduce(longerLimit, null);
    if (longest !== null && longest.until > this.#clearedUntil) this.#clearedUntil = longest.until;
    this.#remoteLimits.clear();
    if (this.#reservation !== null) step.persist({ kind: 'quota', executor: this.#reserveKey, quota: null });
    this.#reservation = null;
    if (this.#localLimit === null) return;
    this.#localLimit = null;
    step.persist({ kind: 'quota', executor: this.#key, quota: null });
  }

  /**
   * Records a usage limit and returns its end. Of several limits, the longest applies. A limit with a stated end is
   * persisted, because it still applies after a restart. A limit without an end is probably a rejected key, which a
   * user fixes with a restart.
   */
  recordLimit({ until, why }: QuotaReport, step: Step): WallMs {
    const now = step.wallMs;
    const hasStatedEnd = until !== null && until > now;
    const retryMs = until === null ? this.#timing.quotaRetryMs : expiredQuotaRetryMs;
    const end = hasStatedEnd ? Math.min(Math.ceil(until), now + maxQuotaMs) : now + retryMs;
    const limit: Unavailability = { until: wallMs(end), why };
    this.#localLimit = longerLimit(this.#localLimit, limit);
    if (hasStatedEnd && this.#localLimit === limit) step.persist({ kind: 'quota', executor: this.#key, quota: limit });
    return limit.until;
  }

  /** Removes the limits that have ended. */
  removeExpired(step: Step): void {
    for (const [peer, { until }] of this.#remoteLimits) if (until <= step.wallMs) this.#remoteLimits.delete(peer);
    if (this.#localLimit === null || this.#localLimit.until > step.wallMs) return;
    this.#localLimit = null;
    step.persistLazily({ kind: 'quota', executor: this.#key, quota: null });
  }

  get #reserveKey(): string {
    return `${this.#key} reserve`;
  }

  /** The storage key. Limits are tracked per executor and account. */
  get #key(): string {
    return this.#account === null ? this.name : `${this.name} ${this.#account}`;
  }
}

/**
 * Whether the cause affects every PC that uses the account. API outages and expired plan logins do not: each PC has its
 * own network path and its own login.
 */
const isAccountWide = (why: Cause): boolean =>
  why.code !== 'api-down' && !(why.code === 'login-rejected' && (why.login === 'plan' || why.login === 'codex-login'));

export const longerLimit = (a: Unavailability | null, b: Unavailability | null): Unavailability | null =>
  a === null || (b !== null && b.until > a.until) ? b : a;
