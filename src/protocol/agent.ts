import type { Cause } from './causes.ts';
import type { Checkpoint, SavedWork } from './checkpoint.ts';
import { handoverOf, type Repository, type Task } from './record.ts';
import type { Publication, TaskResult } from './state.ts';
import type { AttemptDetails } from './values/attempt-details.ts';
import type { CommitId, RunId, TaskId, WallMs } from './values/ids.ts';
import type { Note } from './values/notes.ts';

/**
 * The interface between a peer's core, which decides, and the agent side, which runs the attempts.
 *
 *   start ─→ (progress | checkpoint)* ─→ ready ─→ (publish push) ─→ pushed ─→ (publish open) ─→ published
 *                     └─→ failed | refused | quota                    a plain git remote: push ─→ published
 *
 * Every job ends with exactly one of `published`, `failed`, `refused`, `quota` or, after `stop`, `stopped`. By then,
 * all of its processes have ended.
 */
export interface Job {
  readonly run: RunId;
  readonly task: Task;
  readonly attempt: number;
  /** The name of the agent that works on it. Default: the first of this PC. */
  readonly agent?: string | undefined;
  /** Set if an earlier attempt got a grant to push: ask the forge about it before the agent runs again. */
  readonly publication: Publication | null;
  /** Set if an earlier attempt saved its progress, from which this one continues. */
  readonly saved: SavedWork | null;
  /**
   * The most that this attempt may cost: what is left of the task's budget or of this peer's budget for today,
   * whichever is less. Null: no limit.
   */
  readonly spendableUsd: number | null;
  /** The known cost of all earlier attempts. */
  readonly earlierCostUsd: number;
  /** What is left of this peer's budget for today, also if the agent is not billed: its reviewer may be. Absent: no limit. */
  readonly leftTodayUsd?: number;
  /** How many earlier attempts have failed. Absent = none. */
  readonly failures?: number;
  /** The models of the earlier attempts. Absent = none is known. */
  readonly earlierModels?: readonly string[];
  /** Another PC may be able to run the repository's tests. If this one cannot, it refuses before its agent starts. */
  readonly mustTest: boolean;
  /** What people have said since the task began. Earlier agents may have heard it too. Absent = nothing. */
  readonly notes?: readonly Note[];
}

/** Whether people have said something that the agent of the saved work has not heard. */
export const hasUnheard = ({ notes = [], saved }: Pick<Job, 'notes' | 'saved'>): boolean =>
  notes.some(({ key }) => saved?.checkpoint.heard?.includes(key) !== true);

/** Whether the attempt starts from a person's own work, on which no agent of the mesh has saved anything yet. */
export const isHandover = ({ task, saved }: Pick<Job, 'task' | 'saved'>): boolean =>
  saved !== null && saved.checkpoint.blob === handoverOf(task.body)?.blob;

export const PublishSteps = ['push', 'open'] as const;
/** What a publish grant allows: pushing the branch, or opening the pull request. */
export type PublishStep = (typeof PublishSteps)[number];

/** Costs are totals of the run so far, in USD. Null if the agent does not report them. */
export type AgentReport =
  | { readonly type: 'progress'; readonly text: string; readonly costUsd: number | null }
  /** Replaces the earlier details. The cost of a review comes here before it is part of any total. */
  | { readonly type: 'details'; readonly details: AttemptDetails }
  /** The rest of the agent's plan is kept for its owner. The agent takes no new work until then, but goes on with this. */
  | { readonly type: 'reserve'; readonly until: WallMs | null; readonly why: Cause }
  /**
   * The keys of all notes that the agent has, or will get before it ends. A note that comes when the work is finished is
   * not among them.
   */
  | { readonly type: 'heard'; readonly keys: readonly string[] }
  /** Progress was saved on this PC and can be copied to the electors. */
  | { readonly type: 'checkpoint'; readonly checkpoint: Checkpoint }
  /**
   * The work is committed and needs a grant for `step`. The first step is `open` if the branch is already at the
   * commit.
   */
  | {
      readonly type: 'ready';
      readonly step: PublishStep;
      readonly commit: CommitId;
      readonly expectedTip: CommitId | null;
    }
  | {
      readonly type: 'done';
      readonly result: TaskResult;
      readonly costUsd: number | null;
      /** Set if this PC turned out to lack a program that the repository's tests need. */
      readonly cannotTest?: Cause;
    }
  | {
      readonly type: 'failed';
      readonly reason: string;
      readonly final: boolean;
      readonly costUsd: number | null;
      /** The agent ended within seconds, so it may not work on this PC at all. */
      readonly diedAtOnce?: boolean;
      /** A folder on this PC with work that could not be saved as a checkpoint. */
      readonly keptIn?: string;
      /** What the agent must know to go on. Then `final` is set. */
      readonly question?: string;
    }
  /** The task is not at fault: this PC cannot do it, or not now. Finished work is saved. */
  | { readonly type: 'refused'; readonly why: Cause }
  | { readonly type: 'quota'; readonly until: WallMs | null; readonly why: Cause; readonly costUsd: number | null }
  | { readonly type: 'stopped'; readonly costUsd?: number };

/**
 * `draining` and `quota` save the progress so that another peer can continue. `quota`: this peer may not spend more for
 * now.
 */
export const StopReasons = ['cancelled', 'superseded', 'draining', 'quota'] as const;
export type StopReason = (typeof StopReasons)[number];

/**
 * How far a task is, for code that keeps data about it. `settled`: done or cancelled, so the data of its attempts is no
 * longer needed.
 */
export type Fate = 'open' | 'failed' | 'settled' | 'unknown';

export interface AgentRunner {
  /** Never throws. All results arrive through `report`, in a later turn of the event loop. */
  start(job: Job, report: (report: AgentReport) => void): void;
  /** The grant that `ready` asked for. The step must start within `validMs` or not at all. */
  publish(run: RunId, step: PublishStep, validMs: number): void;
  /** A person has said something about the task. `heard` reports whether it reaches the agent. */
  tell(run: RunId, note: Note): void;
  /** Kills everything the run has started. Its last report is `stopped`, unless it had already ended. */
  stop(run: RunId, reason: StopReason): void;
  /** The task has ended, on this peer or another. */
  ended(task: TaskId): void;
  /** What this PC can do for a task. Answers at once, because it is called for every bid. */
  aptitude(repository: Repository): Aptitude;
}

export interface Aptitude {
  /** Why this PC cannot work on the repository, or null if it can. */
  readonly noAccess: Cause | null;
  /** Whether a clone already exists. */
  readonly warm: boolean;
}

export interface LogQuery {
  readonly task: TaskId;
  readonly attempt: number;
  /** In bytes, like `nextOffset`. */
  readonly offset: number;
  readonly limitBytes: number;
}

/** Why a log cannot be read. */
export interface NoLog {
  readonly unavailable: string;
}

export interface LogPiece {
  readonly attempt: number;
  readonly text: string;
  readonly nextOffset: number;
  /** When lines of `text` were written, counted from 0. Each time holds until the next. Absent: an older PC wrote it. */
  readonly times?: readonly { readonly line: number; readonly at: WallMs }[] | undefined;
  /** Whether the log is complete: the attempt has ended and this is the last piece. */
  readonly end: boolean;
}
