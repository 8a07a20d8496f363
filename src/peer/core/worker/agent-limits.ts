import type { AgentReport } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import { type PeerId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { Agent, CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Stored, StoredQuota } from '../step/stored.ts';

/** The longest plan limits last a week. A later end must be a mistake, and must not block an agent forever. */
const longestQuotaMs = 8 * 24 * 3_600_000;

/**
 * A limit has often ended by the time its agent has saved its work. The peer waits this long anyway: if this PC's clock
 * is ahead, the limit still applies.
 */
const passedQuotaMs = 10_000;

/** Why an agent may not work now. `until` is always set, even if it is only the time of the next try. */
export type Unavailability = StoredQuota;

type QuotaReport = Extract<AgentReport, { type: 'quota' }>;

/** One agent of this PC, and the usage limits of its account. */
export class AgentLimits {
  readonly name: string;
  readonly isPrepaid: boolean;
  readonly #account: string | null;
  readonly #timing: CoreConfig['timing'];
  #own: Unavailability | null;
  /** The rest of the plan is kept for its owner. */
  #reserved: Unavailability | null;
  /** Limits reported by other peers with the same account. */
  readonly #heard = new Map<PeerId, Unavailability>();
  /** A person has said that limits up to this time no longer apply. */
  #forgottenUntil: WallMs = wallMs(0);

  constructor(
    { name, account = null, isPrepaid = false }: Agent,
    { timing }: CoreConfig,
    { quotas }: Pick<Stored, 'quotas'>,
  ) {
    this.name = name;
    this.isPrepaid = isPrepaid;
    this.#account = account;
    this.#timing = timing;
    this.#own = quotas.find(({ executor }) => executor === this.#key)?.quota ?? null;
    this.#reserved = quotas.find(({ executor }) => executor === this.#reserveKey)?.quota ?? null;
  }

  /** Why the agent takes no new work, although its running work may go on. */
  reserved(now: WallMs): Unavailability | null {
    return this.#reserved !== null && this.#reserved.until > now ? this.#reserved : null;
  }

  reserve({ until, why }: Pick<QuotaReport, 'until' | 'why'>, step: Step): void {
    const now = step.wallMs;
    const end = Math.min(Math.ceil(until ?? now + this.#timing.quotaRetryMs), now + longestQuotaMs);
    if (end <= (this.#reserved?.until ?? now)) return;
    this.#reserved = { until: wallMs(end), why };
    step.persist({ kind: 'quota', executor: this.#reserveKey, quota: this.#reserved });
  }

  /** The limit that applies now and ends last; null if there is none. */
  limit(now: WallMs): Unavailability | null {
    return [this.#own, ...this.#heard.values()]
      .map((one) => (one !== null && one.until > now ? one : null))
      .reduce(later, null);
  }

  /** Leaves out limits reported by other peers, which announce and withdraw their own. */
  advertised(now: WallMs): Advert['account'] {
    if (this.#account === null) return undefined;
    const limit = this.#own !== null && this.#own.until > now && isOfAccount(this.#own.why) ? this.#own : null;
    return { id: this.#account, limit };
  }

  /** Another peer reported a limit, or that it has none any more. */
  heard(peer: PeerId, account: Advert['account']): void {
    const limit = account === undefined || account.id !== this.#account ? null : account.limit;
    if (limit === null || limit.until <= this.#forgottenUntil) this.#heard.delete(peer);
    else this.#heard.set(peer, limit);
  }

  /** A person says that the limits no longer apply. */
  forget(step: Step): void {
    const last = [this.#own, ...this.#heard.values()].reduce(later, null);
    if (last !== null && last.until > this.#forgottenUntil) this.#forgottenUntil = last.until;
    this.#heard.clear();
    if (this.#reserved !== null) step.persist({ kind: 'quota', executor: this.#reserveKey, quota: null });
    this.#reserved = null;
    if (this.#own === null) return;
    this.#own = null;
    step.persist({ kind: 'quota', executor: this.#key, quota: null });
  }

  /**
   * A usage limit applies. If there are several, the one that ends last is used. A limit with a stated end is kept over
   * a restart, after which it would still apply. One without an end is probably a rejected key, and a restart is how a
   * person fixes that.
   */
  meet({ until, why }: QuotaReport, step: Step): WallMs {
    const now = step.wallMs;
    const isStated = until !== null && until > now;
    const retryMs = until === null ? this.#timing.quotaRetryMs : passedQuotaMs;
    const end = isStated ? Math.min(Math.ceil(until), now + longestQuotaMs) : now + retryMs;
    const met: Unavailability = { until: wallMs(end), why };
    this.#own = later(this.#own, met);
    if (isStated && this.#own === met) step.persist({ kind: 'quota', executor: this.#key, quota: met });
    return met.until;
  }

  /** Removes the limits that have ended. */
  refresh(step: Step): void {
    for (const [peer, { until }] of this.#heard) if (until <= step.wallMs) this.#heard.delete(peer);
    if (this.#own === null || this.#own.until > step.wallMs) return;
    this.#own = null;
    step.persistLazily({ kind: 'quota', executor: this.#key, quota: null });
  }

  get #reserveKey(): string {
    return `${this.#key} reserve`;
  }

  /** Each executor and account has its own limits. */
  get #key(): string {
    return this.#account === null ? this.name : `${this.name} ${this.#account}`;
  }
}

/** Each PC has its own login to a plan, which may have expired on one PC alone, and its own way to the API. */
const isOfAccount = (why: Cause): boolean =>
  why.code !== 'api-down' && !(why.code === 'login-rejected' && (why.login === 'plan' || why.login === 'codex-login'));

export const later = (a: Unavailability | null, b: Unavailability | null): Unavailability | null =>
  a === null || (b !== null && b.until > a.until) ? b : a;
