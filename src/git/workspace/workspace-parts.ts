import { branchOf, type Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Packed } from '../bundle.ts';
import type { Checks, GitIdentity } from '../commit/commit.ts';
import type { Custom } from '../commit/sign-off.ts';
import type { IndexFile } from '../commit/staging/index-files.ts';
import type { Submodules } from '../commit/submodules.ts';
import type { CommittedWork } from '../commit/work.ts';
import type { GitRemote } from '../git.ts';
import type { Base, Borrowed, Mirrors } from '../mirror.ts';

/** The attempt that a workspace is for. */
export interface Attempt {
  readonly task: Task;
  readonly attempt: number;
  /** What the task answers: see `eventOf`. */
  readonly event: string;
  readonly identity: GitIdentity;
  readonly coAuthor: GitIdentity | null;
  /** The format of the executor's session; null if it keeps none. */
  readonly session: string | null;
}

/** An attempt with the task's title in the style of the repository, for work that the agent has not committed itself. */
export type TitledAttempt = Attempt & { readonly title: string };

/** What the commits of an attempt say. */
export const signatureOf = ({ task, title, attempt, event, identity, coAuthor }: TitledAttempt) => ({
  title,
  task: task.id,
  attempt,
  event,
  identity,
  coAuthor,
  verified: null,
  review: null,
  branch: branchOf(task),
  allowWorkflows: task.body.allowWorkflows ?? false,
  isOnGitHub: task.body.repository.type === 'github',
  about: `${task.body.title}\n${task.body.prompt}`,
});

export interface WorkspaceParts extends TitledAttempt {
  readonly custom: Custom;
  readonly root: string;
  /** Keeps the folder instead of removing it. Returns its new path. */
  readonly keep: () => Promise<string>;
  readonly base: Base;
  readonly files: readonly IndexFile[];
  /** The commit that was merged into the clone for the agent, which resolves the conflicts. */
  readonly merged: CommitId | null;
  readonly mirror: Borrowed;
  readonly mirrors: Mirrors;
  readonly remote: GitRemote;
  /** Fetches into the mirror. Returns whether that was possible. */
  readonly refresh: (signal: AbortSignal) => Promise<boolean>;
  readonly submodules: Submodules;
  readonly usesLfs: boolean;
  /** The commit that the agent starts from: the base, or the saved work of an earlier attempt. */
  readonly start: CommitId;
  /** The agent's working folder. */
  readonly cwd: string;
  /** Whether the clone contains the work of an earlier attempt. */
  readonly isContinued: boolean;
  /** As in `Workspace`. */
  readonly changedSince: readonly string[] | null;
  /** Null if no checkpoint contains what the attempt starts with. */
  readonly saved: RestoredWork | null;
}

/** The saved work that a workspace continues from. */
export interface RestoredWork extends Checks {
  /** As in `PackedWork`. */
  readonly content: string;
  readonly tree: string;
}

export interface CommitOrigin extends CommittedWork {
  readonly base: CommitId;
  readonly custom: Custom;
  /** For work that has several commits. */
  readonly title: string;
  /** The branch whose history was replaced while the agent worked. */
  readonly movedFrom: string | null;
  /** What snapshots have left out: see `withoutLeftovers`. */
  readonly leftBehind: readonly string[];
}

export interface SaveOptions {
  readonly hasSession: boolean;
  /** The commit to save; null for the current state of the clone. */
  readonly commit: CommitId | null;
  /** Whether only publishing is left. */
  readonly finished: boolean;
  /** Runs `read` while all processes of the agent are stopped. */
  readonly whileSuspended: <T>(read: () => Promise<T>) => Promise<T>;
}

export interface PackedWork extends Packed {
  readonly commit: CommitId;
  /** If the session was left out because it contains a secret: where the secret is from. */
  readonly secretInSession: string | null;
  /** Move it elsewhere before calling `discard`. */
  readonly file: string;
  readonly discard: () => Promise<void>;
}
