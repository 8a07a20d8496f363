import { randomUUID } from 'node:crypto';
import { moveResources } from '../../base/files/dispose-stack.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import type { BaseKey } from '../base/bases.ts';
import type { FetchedRepository } from '../base/trusted-branch.ts';
import { openWorkingCopy, type WorkingCopy, type WorkingCopyRequest } from '../base/working-copy.ts';
import { cloneFolderName } from '../clone/clone.ts';
import { otherFoldersOf } from '../clone/other-repositories.ts';
import type { SavedCheckpoint } from '../commit/bundle.ts';
import type { GitIdentity } from '../commit/commit.ts';
import { listTreeFiles } from '../file-entries.ts';
import { attemptPaths } from '../folders.ts';
import { findMergeBase, isAncestor } from '../git-queries.ts';
import type { WorkingCopyFolder, Workspaces } from './workspaces.ts';

/** A commit that a working copy can be opened at. */
export type WorkingCopyTarget = Pick<WorkingCopyRequest, 'commit' | 'files' | 'source' | 'installFrom'>;

export interface DisposableWorkingCopy extends AsyncDisposable {
  readonly workingCopy: WorkingCopy;
  readonly paths: AttemptPaths;
}

export interface WorkingCopySource extends FetchedRepository {
  readonly repository: Repository;
  readonly identity: GitIdentity;
  /** The base that the working copies are copied from. Null gives fresh clones. */
  readonly trusted: BaseKey | null;
}

/**
 * Opens the working copies of one attempt, and says how far their base has come. It runs no command of the repository.
 */
export class WorkingCopies {
  readonly workspaces: Workspaces;
  readonly source: WorkingCopySource;

  constructor(workspaces: Workspaces, source: WorkingCopySource) {
    this.workspaces = workspaces;
    this.source = source;
  }

  /**
   * Returns a working copy, with its submodules, that no agent has touched. `isCold` leaves out what the base has
   * built.
   */
  async open(
    { commit, files, source, installFrom }: WorkingCopyTarget,
    isCold: boolean,
    signal: AbortSignal,
  ): Promise<DisposableWorkingCopy> {
    const { mirror, repository, others, trusted } = this.source;
    await using resources = new AsyncDisposableStack();
    const folder = await this.workspaces.openFolder(
      `base-${randomUUID()}`,
      trusted,
      source ? (installFrom ?? commit) : null,
    );
    resources.defer(async () => {
      await folder.close('reuse');
    });
    const request = { commit, files, ...(source && { source }), installFrom, isCold, signal };
    const workingCopy = await this.openIn(folder, { ...request, branch: 'peer/base', hasFreshSubmodules: true });
    for (const { release } of workingCopy.submodules.mirrors) resources.defer(release);
    const { clone, sandboxDir: stateDir } = attemptPaths(folder.root);
    const paths = {
      clone,
      repositoryName: cloneFolderName(repository),
      writableDirs: [],
      readableDirs: [mirror, ...workingCopy.submodules.mirrors].map(({ dir }) => dir),
      others: otherFoldersOf(folder.root, others),
      stateDir,
    };
    return { workingCopy, paths, ...moveResources(resources) };
  }

  openIn(
    { root, lease }: WorkingCopyFolder,
    request: WorkingCopyTarget &
      Pick<WorkingCopyRequest, 'isCold' | 'branch' | 'work' | 'hasFreshSubmodules' | 'signal'>,
  ) {
    const { mirrors, isInPlace } = this.workspaces;
    const { mirror, remote, identity, others, trusted } = this.source;
    const origin = { mirrorDir: mirror.dir, mirrors, remote, identity, others, trustedTip: trusted?.tip ?? null };
    return openWorkingCopy({ ...request, ...origin, root, lease, isInPlace });
  }

  async estimateCopyMs(): Promise<number> {
    return this.source.trusted ? this.workspaces.bases.estimateCopyMs(this.source.trusted) : 0;
  }

  /** Starts to copy the base for the next working copy, in the background. */
  copyAhead(): void {
    if (this.source.trusted) this.workspaces.bases.prepare(this.source.trusted);
  }

  /** Returns the commit of the trusted branch that the attempt's work builds on. */
  async findForkPoint(saved: SavedCheckpoint | null, signal: AbortSignal): Promise<CommitId | null> {
    const { mirror, trusted } = this.source;
    const start = saved && saved.commit !== saved.base ? saved.base : mirror.base.commit;
    return trusted && findMergeBase(start, trusted.tip, { gitDir: mirror.dir, signal }).catch(() => null);
  }

  /** Returns the commit that the base of the first working copy, usually the agent's, was built from. */
  async readFirstCommit(): Promise<CommitId | null> {
    return this.source.trusted && this.workspaces.bases.readCommit(this.source.trusted, 1);
  }

  /**
   * Returns a commit of the trusted branch as a target, unless the base of the next working copy contains that commit.
   */
  async findUnbuilt(commit: CommitId | null, signal: AbortSignal): Promise<WorkingCopyTarget | null> {
    const { mirror, trusted } = this.source;
    if (commit === null || trusted === null) return null;
    const options = { gitDir: mirror.dir, signal };
    const builtCommit = await this.workspaces.bases.readCommit(trusted);
    if (builtCommit && (await isAncestor(commit, builtCommit, options).catch(() => false))) return null;
    return { commit, files: await listTreeFiles(commit, options) };
  }
}
