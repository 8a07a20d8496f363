import type { CommitId } from '../../protocol/values/ids.ts';
import type { Head } from '../clone-refs.ts';
import type { GitFileEntry } from '../file-entries.ts';
import type { GitOptions } from '../git.ts';
import type { CommitMetadata } from './commit.ts';
import type { ReadWorkRequest } from './import.ts';
import type { IndexBase } from './staging/agent-index.ts';

export interface Commit {
  readonly id: CommitId;
  readonly tree: string;
  readonly parents: readonly CommitId[];
  /** The author's date and email address. Only for recognizing a copy, because the agent can forge both. */
  readonly authorship: string;
  readonly message: string;
}

/**
 * A request to snapshot the agent's work as a commit. The commit is created in a separate bare repository
 * (`publishDir`).
 */
export interface SnapshotRequest extends ReadWorkRequest, CommitMetadata {
  /** The last commit below the work that the remote has. Differs from `base` if a person has handed over commits. */
  readonly remoteBase: CommitId;
  /** The task's branch, which was checked out when the agent started. */
  readonly branch: string;
  /** Whether changes to CI workflow files may be published. */
  readonly allowWorkflows: boolean;
  /** Whether the agent can be asked about new files that it has left out of its commits. */
  readonly canAskAgent?: boolean;
  /** The nested repositories whose `.git` the agent was asked to remove. Their files count even without a commit. */
  readonly requestedFolders?: readonly string[];
  /** The task's title and prompt. */
  readonly taskText: string;
}

export interface CommittedWork {
  readonly commit: CommitId;
  /** The base commit, and any remote commits that were merged into the work. */
  readonly parents: readonly CommitId[];
}

/** Committed work, in a bare repository that holds no other snapshot. The checks may be able to write to that repository. */
export interface Snapshot extends CommittedWork {
  readonly gitDir: string;
  /** The last commit below the work that the remote has. */
  readonly remoteBase: CommitId;
  /** Files that were excluded from the commit as accidental leftovers, such as logs. */
  readonly excludedPaths: readonly string[];
  readonly mayChangeWorkflows: boolean;
  /** The base branch, if the work has been moved onto its rewritten history. */
  readonly rewrittenBranch?: string;
}

declare const sealedBrand: unique symbol;
/** A snapshot in a repository that no check has seen. No other kind can be published. */
export type SealedSnapshot = Snapshot & { readonly [sealedBrand]: true };

/** The state of the agent's clone: its commits, index and files. */
export interface Work {
  readonly baseTree: string;
  /** The tree to publish. */
  readonly tree: string;
  readonly head: Head & IndexBase;
  readonly history: BranchHistory;
  readonly staged: StagedWork;
  /** Paths of nested repositories that the agent created. `tree` excludes them. */
  readonly nestedRepoPaths: readonly string[];
  /** Environment variables that give git read access to the clone's objects. */
  readonly cloneObjectsEnv: Record<string, string>;
}

/** The history of the agent's branch since the base. */
export interface BranchHistory {
  /** The agent's own commits, oldest first, with the parents that they are published with. */
  readonly agentCommits: readonly Commit[];
  /** The base commit, and any remote commits that were merged into the work. */
  readonly parents: readonly [CommitId, ...CommitId[]];
}

/** The agent's files, staged in a temporary git index that only the peer uses. */
export interface StagedWork {
  /** Options for running git on the temporary index. */
  readonly indexOptions: GitOptions;
  readonly baseFiles: readonly GitFileEntry[];
  readonly files: readonly GitFileEntry[];
  /** Nested repositories that the agent created in the clone. */
  readonly nestedRepos: readonly GitFileEntry[];
  /** Caches, virtual environments and links to ignored folders, which `git add` would have staged. */
  readonly generatedPaths: readonly string[];
  /** Files with an unresolved conflict but no conflict markers. Each still equals one side of the merge. */
  readonly unresolvedPaths: readonly string[];
}
