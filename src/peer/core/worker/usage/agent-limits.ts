import type { ScopedLimit, Unavailability } from '../../../../election/placement/choose-agent.ts';
import type { AgentReport } from '../../../../protocol/agent.ts';
import { type Cause, isStoredLogin } from '../../../../protocol/causes.ts';
import type { Advert } from '../../../../protocol/mesh/hello.ts';
import { type PeerId, type TaskId, type WallMs, wallMs } from '../../../../protocol/values/ids.ts';
import type { Agent, CoreConfig } from '../../step/io.ts';
import type { Step } from '../../step/step.ts';
import type { StoredState } from '../../step/stored.ts';
import { Outages } from './outages.ts';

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

/** An agent's CLI is missing for a moment while it updates itself, and a model's server while it restarts. */
const firstExecutorRetryMs = 30_000;

type LimitReport = Pick<Extract<AgentReport, { type: 'quota' }>, 'until' | 'why'>;

/**
 * `limit`: the API refuses calls. `reserve`: the rest of the quota is for the account's owner. `borrowed-reserve`: the
 * same, by the setting of another PC. `outage`: the API is down.
 */
type LimitKind = 'limit' | 'reserve' | 'borrowed-reserve' | 'outage';

const isReserve = (kind: LimitKind): boolean => kind === 'reserve' || kind === 'borrowed-reserve';

interface LocalLimit extends ScopedLimit {
  readonly kind: LimitKind;
}

/** Tracks what holds back one local agent. Each limit covers the account, or one model family. */
export class AgentLimits {
  readonly agent: Agent;
  readonly outages = new Outages();
  readonly #account: string | null;
  readonly #timing: CoreConfig['timing'];
  /** By storage key, so there is one limit of each kind for each scope. */
  readonly #localLimits = new Map<string, LocalLimit>();
  /** Limits reported by other peers with the same account. */
  readonly #remoteLimits = new Map<PeerId, ScopedLimit>();
  /** By scope: until when the subscription bills calls as extra usage. A restart forgets it, until the next call. */
  readonly #extraUsageUntil = new Map<string | null, WallMs>();
  readonly #limitedFamiliesByTask = new Map<TaskId, readonly string[]>();
  /** A user has cleared all limits of other peers that end at or before this time. */
  #clearedUntil = 0;
  #lastExecutorPause = { lengthMs: 0, until: 0 };

