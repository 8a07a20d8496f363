import type { WallMs } from './ids.ts';

/**
 * Limits on external input: sizes in bytes, or counts and units where the name says so. Checked during decoding, before
 * any handler runs.
 *
 * A peer must be able to store and forward everything that it accepts or derives from accepted input. So every text and
 * list has its own limit, as do unknown fields, and the largest possible summary fits in a frame. For numbers, see
 * `maxAcceptedNumber`.
 */
export const Limits = {
  /** The text of an issue in a task record: title, body and comments. */
  prompt: 64 * 1024,
  /**
   * The specialist file that is sent with a task. `origin` is the text that a follow-up copies from the original task.
   */
  specialist: 32 * 1024,
  origin: 24 * 1024,
  record: 160 * 1024,
  /** One direct frame. Large enough for the largest summary. Gossipsub drops anything above 4 MiB. */
  frame: 3 * 1024 * 1024,
  /** As large as a frame, so that everything received over a stream can be gossiped. */
  gossip: 3 * 1024 * 1024,
  /** Messages to one peer share a frame up to this size. Larger frames would delay heartbeats. */
  batch: 1024 * 1024,
  messagesPerFrame: 4096,
  /** Total size of the unknown fields of one object. A summary has about 900 objects. */
  unknownFields: 256,
  /** Size of a value that only newer versions know. See `newer.ts`. */
  newerValue: 2 * 1024,
  /** Maximum nesting depth of objects and lists. */
  levels: 32,
  /** One chunk of an attempt's log. Each byte of invalid UTF-8 expands to three bytes. */
  logPiece: 256 * 1024,
  /** Timestamps per log chunk: enough for one per second for nine hours. */
  logTimes: 32_768,
  title: 500,
  line: 500,
  reason: 2_000,
  specialties: 16,
  /** An agent's question. `answer` limits the user's answer, and `answers` the number of pairs per task. */
  question: 1_000,
  answer: 2_000,
  answers: 3,
  /** Notes per task. All their keys together fit in `unknownFields`. */
  notes: 8,
  /** Pull request states that a peer stores. */
  pulls: 1_000,
  pullsPerMessage: 100,
  /** The text that describes what blocks a pull request. */
  waitsFor: 180,
  /** Review threads that one task replies to. */
  threads: 50,
  /** Watched repositories per mesh. The mesh stores the same number of removed watches. */
  watches: 200,
  /** GitHub allows 50 characters. Some of them, such as emoji, have a length of 2 in JavaScript. */
  label: 100,
  botsPerWatch: 10,
  /** The name of the base branch for a watched repository's pull requests. */
  watchBase: 200,
  /** Open tasks per submitting PC. */
  openTasks: 500,
  electors: 5,
  /** Size of one member list entry. `members` is the number of entries, including removed members. */
  member: 1_000,
  members: 500,
  /** Removals that one admission overrides. Their hashes fit in `unknownFields`. */
  overrides: 16,
  /** The size of a checkpoint: a bundle with the commits that the base lacks, and the agent's session. */
  checkpoint: 64 * 1024 * 1024,
  /** The size of a checkpoint of finished work. Larger, because losing it would cost another agent run. */
  finishedWork: 1024 * 1024 * 1024,
  /** Checkpoints listed per attempt, for display. Only a task's latest checkpoint is ever restored. */
  checkpointsKept: 20,
  /** Attempts listed in a register. The oldest are dropped first. */
  attemptsKept: 32,
  bidsPerStory: 32,
  /** Decline causes shown for a waiting task. The rarest causes are merged. */
  declineGroups: 4,
  /** Up to this many peers per cause are listed by name. Larger groups are only counted. */
  declineNames: 5,
  storyEventsPerSummary: 64,
  /** Bid responses that an elector stores per task. */
  answersPerTask: 256,
  syncEntries: 2_000,
  /** Ended tasks that a peer stores in full. It also stores up to this many older tasks that can still be continued. */
  endedTasks: 500,
  /** Tombstones that a peer stores, about 3 MB in total. The oldest are dropped first. */
  tombstones: 5_000,
  /** Each text in a tombstone is truncated to this length. */
  tombstoneText: 200,
  /** Maximum timer delay, about 24 days. */
  timerMs: 2 ** 31 - 1,
  /** Maximum plausible cost of an attempt. Agents report their own cost, and the code that they run can falsify it. */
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
 * The bound keeps every timestamp a valid date and tolerates a wrong clock (a dead battery may reset it to 1970). It
 * also keeps counters far from overflow. Counters grow more slowly than the clock, so the successor of an accepted
 * value is also accepted, at most a moment later.
 */
export const maxAcceptedNumber = (now: WallMs): number => now + centuryMs;
