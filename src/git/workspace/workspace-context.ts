import { resultBranchOf, type Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { PackedCheckpoint } from '../bundle.ts';
import type { CommitChecks, GitIdentity } from '../commit/commit.ts';
import type { CommitConventions } from '../commit/sign-off.ts';
import type { IndexFile } from '../commit/staging/index-files.ts';
import type { Submodules } from '../commit/submodules.ts';
import type { CommittedWork } from '../commit/work.ts';
import type { GitRemote } from '../git.ts';
import type { Base, MirrorHandle, Mirrors } from '../mirror.ts';

/** The attempt that a workspace is for. */
export interface Attempt {
  readonly task: Task;
  readonly attempt: number;
  /** Identifies the event that the task responds to. See `eventOf`. */
  readonly event: string;
  readonly identity: GitIdentity;
  readonly coAuthor: GitIdentity | null;
  /** The format of the executor's session. Null if the executor has no sessions. */
  readonly session: string | null;
}

/**
 * An attempt plus the task's title in the repository's commit style. The title is used for work that the agent did not
 * commit.
 */
export type TitledAttempt = Attempt & { readonly title: string };

/** Returns the metadata for an attempt's commits. */
export const commitMetadataOf = ({ task, title, attempt, event, identity, coAuthor }: TitledAttempt) => ({
  title,
  task: task.id,
  attempt,
  event,
  identity,
  coAuthor,
  verified: null,
  review: null,
  branch: resultBranchOf(task),
  allowWorkflows: task.body.allowWorkflows ?? false,
  isOnGitHub: task.body.repository.type === 'github',
  about: `${task.body.title}\n${task.body.prompt}`,
});

export interface WorkspaceContext extends TitledAttempt {
  readonly custom: CommitConventions;
  readonly root: string;
  /** Retains the folder instead of deleting it. Returns its new path. */
  readonly retain: () => Promise<string>;
  readonly base: Base;
  readonly files: readonly IndexFile[];
  /** The commit that was merged into the clone so that the agent can resolve the conflicts. */
  readonly merged: CommitId | null;
  readonly mirror: MirrorHandle;
  readonly mirrors: Mirrors;
  readonly remote: GitRemote;
  /** Fetches into the mirror. Returns false if the fetch failed. */
  readonly refresh: (signal: AbortSignal) => Promise<boolean>;
  readonly submodules: Submodules;
  readonly usesLfs: boolean;
  /** The commit that the agent starts from: the base, or the saved work of an earlier attempt. */
  readonly start: CommitId;
  /** The agent's working folder. */
  readonly cwd: string;
  /** Whether the clone contains the work of an earlier attempt. */
  readonly isContinued: boolean;
  /** See `Workspace.changedSince`. */
  readonly changedSince: readonly string[] | null;
  /** Null if no checkpoint contains the attempt's starting state. */
  readonly saved: RestoredWork | null;
}

/** The saved work that a workspace continues from. */
export interface RestoredWork extends CommitChecks {
  /** Identifies the saved content. See `PackedWork`. */
  readonly content: string;
  readonly tree: string;
}

export interface CommitOrigin extends CommittedWork {
  readonly base: CommitId;
  readonly custom: CommitConventions;
  /** The overall title, used if the work has several commits. */
  readonly title: string;
  /** The base branch, if its history was rewritten while the agent worked. */
  readonly movedFrom: string | null;
  /** Leftover files that snapshots excluded. See `leftovers.ts`. */
  readonly leftBehind: readonly string[];
}

export interface SaveOptions {
  readonly hasSession: boolean;
  /** The commit to save; null for the current state of the clone. */
  readonly commit: CommitId | null;
  /** True if the work is complete and only needs publishing. */
  readonly finished: boolean;
  /** Runs `read` while all the agent's processes are suspended. */
  readonly whileSuspended: <T>(read: () => Promise<T>) => Promise<T>;
}

export interface PackedWork extends PackedCheckpoint {
  readonly commit: CommitId;
  /** The source of a secret that was found in the session, which was therefore excluded. Null if there is none. */
  readonly secretInSession: string | null;
  /** Path of the bundle. Move the file elsewhere before calling `discard`. */
  readonly file: string;
  readonly discard: () => Promise<void>;
}