  constructor(agent: Agent, { timing }: CoreConfig, { quotas }: Pick<StoredState, 'quotas'>) {
    this.agent = agent;
    this.#account = agent.account ?? null;
    this.#timing = timing;
    for (const { executor: key, quota } of quotas) {
      const family = scopeOf(quota.why);
      const kind = (['limit', 'reserve', 'borrowed-reserve'] as const).find((one) => this.#keyOf(one, family) === key);
      if (kind !== undefined) this.#localLimits.set(key, { ...quota, family, kind });
    }
  }

  /** Returns the scopes whose calls cost money, so that the daily budgets apply. Null is the account. */
  listBilledScopes(now: WallMs): readonly (string | null)[] {
    if (this.agent.isPrepaid !== true) return [null];
    return [...this.#extraUsageUntil].filter(([, until]) => until > now).map(([scope]) => scope);
  }

  /** Some may have expired. */
  get limitsOnNewWork(): readonly ScopedLimit[] {
    const local = [...this.#localLimits.values()].map((limit) =>
      limit.kind === 'borrowed-reserve' ? { ...limit, barsBilledFallback: true } : limit,
    );
    return [...local, ...this.#remoteLimits.values()];
  }

  /** A run finds out about an outage or its family's limit by itself. A reserve stops it only if its calls are billed. */
  listLimitsOnRuns(isBilled: boolean): readonly ScopedLimit[] {
    const isOnExtraUsage = isBilled && this.agent.isPrepaid === true;
    const local = [...this.#localLimits.values()].filter(({ kind, family }) =>
      isReserve(kind) ? isOnExtraUsage : kind === 'limit' && family === null,
    );
    return [...local, ...this.#remoteLimits.values()];
  }

  limitedFamiliesOf(task: TaskId): readonly string[] {
    return this.#limitedFamiliesByTask.get(task) ?? [];
  }

  recordExtraUsage(task: TaskId, family: string | null, until: WallMs | null, now: WallMs): void {
    this.#extraUsageUntil.set(family, this.#endOfWindow(until, now));
    this.recordMet(task, family);
  }

  reserve({ until, why, isBorrowed }: Extract<AgentReport, { type: 'reserve' }>, step: Step): void {
    const reserve = { until: this.#endOfWindow(until, step.wallMs), why };
    if (reserve.until > step.wallMs) this.#extend(isBorrowed ? 'borrowed-reserve' : 'reserve', reserve, true, step);
  }

  /** The agent's next reading of its quota shows whether a lower reserve is reached too. */
  releaseReserve(step: Step): void {
    for (const [executor, { kind }] of this.#localLimits) {
      if (!isReserve(kind)) continue;
      this.#localLimits.delete(executor);
      step.persist({ kind: 'quota', executor, quota: null });
    }
  }

  /**
   * Records a usage limit and returns its end time. If several limits overlap, the longest applies.
   *
   * A limit with a known end time is persisted, because it still applies after a restart. Any other limit is not
   * persisted, so a restart clears it. The usual cause is a rejected API key, which the user fixes before restarting
   * the peer.
   */
  recordLimit(task: TaskId, { until, why }: LimitReport, step: Step): WallMs {
    const now = step.wallMs;
    const hasExpired = until !== null && until <= now;
    const retryAt = until ?? (why.code === 'no-executor' ? this.#pauseForExecutor(now) : null);
    const end = hasExpired ? wallMs(now + expiredLimitRetryMs) : this.#endOfWindow(retryAt, now);
    this.#extend('limit', { until: end, why }, until !== null && !hasExpired, step);
    this.recordMet(task, scopeOf(why));
    return end;
  }

  /** Pauses new work, and returns the pause's end. Runs that fail during one pause count once. */
  recordOutage(why: Cause, step: Step): WallMs {
    const pause = this.#localLimits.get(this.#keyOf('outage', null));
    if (pause !== undefined && pause.until > step.wallMs) return pause.until;
    const until = wallMs(step.wallMs + this.outages.growBackoff());
    this.#extend('outage', { until, why }, false, step);
    return until;
  }

  /**
   * Returns the account and its limit, to advertise to other peers. Omits limits learned from other peers, because each
   * peer advertises and withdraws only its own. Omits the limits of families, because an advertised limit stops all work.
   */
  toAdvert(now: WallMs): Advert['account'] {
    if (this.#account === null) return undefined;
    const limit = this.#localLimits.get(this.#keyOf('limit', null));
    const isShared = limit !== undefined && limit.until > now && isAccountWide(limit.why);
    return { id: this.#account, limit: isShared ? { until: limit.until, why: limit.why } : null };
  }

  /** Records or clears the limit that another peer advertises for the same account. */
  setRemoteLimit(peer: PeerId, account: Advert['account']): void {
    const limit = account === undefined || account.id !== this.#account ? null : account.limit;
    if (limit === null || limit.until <= this.#clearedUntil) this.#remoteLimits.delete(peer);
    else this.#remoteLimits.set(peer, { ...limit, family: null });
  }

  /** Clears all limits at a user's request. */
  clear(step: Step): void {
    this.#clearedUntil = Math.max(this.#clearedUntil, ...this.listLimitsOnRuns(false).map(({ until }) => until));
    this.#remoteLimits.clear();
    for (const executor of this.#localLimits.keys()) step.persist({ kind: 'quota', executor, quota: null });
    this.#localLimits.clear();
    this.outages.resetBackoff();
  }

  removeExpired(step: Step): void {
    for (const [peer, { until }] of this.#remoteLimits) if (until <= step.wallMs) this.#remoteLimits.delete(peer);
    for (const [executor, { until }] of this.#localLimits) {
      if (until > step.wallMs) continue;
      this.#localLimits.delete(executor);
      step.persistLazily({ kind: 'quota', executor, quota: null });
    }
  }

  removeTask(task: TaskId): void {
    this.#limitedFamiliesByTask.delete(task);
    this.outages.removeTask(task);
  }

  recordMet(task: TaskId, family: string | null): void {
    if (family !== null) this.#limitedFamiliesByTask.set(task, [...new Set([...this.limitedFamiliesOf(task), family])]);
  }

  #extend(kind: LimitKind, quota: Unavailability, isDurable: boolean, step: Step): void {
    const family = scopeOf(quota.why);
    const executor = this.#keyOf(kind, family);
    if (quota.until <= (this.#localLimits.get(executor)?.until ?? 0)) return;
    this.#localLimits.set(executor, { ...quota, family, kind });
    if (isDurable) step.persist({ kind: 'quota', executor, quota });
  }

  /** Returns the end of a pause that doubles while the agent stays missing. Runs that fail during one pause count once. */
  #pauseForExecutor(now: WallMs): WallMs {
    const { quotaRetryMs } = this.#timing;
    const last = this.#lastExecutorPause;
    if (last.until <= now) {
      const isStillMissing = now - last.until < quotaRetryMs;
      const lengthMs = Math.min(Math.max(isStillMissing ? 2 * last.lengthMs : 0, firstExecutorRetryMs), quotaRetryMs);
      this.#lastExecutorPause = { lengthMs, until: Math.ceil(now + lengthMs) };
    }
    return wallMs(this.#lastExecutorPause.until);
  }

  #endOfWindow(until: WallMs | null, now: WallMs): WallMs {
    return wallMs(Math.min(Math.ceil(until ?? now + this.#timing.quotaRetryMs), now + maxLimitDurationMs));
  }

  /** For example `claude-code 1f3a reserve opus`. */
  #keyOf(kind: LimitKind, family: string | null): string {
    const parts = [this.agent.name, this.#account, kind === 'limit' ? null : kind, family];
    return parts.filter((part) => part !== null).join(' ');
  }
}

const scopeOf = (cause: Cause): string | null => (cause.code === 'model-limit' ? cause.family : null);

/** Whether the cause affects every PC that uses the account. Each PC has its own CLI, and its own login to a subscription. */
const isAccountWide = (cause: Cause): boolean =>
  cause.code !== 'no-executor' && !(cause.code === 'login-rejected' && isStoredLogin(cause.login));
