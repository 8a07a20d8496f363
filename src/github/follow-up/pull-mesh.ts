import type { TaskSource } from '../../protocol/record.ts';
import { type CommitId, type TaskId, type TaskKey, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { PullRequestStatus, Watch } from '../../protocol/watch.ts';
import type { RepositoryName } from '../api/github.ts';

/** A pull request that the mesh follows: either its own or an adopted one. */
export interface TrackedPull {
  readonly number: number;
  /** The task that opened the pull request. Null if someone else opened it. */
  readonly task: TaskId | null;
  /** The issue that the pull request addresses, and when the task was requested. */
  readonly issue: { readonly number: number; readonly askedAt: WallMs } | null;
  /** The ids of the comments that the agent acknowledged while it worked. */
  readonly heard?: readonly number[];
  /** For an adopted pull request: when a user last asked the mesh to follow it. */
  readonly askedAt?: WallMs;
  /** The state that a poller last broadcast to the mesh. */
  readonly told?: PullRequestStatus | null;
}

/** A follow-up task for a pull request. */
export interface FollowUpTask {
  readonly key: TaskKey;
  readonly hasEnded: boolean;
  readonly cancelledAt: WallMs | null;
  /** The commit that the task pushed. */
  readonly commit: CommitId | null;
  /** The ids of the review bodies and conversation comments that the task answered. */
  readonly answered: readonly number[];
  /** The ids of the review threads that the task addresses. */
  readonly threads?: readonly number[];
}

export interface FollowUpDraft {
  readonly key: TaskKey;
  readonly title: string;
  readonly prompt: string;
  readonly source: Extract<TaskSource, { type: 'pull' }>;
  readonly base: string;
  /** Defaults to the repository of the original task. */
  readonly repository?: { readonly type: 'github' } & RepositoryName;
}

export type FollowedRepository = Pick<Watch, 'owner' | 'name' | 'budgetUsd' | 'autoMerge'>;

/** The follower's interface to the mesh. */
export interface PullMesh {
  /** Returns the mesh's pull requests in a repository that may still be open. */
  ownPulls(repository: RepositoryName): readonly TrackedPull[];
  /** Whether the mesh has reached its limit of open tasks. */
  isFull(): boolean;
  /** Returns all tasks whose key starts with the prefix. */
  followUps(prefix: string): readonly FollowUpTask[];
  /**
   * Submits a follow-up with the limits of the original task, or else those of the watch. Returns false if the caller
   * must retry.
   */
  submitFollowUp(originalTask: TaskId | null, draft: FollowUpDraft, repository: FollowedRepository): Promise<boolean>;
  /** Cancels the open tasks whose key starts with the prefix. */
  cancelFollowUps(prefix: string, reason: string): Promise<void>;
  /** Warns this PC's user that a pull request cannot be followed up. */
  warnOfPull(repository: RepositoryName, number: number, problem: string): void;
  /** Warns this PC's user that pull requests cannot be merged automatically. */
  warnOfMerging(repository: RepositoryName, problem: string): void;
  broadcastPulls(pulls: readonly PullRequestStatus[]): Promise<void>;
}

/** Returns the issue on which users stop and resume the work. Falls back to the pull request itself. */
export const controlIssueOf = ({ number, issue }: TrackedPull): NonNullable<TrackedPull['issue']> =>
  issue ?? { number, askedAt: wallMs(0) };
