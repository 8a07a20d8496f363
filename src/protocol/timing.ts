/**
 * All durations of the protocol, in milliseconds. Every peer of a mesh uses the same values. Tests may override them.
 */
export interface Timing {
  /** D_P: how long a proposer considers its lease valid, counted from before the messages were sent (P1, P5). */
  readonly leaseMs: number;
  /** D_A: how long an elector treats a lease as live. D_P · driftMax ≤ D_A must hold, or two leaders can overlap. */
  readonly electorLeaseMs: number;
  readonly renewIntervalMs: number;
  /**
   * An elector of rank r waits r times this delay before it requests a lease, so that rank 0 usually runs unopposed.
   */
  readonly rankDelayMs: number;
  /** How long a proposer waits for a majority before it tries a higher ballot, before jitter. */
  readonly ballotMs: number;
  readonly heartbeatIntervalMs: number;
  readonly heartbeatLapseMs: number;
  /** How long a new leader waits for a report from the worker that the register names. */
  readonly reportMs: number;
  readonly bidWindowMs: number;
  /** A task that gets no bid within this time counts as stalled, and the reasons are shown to the user. */
  readonly stallMs: number;
  /** A bid that led to no assignment expires after this time and can be made again. */
  readonly offerMs: number;
  /** An assigned worker must send a heartbeat or refuse within this time, or the attempt lapses. */
  readonly assignMs: number;
  /** How long a worker waits for copies of its checkpoint before it continues without them. */
  readonly replicateMs: number;
  /**
   * Like `replicateMs`, but for a failed attempt. Longer, because nothing is blocked and the next attempt needs the
   * copies.
   */
  readonly replicateFailedMs: number;
  readonly grantMs: number;
  /** The fraction of a grant's duration that the worker uses. The rest is a margin for clock drift. */
  readonly grantUseShare: number;
  readonly preflightMs: number;
  readonly submitMs: number;
  readonly resendMs: number;
  readonly cancelMs: number;
  /** An electorate with the wrong size or a missing elector is replaced after this time. */
  readonly healAfterMs: number;
  /** In a mesh of two PCs: how long a peer that exited has to restart before the other peer takes over its tasks. */
  readonly restartMs: number;
  /** How long a peer that adopts a task waits for answers from the reachable electors. */
  readonly readMs: number;
  readonly syncIntervalMs: number;
  readonly advertIntervalMs: number;
  readonly progressIntervalMs: number;
  readonly drainMs: number;
  /** Retry delay after a usage limit that has no stated end. */
  readonly quotaRetryMs: number;
  /** The length of a budget day. Days are counted from the epoch, so a 24-hour day ends at midnight UTC. */
  readonly budgetDayMs: number;
  readonly keepFinishedMs: number;
  /** How long the saved work of a failed task is kept for a retry. */
  readonly keepWorkMs: number;
  /** How long a lost peer is still shown to the user. */
  readonly showLostMs: number;
  /** Delay before a peer polls after it starts or wakes up, so that it first learns what other peers have done. */
  readonly pollAfterMs: number;
  /** Time that an incompatible newer peer may need after its start to find out which repositories it can poll. */
  readonly incompatibleSettleMs: number;
  /**
   * An incompatible peer counts as gone after this time without a hello. Longer than the maximum gap between two
   * hellos.
   */
  readonly incompatibleGoneMs: number;
}

export const defaultTiming: Timing = {
  leaseMs: 4_000,
  electorLeaseMs: 4_400,
  renewIntervalMs: 1_000,
  rankDelayMs: 300,
  ballotMs: 400,
  heartbeatIntervalMs: 1_000,
  heartbeatLapseMs: 5_000,
  reportMs: 1_000,
  bidWindowMs: 250,
  stallMs: 5_000,
  offerMs: 1_000,
  assignMs: 2_000,
  replicateMs: 5_000,
  replicateFailedMs: 60_000,
  grantMs: 30_000,
  grantUseShare: 0.9,
  preflightMs: 250,
  submitMs: 10_000,
  resendMs: 1_000,
  cancelMs: 10_000,
  healAfterMs: 30_000,
  restartMs: 3_000,
  readMs: 1_000,
  syncIntervalMs: 30_000,
  advertIntervalMs: 15_000,
  progressIntervalMs: 5_000,
  drainMs: 8_000,
  quotaRetryMs: 15 * 60_000,
  budgetDayMs: 24 * 3_600_000,
  keepFinishedMs: 30 * 24 * 3_600_000,
  keepWorkMs: 14 * 24 * 3_600_000,
  showLostMs: 15 * 60_000,
  pollAfterMs: 5_000,
  incompatibleSettleMs: 2 * 60_000,
  incompatibleGoneMs: 90 * 60_000,
};
