import type { AgentReport, Aptitude, Job, PublishStep, StopReason } from '../../../protocol/agent.ts';
import type { Ballot } from '../../../protocol/ballot.ts';
import type { Cause, DeclineGroup } from '../../../protocol/causes.ts';
import type { Generation } from '../../../protocol/generation.ts';
import type { Advert, DaySpend, Hello } from '../../../protocol/mesh/hello.ts';
import type { Member, MeshKey, SignedMember, Voucher } from '../../../protocol/mesh/member.ts';
import type { Gossip, Message, MessageOf, SubmitReply } from '../../../protocol/messages.ts';
import type { Draft, Repository, Sign, Task } from '../../../protocol/record.ts';
import type { Resolution } from '../../../protocol/resolution.ts';
import type { TaskState } from '../../../protocol/state.ts';
import type { Progress, RankedAnswer, StoryEvent } from '../../../protocol/summary.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type {
  BlobId,
  CommandId,
  GenerationId,
  HostId,
  PeerId,
  RunId,
  TaskId,
  TaskKey,
  WallMs,
} from '../../../protocol/values/ids.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { PullFacts, Watch, WatchKey } from '../../../protocol/watch.ts';
import type { DurableRecord } from './stored.ts';

/** Everything that can happen to a peer. Messages are decoded, verified and size-checked before they get here. */
export type Input =
  | { readonly type: 'message'; readonly from: PeerId; readonly message: Received }
  | { readonly type: 'gossip'; readonly from: PeerId; readonly gossip: ReceivedGossip }
  | { readonly type: 'peer-up'; readonly peer: PeerId; readonly hello: Hello }
  /** `hasEnded`: its PC answers, but the process is gone. */
  | { readonly type: 'peer-down'; readonly peer: PeerId; readonly hasEnded: boolean }
  /** A member has greeted this peer, but they have no protocol in common. Watched repositories are left to it. */
  | MessageOf<'incompatible-peer'>
  | { readonly type: 'timer'; readonly timer: Timer }
  | { readonly type: 'command'; readonly id: CommandId; readonly command: Command }
  | { readonly type: 'agent'; readonly run: RunId; readonly report: AgentReport }
  /**
   * The peers that are now known to have the checkpoint, out of those that should get a copy. More may follow unless
   * `isLast` is set.
   */
  | {
      readonly type: 'replicated';
      readonly run: RunId;
      readonly blob: BlobId;
      readonly holders: readonly PeerId[];
      readonly isLast: boolean;
    }
  /** The machine slept or this process was suspended, so every lease and grant must be dropped. */
  | { readonly type: 'woke'; readonly lostMs: number };

/** The driver decodes signed data and checks the signatures, so the core gets a task, or members. */
export type Received =
  | Exclude<Message, { type: 'task' | 'members' | 'log-query' | 'log-piece' }>
  | { readonly type: 'task'; readonly task: Task }
  | (Omit<MembersMessage, 'members'> & { readonly type: 'members'; readonly members: readonly Member[] });
export type MembersMessage = Omit<MessageOf<'members'>, 'type'>;
export type ReceivedGossip = Exclude<Gossip, { type: 'task' }> | { readonly type: 'task'; readonly task: Task };

export type InputOf<Type extends Input['type']> = Extract<Input, { type: Type }>;

/**
 * What the driver has to do, in list order. A `persist` must be durable before the next effect begins, unless it is
 * `lazy`: then it is written together with the next one that is not. A crash may lose it, but sync brings it back. A
 * `send` to this peer itself comes back as a message after the effects before it. Timers are never cancelled: a stale
 * one is ignored when it fires.
 */
