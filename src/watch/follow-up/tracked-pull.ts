import type { Passage } from '../../protocol/conversation/passages.ts';
import type { TaskSource } from '../../protocol/task/source.ts';
import type { CommitId, TaskId, TaskKey, WallMs } from '../../protocol/values/ids.ts';
import type { PullRequestStatus, Watch } from '../../protocol/watching/watch.ts';
import type { ModelChoice } from '../commands/command.ts';
import type { AgentTask } from '../tasks/agent-task.ts';

/**
 * A pull request that the mesh follows. Either the mesh opened it, or it is adopted: a user asked the mesh to follow
 * someone else's pull request.
 */
export interface TrackedPull {
  readonly number: number;
  /** The task that opened the pull request. Null if someone else opened it. */
  readonly task: TaskId | null;
  /** The issue that the pull request addresses. `askedAt` is when a user requested the task for that issue. */
  readonly issue: {
    readonly number: number;
    readonly askedAt: WallMs;
    readonly author?: string;
    readonly parent?: number;
  } | null;
  /** The ids of the comments that the agent already received while it worked on the issue. */
  readonly acknowledgedCommentIds?: readonly number[];
  /** For an adopted pull request: when a user last asked the mesh to follow it. */
  readonly askedAt?: WallMs;
  /** The mesh follows its own pull request for two weeks. If a user resumed it after that: when the two weeks ended. */
  readonly expiredAt?: number | undefined;
  /** Set if only a person may merge the pull request. */
  readonly needsPerson?: boolean;
  readonly lastStatus?: PullRequestStatus | null;
}

/** A pull request that the mesh no longer follows, and that may still be open. */
export interface ExpiredPull {
  readonly number: number;
  readonly expiredAt: number;
}

export interface FollowUpTask extends AgentTask {
  readonly key: TaskKey;
  readonly hasEnded: boolean;
  /** Whether the task has finished successfully. */
  readonly isDone?: boolean;
  readonly cancelledAt: WallMs | null;
  /** The task's id, if it has saved work that outlives the pull request. */
  readonly savedWorkOf?: TaskId;
  readonly commit: CommitId | null;
  /** The ids of the reviews and top-level comments that the task answered. */
  readonly answeredCommentIds: readonly number[];
  /** The instructions that people have given the task on the web page or in a terminal. */
  readonly messages?: readonly string[];
  /** The review threads that the task addresses. */
  readonly threadIds?: readonly number[];
  /** Whether a review bot's threads have started it. */
  readonly isFromBot?: boolean;
  /** Whether it has got an answer, a hint or a note from an earlier round of its key. */
  readonly hasReplies?: boolean;
  /** Whether it carries the answer to an earlier task's question. */
  readonly isAnswer?: boolean;
  /** Whether it continues the saved work of an earlier task. */
  readonly hasEarlierWork?: boolean;
  /** Whether it goes on even if all of its comments are deleted. */
  readonly outlivesItsComments?: boolean;
  /** Whether the peer has resolved the task's conflict by itself. */
  readonly hadNoAgent?: boolean;
}

export interface FollowUpDraft {
  readonly key: TaskKey;
  readonly title: string;
  readonly prompt: string;
  /** The uncut passages of `prompt`. A recheck has none. */
  readonly passages?: readonly Passage[];
  /** The key of the failed task whose saved work the follow-up continues. */
  readonly resumes?: TaskKey;
  /** The login of the person whose request is the newest. */
  readonly requestedBy?: string | undefined;
  /** Set if no person has asked for the follow-up: when a person last did something that renews the default budget. */
  readonly budgetRenewedAt?: WallMs;
  /** The last `--model` in a comment on the pull request or its issue. */
  readonly modelChoice?: ModelChoice | undefined;
  readonly source: Extract<TaskSource, { type: 'pull' }>;
  readonly base: string;
  /** If absent, the follow-up has the priority of the task that opened the pull request. */
  readonly priority?: 'high';
}

export type FollowedRepository = Pick<Watch, 'owner' | 'name' | 'budgetUsd' | 'autoMerge' | 'anyBranch' | 'base'> &
  Partial<Pick<Watch, 'since'>>;
