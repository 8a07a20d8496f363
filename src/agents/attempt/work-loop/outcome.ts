import type { SnapshotCommit, WorkSnapshot } from '../../../git/commit/snapshot.ts';
import type { StrandedWork } from '../../../git/commit/stranded-work.ts';
import type { Base } from '../../../git/mirror.ts';
import type { TrialMerge } from '../../../git/workspace/trial-merge.ts';
import type { Verdict } from '../../../project/judge/verdict.ts';
import type { ExecutorOutcome } from '../../executors/executor.ts';
import type { Discrepancy } from '../../prompt/discrepancies.ts';

/**
 * Work that is ready to publish. `commit` is in the repository at `workspace.publishDir`. Without a sandbox, checks
 * can write to that repository, so the commit is copied to a new one before it is pushed.
 */
export interface FinishedOutcome {
  readonly type: 'finished';
  readonly summary: string | null;
  readonly commit: SnapshotCommit;
  /** The tip of the base branch when the agent first finished, and the merge with it that the verdict is about. */
  readonly base: Base;
  readonly merge: TrialMerge;
  readonly verdict: Verdict;
  /** What the commit lacks, although the agent was asked about it. */
  readonly strandedWork: readonly StrandedWork[];
}

/** Finished work of another PC, in which this PC's checks have found a bug. */
export interface Repair {
  readonly work: FinishedOutcome;
  /** Of the files that the checks have run on. */
  readonly contentHash: string;
  /** How often agents have already been asked for a fix. */
  readonly fixCount: number;
}

export type WorkOutcome =
  | FinishedOutcome
  | { readonly type: 'unchanged'; readonly summary: string | null }
  | { readonly type: 'planned'; readonly plan: string }
  /** `isSaved`: the work was checkpointed after the agent had finished. */
  | { readonly type: 'interrupted'; readonly isSaved: boolean }
  /** `hasIgnoredFixRequests`: the problem remained although the agent was asked to fix it as often as allowed. */
  | {
      readonly type: 'failed';
      readonly reason: string;
      readonly isFinal?: true;
      readonly hasIgnoredFixRequests?: boolean;
    }
  | Exclude<ExecutorOutcome, { type: 'finished' | 'interrupted' | 'failed' }>;

/**
 * The result of checking the agent's work: an outcome of the attempt, or a `complaint` (a problem that prevents
 * publishing).
 */
export type CheckedWork = WorkOutcome | Extract<WorkSnapshot, { type: 'complaint' }>;

/** The agent must be asked before its work is tested. */
export interface UnclearWork {
  readonly type: 'unclear';
  readonly discrepancies: readonly Discrepancy[];
}
