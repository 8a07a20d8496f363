import type { CommitId } from '../../protocol/values/ids.ts';
import type { GitOptions } from '../git.ts';
import type { Head } from './clone-refs.ts';
import type { CommitMetadata } from './commit.ts';
import type { WorkRequest } from './import.ts';
import type { IndexBase } from './staging/agent-index.ts';
import type { IndexFile } from './staging/index-files.ts';

interface Commit {
  readonly id: CommitId;
  readonly parents: readonly CommitId[];
  readonly message: string;
}

/** A request to commit the agent's work. The commit is created in `publishDir` and pushed from there. */
export interface SnapshotRequest extends WorkRequest, CommitMetadata {
  /** The task's branch, which was checked out when the agent started. */
  readonly branch: string;
  readonly allowWorkflows: boolean;
  readonly isOnGitHub: boolean;
  /** The task's title and prompt. */
  readonly about: string;
}

export interface CommittedWork {
  readonly commit: CommitId;
  /** The remote commits that the work builds on: the base, and any merged commits. */
  readonly parents: readonly CommitId[];
}

/** The state of the agent's clone: its commits, index and files. */
export interface Work {
  readonly baseTree: string;
  /** The tree to publish. */
  readonly tree: string;
  readonly head: Head & IndexBase;
  readonly history: BranchHistory;
  readonly staged: StagedWork;
  /** Paths of nested repositories that the agent created. `tree` excludes them. */
  readonly nested: readonly string[];
  /** Environment variables that give git read access to the clone's objects. */
  readonly cloneObjectsEnv: Record<string, string>;
}

/** The history of the agent's branch since the base. */
export interface BranchHistory {
  /** The agent's own commits, oldest first. */
  readonly agentCommits: readonly Commit[];
  /** The remote commits that the work builds on: the base, and any merged commits. */
  readonly parents: readonly [CommitId, ...CommitId[]];
}

export interface StagedWork {
  /** Options for running git on the peer's private index. */
  readonly index: GitOptions;
  readonly baseFiles: readonly IndexFile[];
  readonly files: readonly IndexFile[];
  /** Nested repositories that the agent created in the clone. */
  readonly nested: readonly IndexFile[];
  /** Unresolved conflicts without markers: the file still equals one side. */
  readonly unresolved: readonly string[];
  /**
   * Files whose staged version differs from the work tree: a mode changed only in the index, a sparse checkout, or
   * another encoding.
   */
  readonly differFromWorkTree: readonly string[];
}
