import type { Source } from '../../protocol/record.ts';
import { type CommitId, type TaskId, type TaskKey, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { PullFacts, Watch } from '../../protocol/watch.ts';
import type { RepositoryName } from '../api/github.ts';

/** A pull request that the mesh looks after. */
export interface OwnPull {
  readonly number: number;
  /** The task that opened it. Null: somebody else has opened it. */
  readonly task: TaskId | null;
  /** The issue that it answers, and when somebody asked for the task. */
  readonly issue: { readonly number: number; readonly askedAt: WallMs } | null;
  /** The comments that its agent heard while it worked. */
  readonly heard?: readonly number[];
  /** When a person last asked the mesh to look after somebody else's. */
  readonly askedAt?: WallMs;
  /** What a poller has last told the mesh about it. */
  readonly told?: PullFacts | null;
}

/** Another task about the same pull request. */
export interface FollowUpTask {
  readonly key: TaskKey;
  readonly hasEnded: boolean;
  readonly cancelledAt: WallMs | null;
  /** What it has pushed. */
  readonly commit: CommitId | null;
  /** The reviews whose own text it has answered, and the comments in the conversation. */
  readonly answered: readonly number[];
  /** The review threads that it is for. */
  readonly threads?: readonly number[];
}

export interface FollowUpDraft {
  readonly key: TaskKey;
  readonly title: string;
  readonly prompt: string;
  readonly source: Extract<Source, { type: 'pull' }>;
  readonly base: string;
  /** Absent: that of the first task. */
  readonly repository?: { readonly type: 'github' } & RepositoryName;
}

export type FollowedRepository = Pick<Watch, 'owner' | 'name' | 'budgetUsd' | 'autoMerge'>;

/** What the follower needs from the mesh. */
export interface PullMesh {
  /** The mesh's pull requests in a repository that may still be open. */
  ownPulls(repository: RepositoryName): readonly OwnPull[];
  /** Whether so many tasks are open that no other can start. */
  isFull(): boolean;
  /** All tasks whose key starts with the prefix. */
  followUps(prefix: string): readonly FollowUpTask[];
  /**
   * Submits a task with the limits of the first one, or else with those of the watch. Returns false if it has to be
   * submitted again.
   */
  followUp(first: TaskId | null, draft: FollowUpDraft, repository: FollowedRepository): Promise<boolean>;
  /** Cancels the open tasks whose key starts with the prefix. */
  cancelFollowUps(prefix: string, reason: string): Promise<void>;
  /** Tells the owner of this PC why a pull request gets no attention. */
  warnOfPull(repository: RepositoryName, number: number, problem: string): void;
  /** Tells the owner of this PC why pull requests are not merged automatically. */
  warnOfMerging(repository: RepositoryName, problem: string): void;
  tellPulls(pulls: readonly PullFacts[]): Promise<void>;
}

/** Where people stop and continue the work. */
export const topicOf = ({ number, issue }: OwnPull): NonNullable<OwnPull['issue']> =>
  issue ?? { number, askedAt: wallMs(0) };
