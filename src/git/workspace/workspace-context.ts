import type { Task } from '../../protocol/record.ts';
import { resultBranchOf } from '../../protocol/task/branch-names.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { WorkingCopy } from '../base/working-copy.ts';
import type { OtherRepository } from '../clone/other-repositories.ts';
import type { ClonedSubmodules } from '../clone/submodules.ts';
import type { PackedCheckpoint } from '../commit/bundle.ts';
import type { CoAuthor, CommitChecks, GitIdentity } from '../commit/commit.ts';
import type { CommitConventions } from '../commit/sign-off.ts';
import type { CommittedWork } from '../commit/work.ts';
import type { GitFileEntry } from '../file-entries.ts';
import type { GitRemote } from '../git.ts';
import type { Mirror } from '../remote/mirror.ts';
import type { StartPoint } from './start-point.ts';

/** The attempt that a workspace is for. */
export interface Attempt {
  readonly task: Task;
  /** The attempt's number within its task. */
  readonly attempt: number;
  /**
   * The id of the event that the task responds to, such as a labelled issue or a review. Commits carry it as a trailer.
   */
  readonly eventId: string;
  readonly identity: GitIdentity;
  readonly coAuthor: CoAuthor | null;
  /** The format in which the executor saves the agent's conversation (its session). Null if the executor saves none. */
  readonly sessionFormat: string | null;
  /** As in `SnapshotRequest`. */
  readonly canAskAgent?: boolean;
  /** Gets a line for the log if a file is committed differently than the agent has left it. */
  readonly onNotice?: (text: string) => void;
  /** The other repositories that the attempt may read. */
  readonly others?: readonly OtherRepository[];
}

/** An attempt with a default commit title. The title is used for changes that the agent did not commit itself. */
export type TitledAttempt = Attempt & { readonly title: string };

/** Returns the metadata for an attempt's commits. */
export const commitMetadataOf = ({ task, title, attempt, eventId, identity, coAuthor }: TitledAttempt) => ({
  title,
  task: task.id,
  attempt,
  event: eventId,
  identity,
  coAuthor,
  verified: null,
  review: null,
  branch: resultBranchOf(task),
  allowWorkflows: task.body.allowWorkflows ?? false,
  taskText: `${task.body.title}\n${task.body.prompt}`,
});

/** The data and callbacks from which a `Workspace` is created. */
export interface WorkspaceContext extends TitledAttempt {
  readonly commitConventions: CommitConventions;
  /** The workspace's folder. */
  readonly root: string;
  /**
   * `retain` renames the folder, and returns its new path. `reuse` keeps the working copy for the next attempt, and
   * deletes the rest in the background.
   */
  readonly closeFolder: (fate: 'retain' | 'reuse' | 'remove') => Promise<string | null>;
  readonly point: StartPoint;
  /** The files that have conflicts when the agent starts. */
  readonly conflicts: readonly string[];
  /** The files whose conflicts the peer has resolved before that. */
  readonly resolvedPaths: readonly string[];
  /** Whether the task's only job was a conflict, which `routine-merge.ts` has resolved. */
  readonly isResolvedByPeer: boolean;
  /** The files of the base commit. */
  readonly files: readonly GitFileEntry[];
  /** The clone, as the agent gets it. */
  readonly workingCopy: WorkingCopy;
  readonly mirror: Mirror;
  readonly remote: GitRemote;
  /** Fetches the remote into the mirror. Returns false if the fetch failed. */
  readonly refreshMirror: (signal: AbortSignal) => Promise<boolean>;
  readonly submodules: ClonedSubmodules;
  /** The git filters that the base commit's attributes name. */
  readonly filters: readonly string[];
  /** The agent's working folder. */
  readonly cwd: string;
  /** Whether the clone contains the work of an earlier attempt. */
  readonly hasEarlierWork: boolean;
  /** The files that others have changed since the agent's previous session. Null unless the agent resumes one. */
  readonly filesChangedSinceSession: readonly string[] | null;
  /**
   * The checkpoint (saved work) that the clone starts from. Null if there is none, or if the work had to be reapplied
   * to a newer commit.
   */
  readonly restoredWork: RestoredWork | null;
  /** The progress in the checkpoint, also if the work had to be reapplied. */
  readonly savedProgress: string | null;
}

/** The result of `refreshMirror`. Steps that need a recent fetch take it as proof. */
export interface FetchResult {
  /** False if the fetch failed. */
  readonly isCurrent: boolean;
}

/** The saved work that a workspace continues from. */
export interface RestoredWork extends CommitChecks {
  /**
   * A fingerprint of the saved files and the session, not the content itself. Changes whenever either of them changes.
   */
  readonly content: string;
  readonly tree: string;
}

export interface SaveOptions {
  /** Whether the checkpoint should include the agent's session. */
  readonly hasSession: boolean;
  /** The commit to save; null for the current state of the clone. */
  readonly commit: CommitId | null;
  /** True if the agent has ended its turn. The checkpoint may then be larger. */
  readonly isFinished: boolean;
  /** The attempt's progress as a text about the saved commit, and the last checked commit, which that text names. */
  readonly progress?: { readonly toText: (commit: CommitId) => string; readonly checkedWork: CommittedWork | null };
  /** Set if the bundle goes to no other PC. It may then have any size, and secrets. */
  readonly staysOnPc?: true;
  /** Runs `read` while all the agent's processes are suspended. */
  readonly whileSuspended: <T>(read: () => Promise<T>) => Promise<T>;
}

export interface PackedWork extends PackedCheckpoint {
  readonly commit: CommitId;
  /** Names the secret that was found in the session. If set, the session was left out of the bundle. */
  readonly sessionSecretName: string | null;
  /** Path of the bundle, in the folder that `discard` deletes. */
  readonly file: string;
  readonly discard: () => Promise<void>;
}
