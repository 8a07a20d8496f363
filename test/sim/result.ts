/** The options and results of a seeded run: the simulator's interface for its tools and tests. */

import type { Cause } from '../../src/protocol/causes.ts';
import { latestRelease } from '../support/programs/releases.ts';

export const Profiles = [
  'calm',
  'distant',
  'rough',
  'hostile',
  'rechecks',
  'members',
  'commuter',
  'nights',
  'vendor',
] as const;
/**
 * How many faults occur: none, none but slow answers, those of a bad day, or all kinds all the time. `members` has
 * invitations, removals and cuts instead of tasks. `rechecks` is `hostile` with rechecks among its tasks. `commuter` is
 * a week with a laptop that leaves home. In `nights`, all PCs are off at night, and any of them are on in the morning.
 * In `vendor`, the PCs are healthy, and their models have outages and limits.
 */
export type Profile = (typeof Profiles)[number];

/** The previous release, or a `later` version with an outcome that today's version does not know. */
export const OtherVersions = [latestRelease, 'later'] as const;
export type OtherVersion = (typeof OtherVersions)[number];

/**
 * What a PC cannot run. `tests`: it lacks a library that the tests need. `job`: it lacks a program that only a second job
 * of CI needs. `some tests`: two tests skip themselves there, so nothing fails. `all but its command`: its own `verify`
 * runs only the tests.
 */
export type Lack = 'tests' | 'job' | 'some tests' | 'all but its command';

/** The hardware and settings of one PC. */
export interface Pc {
  readonly name: string;
  readonly specialties: readonly string[];
  readonly capacity: number;
  /** At speed 2, a PC has twice the idle cores, and its attempts take half the time. */
  readonly speed: number;
  readonly lacks?: Lack;
  /** An `author` has a `verify` that only it can run. A `borrower` tries that command beside its own checks. */
  readonly commandRole?: 'author' | 'borrower';
  readonly hasSandbox?: boolean;
}

export interface RunOptions {
  readonly seed: number;
  readonly profile: Profile;
  /** 0 = chosen by the seed. */
  readonly peers: number;
  /** 0 = chosen by the seed. */
  readonly tasks: number;
  /** The virtual length of the phase with faults and submissions. */
  readonly durationMs: number;
  /** Given to the peers in turn. Empty = every peer is `general`. */
  readonly specialties?: readonly string[];
  /** A person's own PCs, instead of `peers` and `specialties`. Their tasks are an even mix of their specialties. */
  readonly pcs?: readonly Pc[];
  /** Whether all tasks are submitted at once. */
  readonly isBacklog?: boolean;
  /** How long a task takes at speed 1, instead of the profile's range. */
  readonly workMs?: readonly [low: number, high: number];
  /** Some of the peers have this version. */
  readonly beside?: OtherVersion;
  /** Whether to measure the size of every message with the product's codec. */
  readonly traffic?: boolean;
  /** Called from time to time with the virtual progress, from 0 to 1. */
  readonly onProgress?: (done: number, tasksEnded: number) => void;
}

/** `invariant` is a name such as `I3`. */
export interface Violation {
  readonly invariant: string;
  readonly atMs: number;
  readonly text: string;
}

/** One attempt on one worker, in true time. `endedMs` is null while it runs. */
export interface AttemptSpan {
  readonly number: number;
  readonly worker: string;
  readonly startedMs: number;
  readonly endedMs: number | null;
  readonly how: string | null;
  /** The last answer of each peer to the call for this attempt. */
  readonly answers?: readonly AuctionAnswer[];
  /** Whether it has started from the saved work of an earlier attempt. */
  readonly isResumed?: boolean;
  /** Why the leader has given it up, such as `no heartbeat for 3.0 s`. */
  readonly lapseReason?: string;
}

export interface AuctionAnswer {
  readonly peer: string;
  readonly atMs: number;
  /** Null if the peer has declined. */
  readonly score: number | null;
  readonly declineCause?: Cause;
}

