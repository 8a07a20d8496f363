/**
 * All durations of the protocol, in milliseconds. Every peer of a mesh uses the same values. Tests may override them.
 */
export interface Timing {
  /**
   * How long a leader considers its lease valid, counted from just before it sent the request. See P1 and P5 in
   * docs/internals/protocol.md. Tests call this duration D_P.
   */
  readonly leaseMs: number;
  /**
   * How long an elector considers a lease valid (D_A in tests). Must be at least `leaseMs` times the maximum
   * clock drift ratio, or two leaders can overlap.
   */
  readonly electorLeaseMs: number;
  readonly renewIntervalMs: number;
  /**
   * Staggers elections: an elector of rank r waits r times this delay before it requests a lease, so that rank 0
   * usually runs unopposed.
   */
  readonly rankDelayMs: number;
  /** How long a candidate for leader waits for a majority before it retries with a higher ballot. Jitter is added. */
  readonly ballotTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly heartbeatTimeoutMs: number;
  /** How long a new leader waits for a status report from the task's assigned worker. */
  readonly workerReportTimeoutMs: number;
  readonly bidWindowMs: number;
  /** A task that gets no bid within this time counts as stalled, and the reasons are shown to the user. */
  readonly stallThresholdMs: number;
  /** A bid that led to no assignment expires after this time and can be made again. */
  readonly bidTtlMs: number;
  /**
   * A newly assigned worker must send a heartbeat or refuse within this time, or the leader gives up on the attempt.
   */
  readonly assignTimeoutMs: number;
  /** How long a worker waits for copies of its checkpoint before it continues without them. */
  readonly replicationTimeoutMs: number;
  /**
   * Replaces `replicationTimeoutMs` for the checkpoint of a failed attempt. This wait is longer, because it blocks
   * nothing and the next attempt needs the copies.
   */
  readonly failedReplicationTimeoutMs: number;
  /** How long the leader's permission to push or to open a pull request is valid. */
  readonly publishGrantMs: number;
  /** The fraction of `publishGrantMs` that the worker uses. The rest is a margin for clock drift. */
  readonly usableGrantFraction: number;
  /**
   * How long a submitter waits for answers to its `preflight` message, which asks which peers are available as
   * electors.
   */
  readonly preflightTimeoutMs: number;
  readonly submitTimeoutMs: number;
  readonly resendIntervalMs: number;
  readonly cancelTimeoutMs: number;
  /** Delay before a task's set of electors is replaced, if the set has the wrong size or an elector is missing. */
  readonly electorateRepairDelayMs: number;
  /**
   * In a mesh of two PCs: how long a peer waits for the other peer to restart after an exit, before taking over its
   * tasks.
   */
  readonly restartGraceMs: number;
  /** When a user adopts a task: how long the peer waits for the reachable electors to send their state. */
  readonly adoptReadTimeoutMs: number;
  readonly syncIntervalMs: number;
  readonly advertIntervalMs: number;
  readonly progressIntervalMs: number;
  /** Time limit for handing over work at shutdown. */
  readonly drainTimeoutMs: number;
  /** Retry delay after a usage limit that has no stated end. */
  readonly quotaRetryMs: number;
  /** How long moved work waits for another PC to test it. It is then published with its saved verdict. */
  readonly workMoveTimeoutMs: number;
  /** How long a PC counts as unfit for a repository, and how long a check that fails everywhere causes no moves. */
  readonly checkFaultMs: number;
  /** The length of a budget day. Days are counted from the epoch, so a 24-hour day ends at midnight UTC. */
  readonly budgetDayMs: number;
  /** How long an ended task is kept before it is pruned. */
  readonly endedTaskRetentionMs: number;
  /** How long the saved work of a failed task is kept for a retry. */
  readonly savedWorkRetentionMs: number;
  /**
   * A neighbour counts as absent after it has sent nothing for this long, even if its connection is open. A running peer
   * sends a keep-alive every 3 s.
   */
  readonly silenceTimeoutMs: number;
  /** How often a worker writes its claim again, and how often a PC with open tasks reads the claims. */
  readonly claimRenewIntervalMs: number;
  readonly claimReadIntervalMs: number;
  /** A claim expires once its reader has seen no change for this long, so one renewal may fail. */
  readonly claimTtlMs: number;
  /** How long a claim waits for the next attempt on its side. */
  readonly claimReleaseDelayMs: number;
  /** How long a PC leaves an answer or a retry to the side that has its saved work. */
  readonly savedWorkWaitMs: number;
  /** How long that side may claim the task while it has no free slot. */
  readonly maxReservationMs: number;
  /** How long the majority of a task's electors must be away before a PC takes the task over. */
  readonly orphanDelayMs: number;
  /** No PC takes over an older task to start it. Nobody may want it any more, or its claim may be deleted. */
  readonly orphanMaxAgeMs: number;
  /** How long a lost peer is still shown to the user. */
  readonly lostPeerDisplayMs: number;
  /**
   * Delay before a peer polls GitHub after it starts or wakes up, so that it first learns what other peers have done.
   */
  readonly initialPollDelayMs: number;
  /**
   * How long a newly seen peer with an incompatible protocol is assumed to poll every repository. The peer needs this
   * time to find out which repositories it can read.
   */
  readonly incompatiblePeerStartupMs: number;
  /**
   * A peer with an incompatible protocol counts as gone after this time without a hello message. Must exceed the
   * maximum interval between hellos.
   */
  readonly incompatiblePeerTimeoutMs: number;
}

