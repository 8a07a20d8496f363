import { CodedError } from '../base/exit.ts';

export type WorkspaceErrorCode =
  | 'empty-repository'
  /** The repository is a local folder, and git cannot read its objects. */
  | 'damaged-repository'
  | 'no-default-branch'
  | 'no-such-branch'
  | 'no-such-folder'
  /** The task's branch belongs to someone else or to a pull request that has ended, or its name conflicts with another branch. */
  | 'branch-taken'
  /** The agent left its git clone in an unreadable state. */
  | 'bad-result'
  /** The base branch was rewritten during the attempt, and the work conflicts with the new history. */
  | 'base-rewritten'
  /** A force push removed commits that a person's handed-over commits build on. */
  | 'handover-outdated'
  /** The work changes only CI workflows, and the user has not allowed workflow changes. */
  | 'only-workflows'
  /** The unfinished work contains a secret, so it must stay on this PC. */
  | 'has-secret'
  /** The work exceeds the size limit for a checkpoint. */
  | 'too-large'
  /** The saved work of an earlier attempt is damaged. */
  | 'bad-checkpoint'
  /** A repository that `--with` names cannot be fetched or placed. */
  | 'other-repository'
  /** The agent could read a repository that is no longer allowed. */
  | 'grant-ended'
  | 'no-space'
  /** This PC's cached copy of the repository is corrupt, and cannot be replaced while another attempt uses it. */
  | 'mirror-in-use';

/** Thrown when a workspace cannot be created or its work cannot be published. */
export class WorkspaceError extends CodedError<WorkspaceErrorCode> {
  override readonly name = 'WorkspaceError';
}