export type Effect =
  | { readonly type: 'persist'; readonly record: DurableRecord; readonly lazy: boolean }
  | { readonly type: 'send'; readonly to: PeerId; readonly message: Message }
  | { readonly type: 'broadcast'; readonly gossip: Gossip }
  | { readonly type: 'set-timer'; readonly timer: Timer; readonly afterMs: number }
  | { readonly type: 'start-agent'; readonly job: Job }
  | { readonly type: 'publish'; readonly run: RunId; readonly step: PublishStep; readonly validMs: number }
  | { readonly type: 'tell-agent'; readonly run: RunId; readonly note: Note }
  | { readonly type: 'stop-agent'; readonly run: RunId; readonly reason: StopReason }
  /**
   * Copy the checkpoint to each of these peers, which may include this one. `replicated` inputs report the copies as
   * they arrive, and the last one comes even if copying failed. If this peer does not have the checkpoint, no copies
   * are made.
   */
  | { readonly type: 'replicate'; readonly run: RunId; readonly blob: BlobId; readonly to: readonly PeerId[] }
  /** Nobody will continue the task, so its checkpoints here can be removed, `except` one that a follow-up may need. */
  | { readonly type: 'forget-checkpoints'; readonly task: TaskId; readonly except: BlobId | null }
  /** The list of members or the key has changed. Both are needed at the next start, and the key from now on. */
  | { readonly type: 'keep-mesh'; readonly mesh: MeshState }
  /** Close all connections to this peer, once it has what was sent to it. */
  | { readonly type: 'dismiss'; readonly peer: PeerId }
  | { readonly type: 'reply'; readonly id: CommandId; readonly reply: Reply }
  /** For observers only: logs, `status`, the simulator's oracles. No behaviour may depend on it. */
  | { readonly type: 'emit'; readonly event: PeerEvent };

export interface MeshState {
  readonly key: MeshKey;
  readonly members: readonly SignedMember[];
}

export type Timer =
  | { readonly type: 'tick' }
  | { readonly type: 'advert' }
  | { readonly type: 'status' }
  | { readonly type: 'sync' }
  /** An elector's turn to try for the lease. A timer with an old `turn` is stale. */
  | { readonly type: 'elect'; readonly task: TaskId; readonly turn: number }
  | { readonly type: 'ballot'; readonly task: TaskId; readonly ballot: Ballot }
  | { readonly type: 'renew'; readonly task: TaskId; readonly ballot: Ballot }
  | { readonly type: 'leader'; readonly task: TaskId; readonly ballot: Ballot }
  | { readonly type: 'work'; readonly run: RunId }
  | { readonly type: 'preflight'; readonly nonce: string }
  | { readonly type: 'submission'; readonly task: TaskId }
  /** Resends `install` to the new electors that have not answered. */
  | { readonly type: 'install'; readonly task: TaskId; readonly generation: GenerationId }
  | { readonly type: 'adopt'; readonly request: string }
  | { readonly type: 'request'; readonly request: string }
  | { readonly type: 'offers'; readonly turn: number }
  /** The time limit for handing everything over. */
  | { readonly type: 'drain' };

export type Command =
  | { readonly type: 'submit'; readonly draft: Draft; readonly again: boolean }
  /**
   * The next round of an ended task. After a failure it continues from the saved work. `answer`: to the agent's question.
   * `words`: anything else that the agent should know.
   */
  | {
      readonly type: 'retry';
      readonly task: TaskId;
      readonly allowWorkflows?: boolean;
      readonly model?: string;
      readonly budgetUsd?: number;
      readonly timeoutMs?: number;
      readonly answer?: string;
      readonly words?: string;
    }
  /** Words for the agent that works on the task, or for the next one. */
  | { readonly type: 'note'; readonly task: TaskId; readonly note: Note }
  | { readonly type: 'cancel'; readonly task: TaskId; readonly reason: string }
  /**
   * A person declares a majority of the electors gone for good, and starts a new generation on the peers that are up.
   */
  | { readonly type: 'adopt'; readonly task: TaskId }
  /** An agent of this PC has spent this much on a review for another PC. */
  | { readonly type: 'spend'; readonly usd: number }
  /** Asks the worker to save and stop, because a person here continues the work. Repeat it until the task has ended. */
  | { readonly type: 'take'; readonly task: TaskId; readonly by: string }
  /** Take no more work until `resume`, or until that time. Running attempts continue. */
  | { readonly type: 'pause'; readonly until?: WallMs }
  /** Take work again and forget every usage limit, since it may have ended. */
  | { readonly type: 'resume' }
  /** Start work on this repository's issues automatically. Replaces an earlier watch of the same repository. */
  | { readonly type: 'watch'; readonly watch: Watch }
  | { readonly type: 'unwatch'; readonly key: WatchKey }
  /** A PC has shown that it was invited. */
  | { readonly type: 'admit'; readonly peer: PeerId; readonly name: string }
  /** Shut this peer out, or nobody if it is null, and replace the mesh's key with this one. */
  | { readonly type: 'remove-member'; readonly peer: PeerId | null; readonly key: Uint8Array }
  /** The watched repositories that this PC can read. */
  | { readonly type: 'polls'; readonly keys: readonly WatchKey[] }
  /** What a person has made of an ended task. */
  | { readonly type: 'resolve'; readonly task: TaskId; readonly resolution: Resolution }
  /** The state of these pull requests, to show it to people. */
  | { readonly type: 'pulls'; readonly pulls: readonly PullFacts[] }
  /**
   * Stop taking work, hand over running attempts, and release every lease. Answered when that is done or time is up.
   */
  | { readonly type: 'drain' };