/** The time in which a peer believed that it led. */
export interface LeaderSpan {
  readonly peer: string;
  readonly fromMs: number;
  readonly untilMs: number | null;
}

export interface TaskHistory {
  readonly id: string;
  readonly title: string;
  readonly state: string;
  readonly submittedMs: number;
  readonly endedMs: number | null;
  /** How long its agent takes at speed 1, without interruptions. */
  readonly workMs: number;
  /** How long the forge took to accept its result, whatever the PC's speed. */
  readonly forgeMs: number;
  readonly specialty: string | null;
  /** Whether only a PC with that specialty may take the task. */
  readonly isSpecialtyRequired: boolean;
  /** As it was submitted. */
  readonly priority: string;
  readonly isVerified: boolean;
  readonly attempts: readonly AttemptSpan[];
  readonly leaders: readonly LeaderSpan[];
  readonly pullRequests: number;
}

export interface FaultSpan {
  readonly kind: string;
  readonly peers: readonly string[];
  readonly fromMs: number;
  readonly untilMs: number | null;
}

export interface Traffic {
  readonly messages: number;
  readonly bytes: number;
  readonly messagesByPeer: Readonly<Record<string, number>>;
  readonly bytesByPeer: Readonly<Record<string, number>>;
  /** Without those that idle peers send, and without those with which the peers found each other. */
  readonly taskMessages: number;
  /** Measured during a time without tasks at the end of the run. */
  readonly idleBytesPerPeerPerSecond: number;
  readonly idleMessagesPerPeerPerSecond: number;
}

export interface AgentTime {
  readonly totalMs: number;
  /** The part of it in which an agent did what another agent had already done. */
  readonly repeatedMs: number;
}

/** How many tasks have needed each exception, by a name such as `I8 fork`. */
export type ExceptionCounts = Readonly<Record<string, number>>;

export interface NoteCounts {
  /** The notes that a peer has confirmed, also as pending. */
  readonly accepted: number;
  /** Those of them that the result of their request lacks. */
  readonly unheard: number;
}

export interface RunResult {
  readonly seed: number;
  readonly profile: Profile;
  readonly peers: readonly string[];
  readonly pcs: readonly Pc[];
  readonly virtualMs: number;
  readonly events: number;
  readonly violations: readonly Violation[];
  readonly exceptions?: ExceptionCounts;
  /** Absent unless the run checks I38. */
  readonly notes?: NoteCounts;
  readonly occurred: Readonly<Record<NamedEvent, number>>;
  /** A hex hash over all events in order. The same seed gives the same hash in every process. */
  readonly trace: string;
  /** The events relevant to the first violation, oldest first. Empty if there is none. */
  readonly lastEvents: readonly string[];
  readonly tasks: readonly TaskHistory[];
  readonly faults: readonly FaultSpan[];
  /** The times from the loss of a worker (crash, pause, sleep, cut) to the start of the next attempt. */
  readonly failoversMs: readonly number[];
  /** The same for failovers during which the task's electors had no majority for a while. */
  readonly headlessFailoversMs: readonly number[];
  /** Absent if the run has no virtual agents. */
  readonly agentTime?: AgentTime;
  readonly traffic: Traffic | null;
}

/** The situations that a swarm of hostile runs must meet to have tested them. */
export const NamedEvents = [
  'lease-lost-while-publishing',
  'late-push-refused',
  'generation-moved',
  'restart-with-live-lease',
  'duplicate-records-met',
  'woke-with-held-lease',
  'two-pc-takeover',
  'orphan-taken-over',
  'fork-met',
  'merged-before-late-push',
  'resumed-from-checkpoint',
  'retry-went-on',
  'question-answered',
  'two-answers-met',
  'follow-up-published',
  'follow-up-noticed-twice',
  'handed-over-for-quota',
  'task-budget-spent',
  'disk-lost',
  'end-learned-from-tombstone',
  'next-round-after-pruning',
  'too-many-open',
  'work-moved',
  'bug-found-after-move',
  'priority-changed',
] as const;
export type NamedEvent = (typeof NamedEvents)[number];
