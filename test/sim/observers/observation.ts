import type { Command, PeerEvent, Reply, TaskView, WatchView } from '../../../src/peer/core/step/io.ts';
import type { StoredRegister } from '../../../src/peer/core/step/stored.ts';
import type { Verdict } from '../../../src/project/judge/verdict.ts';
import type { AgentReport, Job, PublishStep, StopReason } from '../../../src/protocol/agent.ts';
import type { Cause } from '../../../src/protocol/causes.ts';
import type { SalvagedWork } from '../../../src/protocol/checkpoint.ts';
import type { Version } from '../../../src/protocol/coordination/ballot.ts';
import type { BidAnswer } from '../../../src/protocol/coordination/bids.ts';
import type { Claim, ClaimHolder } from '../../../src/protocol/coordination/claim.ts';
import type { Task } from '../../../src/protocol/record.ts';
import type { TaskState } from '../../../src/protocol/state.ts';
import type { Tombstone } from '../../../src/protocol/tombstone.ts';
import type { Note } from '../../../src/protocol/values/attempt/notes.ts';
import type { BlobId, CommitId, PeerId, RunId, TaskId, TaskKey } from '../../../src/protocol/values/ids.ts';
import type { Watch, WatchEntry, WatchKey } from '../../../src/protocol/watching/watch.ts';
import type { Pc } from '../result.ts';

type OfEvent<Type extends PeerEvent['type']> = Extract<PeerEvent, { type: Type }>;

export type PeerChange = 'started' | 'crashed' | 'left' | 'paused' | 'continued' | 'slept' | 'woke';

/** The time and the day on the peer's own wall clock, and the peer's daily budget. */
interface Means {
  readonly wallMs: number;
  readonly day: number;
  readonly dailyUsd: number | null;
}

/** What an observer with true time sees of peers: their effects, never their internal state. */
type PeerObservation =
  /**
   * `leases`: those held when it fell asleep, or those live on its disk when it started. `openTasks`: how many tasks may be
   * open at once that were submitted on one PC, if that is not the usual number.
   */
  | {
      readonly type: 'peer';
      readonly change: PeerChange;
      readonly leases: number;
      readonly openTasks?: number | undefined;
      readonly specialties?: readonly string[] | undefined;
      /** At a start: the tasks whose end is on its disk. An end is written lazily, so a crash can lose it. */
      readonly storedEnds?: readonly TaskId[] | undefined;
    }
  /** Without the internet, a PC reaches neither the forge nor a model. */
  | { readonly type: 'internet'; readonly isOnline: boolean }
  /** The peer has lost its disk and never comes back. `by` is its replacement. */
  | { readonly type: 'replaced'; readonly by: string }
  /** A task's record is on a disk, or about to be. */
  | { readonly type: 'record'; readonly task: Task }
  /** An elector's vote is durable. */
  | { readonly type: 'register'; readonly task: TaskId; readonly register: StoredRegister }
  /** This peer tells another one which state a version has. */
  | { readonly type: 'said'; readonly task: TaskId; readonly version: Version; readonly state: TaskState }
  /** This peer shows people that the task has ended. */
  | { readonly type: 'told-end'; readonly task: TaskId; readonly state: TaskState }
  /** A peer has stored an offer of salvaged work, together with the task's state. */
  | { readonly type: 'salvage-kept'; readonly task: TaskId; readonly state: TaskState; readonly salvaged: SalvagedWork }
  /** The peer has pruned the task, or has heard that another peer has, and keeps only the tombstone. */
  | { readonly type: 'pruned'; readonly tombstone: Tombstone }
  /** This peer believes that it leads, as do all peers in `leaders`, which includes itself. */
  | { readonly type: 'leads'; readonly task: TaskId; readonly leaders: readonly string[] }
  /** This peer answers a call for bids. */
  | { readonly type: 'answered'; readonly task: TaskId; readonly attempt: number; readonly answer: BidAnswer }
  /** This peer answers a call for bids without a bid. */
  | { readonly type: 'declined'; readonly task: TaskId; readonly why: Cause }
  /** The git server has accepted this peer's claim. `replaced` held the claim until then. */
  | { readonly type: 'claim-written'; readonly replaced: ClaimHolder | null; readonly claim: Claim }
  | OfEvent<'lease'>
  | OfEvent<'generation'>
  | OfEvent<'taken-over'>
  | OfEvent<'fork-met'>
  | ({
      readonly type: 'agent-started';
      readonly job: Job;
      /** The normal slots that are in use. */
      readonly running: number;
      readonly capacity: number;
      readonly extraSlots?: { readonly used: number; readonly available: number };
    } & Means)
  /** The agent side gets a note. Whether the agent hears it is in its reports. */
  | { readonly type: 'agent-told'; readonly run: RunId; readonly note: Note }
  | { readonly type: 'agent-stopped'; readonly run: RunId; readonly reason: StopReason }
  | { readonly type: 'agent-ended'; readonly run: RunId; readonly how: string }
  /** An agent's cost has increased, whether or not it is ever reported. */
  | ({ readonly type: 'spent'; readonly run: RunId; readonly usd: number } & Means)
  /** The core has received an agent's report, and will carry out the effects unless the process dies first. */
  | ({ readonly type: 'told'; readonly run: RunId; readonly report: AgentReport } & Means)
  /** The day's spending is on disk. */
  | { readonly type: 'counted'; readonly day: number; readonly usd: number }
  | { readonly type: 'limited'; readonly agent: string; readonly untilMs: number }
  /** A checkpoint is on disk, its own or a copy. */
  | { readonly type: 'checkpoint-kept'; readonly task: TaskId; readonly blob: BlobId }
  /**
   * The core does not need the checkpoints any more. `wallMs` is its own wall clock. `dropsSession`: the newest one goes
   * too, in a version that promises to keep a published session.
   */
  | {
      readonly type: 'checkpoints-removed';
      readonly task: TaskId;
      readonly wallMs: number;
      readonly dropsSession?: boolean;
    }
  /** An attempt continues from the saved work of an earlier one. */
  | { readonly type: 'went-on'; readonly run: RunId; readonly blob: BlobId }
  /**
   * The checks have run. `saved` came with the work, `hadSandbox` is about the PCs that have moved it, and `chosen` is the
   * verdict that this attempt will publish. `ablePcs` can judge every check.
   */
  | {
      readonly type: 'checked';
      readonly run: RunId;
      readonly task: Task;
      readonly own: Verdict;
      readonly saved: { readonly verdict: Verdict; readonly hadSandbox: boolean } | null;
      readonly chosen: Verdict;
      readonly hasSandbox: boolean;
      readonly ablePcs: readonly Pc[];
    }
  | { readonly type: 'wants-grant'; readonly run: RunId; readonly step: PublishStep }
  /** A grant to start `step`, valid until this true time. */
  | { readonly type: 'granted'; readonly run: RunId; readonly step: PublishStep; readonly untilMs: number }
  /** At the end of the run: the phase in which this peer knows the task, or null if it does not know it. */
  | { readonly type: 'shows'; readonly task: TaskId; readonly phase: string | null }
  /** From time to time: the tasks that have not ended, as far as this peer knows. None while it is off or asleep. */
  | {
      readonly type: 'shows-open-tasks';
      readonly tasks: readonly Pick<TaskView, 'task' | 'cancelPending' | 'stalled' | 'answers'>[];
    }
  /** At the end of the run: a task that is done. */
  | { readonly type: 'shows-result'; readonly view: Pick<TaskView, 'task' | 'state' | 'story'> }
  /** After a holiday: what this peer knows about a task whose pull request was merged before. */
  | { readonly type: 'shows-merged-task'; readonly task: TaskId; readonly resolution: string | null }
  /** At the end of the run: what this peer knows about a task that a person has dismissed on a PC that was alone. */
  | { readonly type: 'shows-dismissed-task'; readonly task: TaskId; readonly resolution: string | null }
  /** At the end of the run: from now on, a stolen PC must get nothing. `members`: what each living peer knows. */
  | { readonly type: 'shut-out'; readonly members: Readonly<Record<string, string>> }
  /** The thief gets a message. */
  | { readonly type: 'leaked'; readonly from: string; readonly what: string }
  /** The peer has another entry for a watched repository. */
  | { readonly type: 'watch-kept'; readonly entry: WatchEntry }
  | { readonly type: 'asked'; readonly id: string; readonly command: Command }
  | { readonly type: 'replied'; readonly id: string; readonly reply: Reply };

