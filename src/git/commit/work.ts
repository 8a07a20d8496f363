import type { CommitId } from '../../protocol/values/ids.ts';
import type { GitOptions } from '../git.ts';
import type { Head } from './clone-refs.ts';
import type { Signature } from './commit.ts';
import type { WorkRequest } from './import.ts';
import type { IndexBase } from './staging/agent-index.ts';
import type { IndexFile } from './staging/index-files.ts';

interface Commit {
  readonly id: CommitId;
  readonly parents: readonly CommitId[];
  readonly message: string;
}

/** The commit is pushed from `publishDir`. */
export interface SnapshotRequest extends WorkRequest, Signature {
  /** The task's branch, which was checked out when the agent started. */
  readonly branch: string;
  readonly allowWorkflows: boolean;
  readonly isOnGitHub: boolean;
  /** The task's own words. */
  readonly about: string;
}

export interface CommittedWork {
  readonly commit: CommitId;
  /** The commits of the remote repository that it builds on: the base, and what was merged. */
  readonly parents: readonly CommitId[];
}

/** What the agent left: commits, an index and files. */
export interface Work {
  readonly baseTree: string;
  /** The tree with everything that is to be published. */
  readonly tree: string;
  readonly head: Head & IndexBase;
  readonly history: BranchHistory;
  readonly staged: Staged;
  /** Folders in which the agent has created repositories. `tree` does not contain them. */
  readonly nested: readonly string[];
  /** Environment variables with which git can read the clone's objects. */
  readonly borrowed: Record<string, string>;
}

/** What the agent's branch contains since the base. */
export interface BranchHistory {
  /** The agent's own commits, oldest first. */
  readonly own: readonly Commit[];
  /** The commits of the remote repository that the work builds on: the base, and what was merged. */
  readonly parents: readonly [CommitId, ...CommitId[]];
}

export interface Staged {
  /** For git commands on the index. */
  readonly index: GitOptions;
  readonly inBase: readonly IndexFile[];
  readonly files: readonly IndexFile[];
  /** Repositories that the agent created in the clone. */
  readonly nested: readonly IndexFile[];
  /** Conflicts without markers: the file still has the version of one side. */
  readonly unresolved: readonly string[];
  /**
   * Files that are different in the clone: the agent changed the mode only in the index, its checkout is sparse, or it
   * used another encoding.
   */
  readonly notInClone: readonly string[];
}