export const defaultTiming: Timing = {
  leaseMs: 4_000,
  electorLeaseMs: 4_400,
  renewIntervalMs: 1_000,
  rankDelayMs: 300,
  ballotTimeoutMs: 400,
  heartbeatIntervalMs: 1_000,
  heartbeatTimeoutMs: 5_000,
  workerReportTimeoutMs: 1_000,
  bidWindowMs: 250,
  stallThresholdMs: 5_000,
  bidTtlMs: 1_000,
  assignTimeoutMs: 2_000,
  replicationTimeoutMs: 5_000,
  failedReplicationTimeoutMs: 60_000,
  publishGrantMs: 30_000,
  usableGrantFraction: 0.9,
  preflightTimeoutMs: 250,
  submitTimeoutMs: 10_000,
  resendIntervalMs: 1_000,
  cancelTimeoutMs: 10_000,
  electorateRepairDelayMs: 30_000,
  restartGraceMs: 3_000,
  adoptReadTimeoutMs: 1_000,
  syncIntervalMs: 30_000,
  advertIntervalMs: 15_000,
  progressIntervalMs: 5_000,
  drainTimeoutMs: 8_000,
  quotaRetryMs: 15 * 60_000,
  workMoveTimeoutMs: 30 * 60_000,
  checkFaultMs: 24 * 3_600_000,
  budgetDayMs: 24 * 3_600_000,
  endedTaskRetentionMs: 30 * 24 * 3_600_000,
  savedWorkRetentionMs: 14 * 24 * 3_600_000,
  silenceTimeoutMs: 20_000,
  claimRenewIntervalMs: 2 * 60_000,
  claimReadIntervalMs: 30_000,
  claimTtlMs: 5 * 60_000,
  claimReleaseDelayMs: 30_000,
  savedWorkWaitMs: 5 * 60_000,
  maxReservationMs: 30 * 60_000,
  orphanDelayMs: 60_000,
  orphanMaxAgeMs: 14 * 24 * 3_600_000,
  lostPeerDisplayMs: 15 * 60_000,
  initialPollDelayMs: 5_000,
  incompatiblePeerStartupMs: 2 * 60_000,
  incompatiblePeerTimeoutMs: 90 * 60_000,
};
