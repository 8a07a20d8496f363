import type { WallMs } from './ids.ts';

/**
 * Limits on external input. A limit written with `* 1024` is a size in bytes, a limit on a short text is a string
 * length, and a limit on a list counts items. Decoding checks these limits before any handler runs.
 *
 * A peer must be able to store and forward everything that it accepts. So every text and list has its own limit, and
 * the largest possible message fits in a frame. `maxAcceptedNumber` limits numbers.
 */
export const Limits = {
  /** The text of an issue in a task record: title, body and comments. */
  prompt: 64 * 1024,
  /** The definition file of a custom specialist (an agent's role) that is sent with a task. */
  specialist: 32 * 1024,
  /** The text that a follow-up task copies from the original task. */
  originalTaskText: 24 * 1024,
  /** An encoded task record. */
  record: 160 * 1024,
  /**
   * One frame: a batch of messages sent directly to a peer. Fits the largest task summary. Gossipsub drops anything
   * above 4 MiB.
   */
  frame: 3 * 1024 * 1024,
  /** One gossip message. As large as a frame, so that every directly received message can be gossiped. */
  gossip: 3 * 1024 * 1024,
  /** Messages to one peer share a frame up to this size. Larger frames would delay heartbeats. */
  batch: 1024 * 1024,
  messagesPerFrame: 4096,
  /**
   * Total size in bytes of the unknown fields of one object. Small, because a task summary can contain about 900
   * objects.
   */
  unknownFields: 256,
  /** Size of a union variant that only newer issue-mesh versions know. See `newer.ts`. */
  newerValue: 2 * 1024,
  nestingDepth: 32,
  /**
   * One chunk of an attempt's log. The chunk can be three times as large when sent, because each invalid UTF-8 byte
   * becomes a three-byte replacement character.
   */
  logChunk: 256 * 1024,
  /** Timestamps per log chunk: enough for one per second for nine hours. */
  logTimestamps: 32_768,
  title: 500,
  /** A one-line text, such as a progress message. */
  line: 500,
  reason: 2_000,
  specialties: 16,
  /** An agent's question to the user. */
  question: 1_000,
  /** An agent's plan, which a user must approve. */
  plan: 16_000,
  /** The parts of one plan. */
  parts: 8,
  /** The title of a part, which becomes that of an issue. A forge allows 255 characters. */
  partTitle: 200,
  /** The text of a note, or of an entry in a task's `answers`. A longer text has its excerpt there. */
  answer: 2_000,
  /** A whole message from a terminal or the page. */
  reply: 24 * 1024,
  /** All questions and replies of a task together. */
  replyTexts: 32 * 1024,
  replies: 50,
  /** The passages of a task's conversation. */
  passages: 1_000,
  /** The entries of a task's `answers`. */
  questionsPerTask: 3,
  /** Notes (users' messages) per task. The keys of all notes together must fit in `unknownFields`. */
  notes: 8,
  /** Pull request states that a peer stores. */
  pulls: 1_000,
  pullsPerMessage: 100,
  /** The text that describes what blocks a pull request. */
  mergeBlockerText: 180,
  /** Review threads that one task replies to. */
  reviewThreads: 50,
  /** The failed CI checks whose whole logs an agent gets. */
  checkLogs: 5,
  /** Watched repositories per mesh. The mesh also remembers up to this many removed repositories. */
  watches: 200,
  /** A label name. GitHub allows 50 characters, and an emoji has a length of 2 in JavaScript. */
  label: 100,
  botsPerWatch: 10,
  /** The other repositories that a task may read. */
  otherRepositories: 4,
  /** The largest `maxOpen` of a watch. */
  maxOpen: 100,
  /** The name of the base branch for a watched repository's pull requests. */
  baseBranchName: 200,
  /** The address of a forge. It must fit in `unknownFields`. */
  serverUrl: 200,
  /** Open tasks per submitting PC. */
  openTasks: 500,
  electors: 5,
  /** A claim at the git server, in bytes. It keeps the newest ends that fit. */
  claim: 512 * 1024,
  endsPerClaim: 50,
  openTasksPerClaim: 8,
  /** Repositories in an advert's `polled`. */
  polledPerAdvert: 8,
  peersPerClaim: 64,
  /** Size of one member list entry, in bytes. */
  memberEntry: 1_000,
  /** Entries in the member list, including removed members. */
  members: 500,
  /**
   * When a removed peer is readmitted, the new member entry can cancel this many earlier removals. The hashes of those
   * removals must fit in `unknownFields`.
   */
  overriddenRemovals: 16,
  /** The size of a checkpoint: a git bundle with the agent's commits, and the agent's session. */
  checkpoint: 64 * 1024 * 1024,
  /** The size of a checkpoint of finished work. Larger, because losing it would cost another agent run. */
  finishedCheckpoint: 1024 * 1024 * 1024,
  /** Checkpoints listed per attempt, for display. Only a task's latest checkpoint is ever restored. */
  checkpointsPerAttempt: 20,
  /** Attempts listed in a task's state. The oldest are dropped first. */
  attemptsPerState: 32,
  /** Bid responses in one task summary. */
  bidsPerSummary: 32,
  /** Distinct reasons shown for why peers decline a waiting task. The rarest reasons are merged. */
  declineGroups: 4,
  /** Declining peers listed by name per reason. A larger group is shown only as a count. */
  declineNames: 5,
  historyEventsPerSummary: 64,
  /** Bid responses that an elector stores per task. */
  bidResponsesPerTask: 256,
  syncEntries: 2_000,
  /** Ended tasks that a peer stores in full. It also stores up to this many older tasks that can still be continued. */
  endedTasks: 500,
  /**
   * Tombstones (short records of pruned tasks) that a peer stores, about 3 MB in total. The oldest are dropped first.
   */
  tombstones: 5_000,
  /** Each text in a tombstone is truncated to this length. */
  tombstoneText: 200,
  /** Maximum timer delay, about 24 days. */
  timerMs: 2 ** 31 - 1,
  /** Maximum plausible cost of an attempt. Agents report their own cost, so the value is untrusted. */
  attemptUsd: 100_000,
  /** Maximum plausible number of tokens in one run or call. */
  tokens: 1_000_000_000_000,
  /** Cap on any sum of costs, so that the sum stays a valid number. */
  sumUsd: 1_000_000_000,
} as const;

const centuryMs = 100 * 365.25 * 24 * 3_600_000;

/**
 * Returns the largest number accepted from another peer: the current time in ms plus a century.
 *
 * The bound keeps every timestamp a valid date, even if a dead clock battery has reset this PC's time to 1970. The
 * bound also keeps counters far from overflow. It rises faster than any counter, so a peer can always increment a
 * counter that it has accepted.
 */
export const maxAcceptedNumber = (now: WallMs): number => now + centuryMs;
