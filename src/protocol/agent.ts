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
  /** Name of the agent to run. Default: this PC's first agent. */
  readonly agent?: string | undefined;
  /** Set if an earlier attempt got a grant to push. Check the forge for that push before running the agent again. */
  readonly publication: Publication | null;
  /** The saved progress of an earlier attempt, from which this attempt continues. */
  readonly saved: SavedWork | null;
  /**
   * Cost limit of this attempt: the lower of the task's remaining budget and this peer's remaining daily budget. Null:
   * no limit.
   */
  readonly spendableUsd: number | null;
  /** The known cost of all earlier attempts. */
  readonly earlierCostUsd: number;
  /**
   * This peer's remaining daily budget. Set even if the agent is not billed, because its reviewer may be. Absent: no
   * limit.
   */
  readonly leftTodayUsd?: number;
  /** Number of earlier attempts that failed. Absent means 0. */
  readonly failures?: number;
  /** The models that earlier attempts used, if known. */
  readonly earlierModels?: readonly string[];
  /**
   * If true, this PC must refuse the job when it cannot run the repository's tests, because another PC may be able to.
   */
  readonly mustTest: boolean;
  /** All notes that users sent since the task began, including those that earlier agents acknowledged. */
  readonly notes?: readonly Note[];
}

/** Whether the job has a note that the agent of the saved work did not acknowledge. */
export const hasUnacknowledgedNotes = ({ notes = [], saved }: Pick<Job, 'notes' | 'saved'>): boolean =>
  notes.some(({ key }) => saved?.checkpoint.heard?.includes(key) !== true);

/** Whether the attempt starts from work that a user handed over, with no agent checkpoint on top of it yet. */
export const isHandover = ({ task, saved }: Pick<Job, 'task' | 'saved'>): boolean =>
  saved !== null && saved.checkpoint.blob === handoverOf(task.body)?.blob;

export const PublishSteps = ['push', 'open'] as const;
/** What a publish grant allows: pushing the branch, or opening the pull request. */
export type PublishStep = (typeof PublishSteps)[number];

/** An event from a running attempt. Costs are running totals in USD, or null if the agent does not report them. */
export type AgentReport =
  | { readonly type: 'progress'; readonly text: string; readonly costUsd: number | null }
  /** Replaces the earlier details. A review's cost appears here before it is included in any total. */
  | { readonly type: 'details'; readonly details: AttemptDetails }
  /**
   * The remaining quota of the agent's subscription is reserved for its owner. The agent finishes this job but takes no
   * new work before `until`.
   */
  | { readonly type: 'reserve'; readonly until: WallMs | null; readonly why: Cause }
  /**
   * Acknowledges notes: the keys of all notes that the agent has received or will receive before it exits. Notes that
   * arrive after the work is finished are not included.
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
      /** Set if this PC turned out to lack an executable that the repository's tests need. */
      readonly cannotTest?: Cause;
    }
  | {
      readonly type: 'failed';
      readonly reason: string;
      readonly final: boolean;
      readonly costUsd: number | null;
      /** The agent exited within seconds, so it may be broken on this PC. */
      readonly diedAtOnce?: boolean;
      /** A folder on this PC with work that could not be saved as a checkpoint. */
      readonly keptIn?: string;
      /** A question that the user must answer before the agent can continue. Implies `final`. */
      readonly question?: string;
    }
  /** This PC cannot do the task, at least for now. The task is not at fault, and finished work is saved. */
  | { readonly type: 'refused'; readonly why: Cause }
  | { readonly type: 'quota'; readonly until: WallMs | null; readonly why: Cause; readonly costUsd: number | null }
  | { readonly type: 'stopped'; readonly costUsd?: number };

/**
 * Why a run is stopped. `draining` and `quota` save the progress so that another peer can continue. `quota` means that
 * this peer has reached a spending limit.
 */
export const StopReasons = ['cancelled', 'superseded', 'draining', 'quota'] as const;
export type StopReason = (typeof StopReasons)[number];

/**
 * A task's status, for deciding how long to retain its data. `settled` means done or cancelled, so the data of its
 * attempts can be deleted.
 */
export type RetentionStatus = 'open' | 'failed' | 'settled' | 'unknown';

export interface AgentRunner {
  /** Starts a job. Never throws: all results arrive asynchronously through `report`. */
  start(job: Job, report: (report: AgentReport) => void): void;
  /** Delivers the grant that a `ready` report requested. The step must start within `validMs` or not at all. */
  publish(run: RunId, step: PublishStep, validMs: number): void;
  /** Delivers a user's note to the run. A `heard` report acknowledges the note if it reaches the agent. */
  deliverNote(run: RunId, note: Note): void;
  /** Kills all processes of the run. The last report is `stopped`, unless the run had already ended. */
  stop(run: RunId, reason: StopReason): void;
  /** Called when the task ends, on this peer or another. */
  onTaskEnded(task: TaskId): void;
  /** Returns how well suited this PC is for a repository. Must be fast, because it is called for every bid. */
  aptitude(repository: Repository): RepositoryFitness;
}

export interface RepositoryFitness {
  /** Why this PC cannot work on the repository, or null if it can. */
  readonly noAccess: Cause | null;
  /** Whether this PC already has a clone of the repository. */
  readonly warm: boolean;
}

export interface LogQuery {
  readonly task: TaskId;
  readonly attempt: number;
  /** Byte offset, like `nextOffset`. */
  readonly offset: number;
  readonly limitBytes: number;
}

/** Why a log cannot be read. */
export interface LogUnavailable {
  readonly unavailable: string;
}

export interface LogChunk {
  readonly attempt: number;
  readonly text: string;
  readonly nextOffset: number;
  /**
   * Timestamps for the lines of `text`, by zero-based line number. Each applies until the next entry. Absent if an
   * older version wrote the log.
   */
  readonly times?: readonly { readonly line: number; readonly at: WallMs }[] | undefined;
  /** Whether the log is complete: the attempt has ended and this is the last chunk. */
  readonly end: boolean;
}