/** What happens at the forge. `place` is a branch in a repository. `by` is null for people. */
type ForgeObservation =
  | {
      readonly type: 'pushed';
      readonly place: string;
      readonly by: RunId | null;
      readonly commit: CommitId;
      /** The tip of a pull request's branch on which the commit builds. Null for a commit from the default branch. */
      readonly parent: CommitId | null;
      readonly replaced: CommitId | null;
      readonly accepted: boolean;
    }
  /** `by` is null for people and other meshes. */
  | { readonly type: 'pull-opened'; readonly place: string; readonly number: number; readonly by: RunId | null }
  | { readonly type: 'pull-ended'; readonly place: string; readonly number: number; readonly how: 'merged' | 'closed' }
  | { readonly type: 'issue-closed'; readonly key: TaskKey }
  | { readonly type: 'branch-removed'; readonly place: string; readonly by: RunId | null };

/** What happens to the network. */
type NetworkObservation =
  | {
      readonly type: 'cut';
      readonly id: number;
      readonly kind: string;
      readonly peers: readonly string[];
      /** The other side. */
      readonly others: readonly string[];
    }
  | { readonly type: 'healed'; readonly id: number };

/** After the faults: what the running peers know of watched repositories, and can read. */
interface WatchedObservation {
  readonly type: 'watched';
  /** The last edit, made after the faults. */
  readonly last: Watch | null;
  readonly peers: readonly {
    readonly peer: string;
    readonly watches: readonly WatchView[];
    readonly reads: readonly WatchKey[];
  }[];
  /** A peer with a newer program, which nobody can talk to and which reads every repository. Null if there is none. */
  readonly newer: PeerId | null;
  /** The issues and pull requests that should have started work. */
  readonly labelled: readonly { readonly watch: WatchKey; readonly key: TaskKey; readonly isKnown: boolean }[];
}

export type Observation =
  | ({ readonly at: number; readonly peer: string } & PeerObservation)
  | ({ readonly at: number } & (ForgeObservation | NetworkObservation | WatchedObservation));
export type ObservationOf<Type extends Observation['type']> = Extract<Observation, { type: Type }>;

/** Oracles, histories and traces are all based on what they observe, in order. */
export interface Observer {
  see(observation: Observation): void;
}

export const attemptOfRun = (run: RunId): number => Number(run.slice(run.lastIndexOf('/') + 1));
