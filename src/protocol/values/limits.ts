import type { WallMs } from './ids.ts';

/**
 * Limits on input from outside, in bytes unless the name says otherwise. Checked when decoding, before any handler.
 *
 * Whatever a peer accepts, it must be able to store and send on, including everything it derives from it. So every text
 * and list has its own limit, as do unknown fields, and the largest possible summary fits into a frame. For numbers,
 * see `greatestNumber`.
 */
export const Limits = {
  /** The text of an issue in a task record: title, body and comments. */
  prompt: 64 * 1024,
  /** The file of a specialist that travels with a task, and what a follow-up repeats of the first task. */
  specialist: 32 * 1024,
  origin: 24 * 1024,
  record: 160 * 1024,
  /** One direct frame. It fits the largest summary. Gossipsub drops anything above 4 MiB. */
  frame: 3 * 1024 * 1024,
  /** As large as a frame, so that everything received over a stream can be gossiped. */
  gossip: 3 * 1024 * 1024,
  /** Messages to one peer share a frame up to this size. A larger one would delay heartbeats. */
  batch: 1024 * 1024,
  messagesPerFrame: 4096,
  /** All unknown fields of one object together. A summary has about 900 objects. */
  unknownFields: 256,
  /** A value that only newer programs know: see `newer.ts`. */
  newerValue: 2 * 1024,
  /** How deeply objects and lists may be nested. */
  levels: 32,
  /** A piece of an attempt's log in one message. Each byte that is not valid text becomes three. */
  logPiece: 256 * 1024,
  /** How many times such a piece has: one for each second of nine hours. */
  logTimes: 32_768,
  title: 500,
  line: 500,
  reason: 2_000,
  specialties: 16,
  /** An agent's question, a person's answer, and how many of them a task remembers. */
  question: 1_000,
  answer: 2_000,
  answers: 3,
  /** How many notes people can leave for one task. The keys of all of them fit into `unknownFields`. */
  notes: 8,
  /** How many pull requests a peer remembers the state of, and how many it sends at once. */
  pulls: 1_000,
  pullsPerMessage: 100,
  /** What a pull request waits for. */
  waitsFor: 180,
  /** How many review threads one task answers. */
  threads: 50,
  /** How many repositories a mesh watches. It remembers as many removed ones. */
  watches: 200,
  /** GitHub allows 50 characters. Some of them, such as emoji, have a length of 2 in JavaScript. */
  label: 100,
  botsPerWatch: 10,
  /** The name of the branch that a watched repository's pull requests go to. */
  watchBase: 200,
  /** How many tasks that one PC has submitted can be open at a time. */
  openTasks: 500,
  electors: 5,
  /** One entry of the list of members, and how many it has, with those that were removed. */
  member: 1_000,
  members: 500,
  /** How many removals one admission overrides. Their hashes fit into `unknownFields`. */
  overrides: 16,
  /** The size of a checkpoint: a bundle with the commits that the base lacks, and the agent's session. */
  checkpoint: 64 * 1024 * 1024,
  /** The same for finished work that waits to be published. Losing it would cost another run of the agent. */
  finishedWork: 1024 * 1024 * 1024,
  /** How many checkpoints of an attempt a register lists, for people. Only the last one of a task is ever used. */
  checkpointsKept: 20,
  /** How many attempts a register lists. The oldest are dropped first. */
  attemptsKept: 32,
  bidsPerStory: 32,
  /** How many causes are shown for a waiting task. The rarest ones are combined. */
  declineGroups: 4,
  /** Up to this many peers per cause are listed by name. Larger groups are only counted. */
  declineNames: 5,
  storyEventsPerSummary: 64,
  /** How many peers' answers an elector keeps for a task. */
  answersPerTask: 256,
  syncEntries: 2_000,
  /** How many ended tasks a peer keeps in full. It keeps as many older ones that somebody may still continue. */
  endedTasks: 500,
  /** How many pruned tasks a peer remembers, newest first. They take about 3 MB. */
  tombstones: 5_000,
  /** The length at which a tombstone cuts each text of its task. */
  tombstoneText: 200,
  /** The longest delay of a timer, 24 days. */
  timerMs: 2 ** 31 - 1,
  /** The highest believable cost of an attempt. Agents report their own cost, and what they run can falsify it. */
  attemptUsd: 100_000,
  /** The highest believable number of tokens in one run or call. */
  tokens: 1_000_000_000_000,
  /** The maximum of any sum of costs, so that it always stays a valid number. */
  sumUsd: 1_000_000_000,
} as const;

const centuryMs = 100 * 365.25 * 24 * 3_600_000;

/**
 * No number from another peer may be greater than this: the current time in ms plus a century.
 *
 * This keeps every time a valid date, however wrong the sender's clock is (after a dead battery it may say 1970). It
 * also keeps counters far from overflow. They grow by one at a time, more slowly than the clock, so the value after an
 * accepted one is accepted too, a moment later at the latest.
 */
export const greatestNumber = (now: WallMs): number => now + centuryMs;
