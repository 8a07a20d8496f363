/** The situations in which an invariant does not hold. Labels such as C7 name rules in docs/internals/protocol.md. */
export const Exceptions = {
  /**
   * Each history of a forked task has its own leader, assignments, grants, checkpoints, budget and notes. A PC may work
   * on one history while it leads the other, or shows the other's end. A result or another end may replace a failure or
   * a cancellation. A retry may continue the work of either history, or none.
   */
  fork: ['I1', 'I6', 'I8', 'I9', 'I10', 'I12', 'I13', 'I14', 'I17'],
  /**
   * A person pushes to the branch that one history has published, so the other history uses a second branch. Both open
   * a pull request within 30 s.
   */
  'fork-race': ['I3'],
  /** An attempt or a retry continues work that a displaced worker has offered (C7), and that no majority has stored. */
  'salvaged-work': ['I10', 'I13'],
  /** Somebody has also submitted the key with `--again`. A retry may then get that round, which starts from scratch. */
  'submitted-again': ['I13'],
  /** The worker has handed its lease over, and has won it back from a slow elector before its agent starts. */
  'lease-won-back': ['I14'],
  /** The work has reached a limit of W3, or several PCs have already tested one task of the repository in vain (W4). */
  'move-limit': ['I27'],
  /** A forked task has changed its electors in the last 30 s. The losing history may still assign an attempt. */
  'histories-meet': ['I31'],
  /**
   * The network was cut, or the holder woke, in the last 30 s. The other PCs cannot tell that holder from a dead one.
   */
  failover: ['I31'],
  /**
   * A PC sleeps, crashes or loses the internet after its agent has finished, and before the end is in the claim or on
   * every member's disk. Another agent does the work again, and the person pays for both.
   */
  'end-unwritten': ['I32'],
  /**
   * I33: the next worker has started or woken in the last 30 s. It does not know that the holder was only out of reach,
   * and continues the last committed checkpoint. I34: the PC with the saved work has been available for less than 90 s.
   */
  'just-started': ['I33', 'I34'],
  /** A PC comes or goes, or the network is cut, between the holder's stop and the next attempt. */
  'further-fault': ['I33'],
  /**
   * Finished work has waited for a free PC for more than 30 minutes, and has lost its claim (C9). A PC that is out of
   * reach does the work again, and the person pays for both.
   */
  'moved-work': ['I33'],
  /**
   * A person cancels the task on the holder's PC, which can reach neither the other PCs nor the git server. Once its claim
   * has expired, another PC starts again. When the PCs meet, the cancel stops that agent, or a result gets a warning.
   */
  'cancel-unheard': ['I33'],
  /** After a takeover, the checkpoint of a PC that was off wins. */
  'absent-checkpoint': ['I33'],
  /**
   * The next attempt was assigned before the holder had woken and reconnected, at most 30 s after the wake. Or the
   * holder is stopped within a minute of its wake, and another PC has saved work since the holder's attempt began (C7).
   */
  'holder-slept': ['I33'],
  /**
   * The request has a later round, so no PC takes the orphan over (O2). The status shows the old task as waiting until
   * its electors are back.
   */
  'later-round': ['I35'],
  /** The claim was less than 5 s old, so the other PC's read may have missed it. */
  'young-claim': ['I36'],
  /** A claim has expired for the PC that takes the task over, but not yet for the poller (O2). */
  'expired-claim': ['I37'],
  /**
   * The PC has taken the task over for its own attempt, to go on with it or to record its end, which needs no poll
   * (O1). If that attempt fails before a poll succeeds, the next attempt starts.
   */
  'running-agent': ['I37'],
  /** The PC on which the request was typed has no internet, or sleeps or goes off within 50 s. */
  'request-unwritten': ['I39'],
  /** Finished work has moved to a PC that can test or publish it. That PC repairs it with the models that it has. */
  'moved-for-tests': ['I42'],
} as const satisfies Record<string, readonly string[]>;
export type Exception = keyof typeof Exceptions;

/** An exception covers only the invariants that it lists, so no oracle can widen it unnoticed. */
export const covers = (exception: Exception, invariant: string): boolean =>
  Exceptions[exception].some((listed) => listed === invariant);