export type Reply =
  | SubmitReply
  | { readonly type: 'cancelled' }
  /** The result is being published, which can no longer be stopped. */
  | { readonly type: 'publishing' }
  | { readonly type: 'ended' }
  | { readonly type: 'unknown-task' }
  | { readonly type: 'cancel-pending' }
  | { readonly type: Exclude<MessageOf<'note-answer'>['result'], 'publishing' | 'ended'> }
  /** No leader has answered yet. The note is passed on once there is one. */
  | { readonly type: 'note-pending' }
  | { readonly type: 'adopted'; readonly task: TaskId; readonly givenUp: readonly PeerId[] }
  /** Enough of its electors are reachable, so the task needs no adoption. */
  | { readonly type: 'has-quorum' }
  | { readonly type: 'spent' }
  | { readonly type: 'paused' }
  | { readonly type: 'resumed' }
  | { readonly type: 'watched' }
  | { readonly type: 'too-many-watches' }
  | { readonly type: 'unwatched' }
  | { readonly type: 'not-watched' }
  | { readonly type: 'admitted' }
  /** `outdated`: PCs with the first version, which are out too until they are updated. */
  | { readonly type: 'member-removed'; readonly outdated: readonly PeerId[] }
  | { readonly type: 'unknown-member' }
  | { readonly type: 'is-self' }
  | { readonly type: 'polls-noted' }
  | { readonly type: 'pulls-noted' }
  | { readonly type: 'resolved' }
  | { readonly type: 'take-sent' }
  | { readonly type: 'drained' };

export type PeerEvent =
  | { readonly type: 'peer-up'; readonly peer: PeerId; readonly name: string }
  | { readonly type: 'peer-down'; readonly peer: PeerId; readonly name: string }
  /** This peer changed its name because the other peer already had it. */
  | { readonly type: 'renamed'; readonly name: string; readonly because: PeerId }
  | { readonly type: 'member-added'; readonly peer: PeerId; readonly name: string }
  | { readonly type: 'member-removed'; readonly peer: PeerId; readonly name: string; readonly by: string }
  /** Something about the task changed that a person can see. */
  | { readonly type: 'task'; readonly task: TaskId }
  | { readonly type: 'story'; readonly task: TaskId; readonly story: StoryEvent }
  | {
      readonly type: 'lease';
      readonly task: TaskId;
      readonly change: 'won' | 'lost' | 'released' | 'sealed';
      readonly ballot: Ballot;
    }
  /** This peer is an elector of a new generation. */
  | { readonly type: 'generation'; readonly task: TaskId; readonly generation: Generation }
  /** The task had forked into two successors of one generation. This one gives way. */
  | { readonly type: 'fork-met'; readonly task: TaskId; readonly generation: Generation }
  /** Forgot an old record that never reached a majority of its electors. No peer would accept it now. */
  | { readonly type: 'never-begun'; readonly task: TaskId; readonly key: TaskKey; readonly title: string }
  /** The watches changed, or which peers poll for them. */
  | { readonly type: 'watches' }
  | { readonly type: 'attempt-started'; readonly task: TaskId; readonly attempt: number }
  | {
      readonly type: 'attempt-ended';
      readonly task: TaskId;
      readonly attempt: number;
      readonly how: string;
      /** The agent asks a person. */
      readonly question?: string;
    };

export interface Agent {
  readonly name: string;
  /** The same for all peers that share its usage limits. */
  readonly account?: string | null;
  /** Its work costs nothing more, as with a plan, so budgets for a day do not apply. */
  readonly isPrepaid?: boolean;
}

