export type WorkspaceErrorCode =
  | 'empty-repository'
  /** A folder on this PC, whose objects git cannot read. */
  | 'damaged-repository'
  | 'no-default-branch'
  | 'no-such-branch'
  | 'no-such-folder'
  /** The task's branch belongs to somebody else, or another branch's name is in its way. */
  | 'branch-taken'
  /** The agent's repository cannot be read. */
  | 'bad-result'
  /** The history of the base was replaced meanwhile, and the work conflicts with the new one. */
  | 'base-rewritten'
  /** The work changes only workflows, which needs a person's permission. */
  | 'only-workflows'
  /** The unfinished work contains a secret, so it must stay on this PC. */
  | 'has-secret'
  /** The work is larger than a checkpoint may be. */
  | 'too-large'
  /** The saved work of an earlier attempt is damaged. */
  | 'bad-checkpoint'
  | 'no-space'
  /** This PC's copy of the repository is damaged, and cannot be replaced while another attempt works with it. */
  | 'mirror-in-use';

/** Why a workspace could not be created, or its work not published. */
export class WorkspaceError extends Error {
  override readonly name = 'WorkspaceError';
  readonly code: WorkspaceErrorCode;

  constructor(code: WorkspaceErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}