/** The properties of this run of the peer, fixed at its start. */
export interface CoreConfig {
  readonly self: PeerId;
  readonly incarnation: number;
  readonly role: 'peer' | 'client';
  readonly name: string;
  readonly host: HostId;
  readonly version: string;
  readonly specialties: readonly string[];
  readonly capacity: number;
  /** Whether this peer works only on tasks that a command asks for here while it runs. */
  readonly onlyAsked?: boolean;
  /** What runs agents here, or, if nothing can, what a person can do about it. */
  readonly executor:
    | (Agent & {
        /** The agents that take new work while this one has reached its usage limit, in that order. */
        readonly next?: readonly Agent[];
      })
    | { readonly fixes: readonly string[] };
  /**
   * The daily limits on the cost of agents, in USD. The limit for this peer is strict. The limit for the mesh relies on
   * what other peers report.
   */
  readonly budgets: { readonly dailyUsd: number | null; readonly meshDailyUsd: number | null };
  /** What confines agents here, or null if nothing does. */
  readonly sandbox?: string | null;
  readonly timing: Timing;
  /** How many ended tasks to keep in full. Default: see `Limits`. */
  readonly endedKept?: number;
  /** How many tasks that one PC has submitted can be open at a time. Default: `Limits.openTasks`. Tests use fewer. */
  readonly openTasks?: number | undefined;
  readonly addresses: () => readonly string[];
  readonly sign: Sign;
  /** Returns a number from 0 up to, but not including, 1. Seeded when runs must be reproducible. */
  readonly random: () => number;
  readonly aptitude: (repository: Repository) => Aptitude;
  /** What was kept last. Absent in the simulator's first run: nobody is listed, and the key was never changed. */
  readonly mesh?: { readonly key: MeshKey; readonly members: readonly Member[] } | undefined;
  /** For a client, from the identity of its PC. */
  readonly voucher?: Voucher | undefined;
  /** Why this PC cannot do tasks from GitHub, as far as is known now; null if it can. */
  readonly noGitHub?: (() => Cause | null) | undefined;
}

/** A peer as `status` shows it. */
export interface PeerView {
  readonly self: boolean;
  readonly connected: boolean;
  readonly lastSeenMs: number;
  readonly advert: Advert;
  /** The cost of its agents today, in UTC, or null if the peer has not reported it. */
  readonly spentTodayUsd: number | null;
}

/** How far the clock of a peer is ahead of this one's. */
export interface PeerClock {
  readonly name: string;
  readonly isHere: boolean;
  readonly aheadMs: number;
}

/** `by` and `at`: who said so and when. Null if nobody did: in an open mesh, the key is enough. */
export interface MemberView {
  readonly peer: PeerId;
  readonly name: string;
  readonly isMember: boolean;
  readonly by: string | null;
  readonly at: WallMs | null;
}

/** A peer whose connection ended without a goodbye. */
export interface LostPeerView {
  readonly peer: PeerId;
  readonly name: string;
  readonly lostAt: WallMs;
}

/** Spending as far as this peer knows. */
export interface SpendView {
  readonly here: DaySpend;
  /** Including what other peers reported for the same day. */
  readonly meshUsd: number;
  readonly budgets: CoreConfig['budgets'];
}

/** A watched repository, and the peer that polls it, or null if no live peer can read it. */
export interface WatchView {
  readonly key: WatchKey;
  readonly watch: Watch;
  readonly poller: { readonly peer: PeerId; readonly name: string } | null;
  /** Whether this peer polls it. */
  readonly isOurs: boolean;
  /** The poller has a newer program, which has no protocol in common with this one. */
  readonly isLeft?: true;
}

/** Why a task waits: too few electors are reachable, or no peer can do it. */
export type Stall =
  | { readonly type: 'unreachable'; readonly unreachable: number; readonly electors: number }
  | { readonly type: 'declined'; readonly declined: readonly DeclineGroup[] };

/** The saved work of a failed task. */
export interface KeptWork {
  /** Whether only publishing is left. */
  readonly finished: boolean;
  readonly until: WallMs;
  readonly peers: TaskView['electors'];
}

/** A task as this peer knows it. */
export interface TaskView {
  readonly task: Task;
  readonly state: TaskState;
  readonly leader: PeerId | null;
  readonly generation: Generation;
  readonly electors: readonly { readonly peer: PeerId; readonly name: string; readonly reachable: boolean }[];
  readonly stalled: Stall | null;
  /** A cancel requested here waits for a majority of the electors. */
  readonly cancelPending: boolean;
  /** What a retry of this task would continue from. Null if the task has not failed or saved nothing. */
  readonly keptWork: KeptWork | null;
  /** Each peer's answer to the last call for bids. */
  readonly answers: readonly RankedAnswer[];
  readonly progress: Progress | null;
  /** The state of its pull request. Null if it has none, or no peer has told it. */
  readonly pull: PullFacts | null;
  /** What a person has made of it since it ended. */
  readonly resolution: Resolution | null;
  readonly story: readonly StoryEvent[];
}
