import { chmod, mkdtemp, rename } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Places } from '../../sandbox/sandbox.ts';
import { inClone, nameOf } from '../clone.ts';
import { notesAbout } from '../clone-notes.ts';
import type { LentFile } from '../commit/checks/leaks.ts';
import { othersIn, unpublishedFiles } from '../commit/checks/unpublished.ts';
import { hasFetched, readHead } from '../commit/clone-refs.ts';
import type { ReviewTrailer } from '../commit/commit.ts';
import { moveToNewHistory, replacementOf } from '../commit/rewritten.ts';
import { changesSince, readWork, recreateCommit, takeSnapshot, type WorkSnapshot } from '../commit/snapshot.ts';
import { noArtifacts } from '../commit/staging/artifacts.ts';
import { type IndexFile, stagedFilesIn } from '../commit/staging/index-files.ts';
import type { CommittedWork, SnapshotRequest } from '../commit/work.ts';
import { leaveOutWorkflows, type Publishable } from '../commit/workflows.ts';
import { foldersIn, makeReadable, removeFolder, sizeOnDisk, whileAside } from '../folders.ts';
import { type Base, type Borrowed, hasBranch } from '../mirror.ts';
import { writeArtifacts, writeRecord } from './attempt-record.ts';
import { type Baseline, baselineOf, type PlainClone, withPlainClone } from './baseline.ts';
import { type Copy, makeCopy } from './copy.ts';
import { packProgress } from './pack-progress.ts';
import { removeIfEmpty } from './running-folder.ts';
import { hasUnsavedWork } from './unsaved.ts';
import {
  type CommitOrigin,
  type PackedWork,
  type RestoredWork,
  type SaveOptions,
  signatureOf,
  type WorkspaceParts,
} from './workspace-parts.ts';

/**
 * The folder of one attempt. It contains the agent's clone, the executor's files, and, once the agent has ended, the
 * bare repository from which its work is pushed.
 */
export class Workspace {
  /** Where the work starts. It changes if somebody replaces the branch's history: see `readyToPublish`. */
  base: Base;
  readonly start: CommitId;
  /** The root of the agent's clone; `cwd` may be a folder of it. */
  readonly clone: string;
  readonly cwd: string;
  readonly folder: string;
  readonly sessionDir: string;
  readonly publishDir: string;
  readonly isContinued: boolean;
  /**
   * Set if the agent continues its session of earlier work on the pull request: the files of the branch that have
   * changed since then.
   */
  readonly changedSince: readonly string[] | null;
  readonly saved: RestoredWork | null;
  /** The trailer that later commits and checkpoints carry. */
  reviewTrailer: ReviewTrailer | null;
  readonly #parts: WorkspaceParts;
  #artifacts = noArtifacts;
  #lent: readonly LentFile[] = [];
  /** Files that were there before the agent started and that git does not track. */
  #prepared: ReadonlySet<string> = new Set();
  /** What the commit in `publishDir` builds on: see `CommittedWork`. */
  #parents: readonly CommitId[];
  /** The branch whose history was replaced while the agent worked. */
  #movedFrom: string | null = null;
  /** What snapshots have left out: see `withoutLeftovers`. */
  #leftBehind: readonly string[] = [];
  #savedTree: string | null;
  #baseline: Baseline | null = null;
  /** The last commit that was found to change no workflow. */
  #allowed: CommitId | null = null;

  constructor(parts: WorkspaceParts) {
    const { clone, folder, sessionDir, publishDir } = foldersIn(parts.root);
    this.#parts = parts;
    this.base = parts.base;
    this.start = parts.start;
    this.clone = clone;
    this.cwd = parts.cwd;
    this.folder = folder;
    this.sessionDir = sessionDir;
    this.publishDir = publishDir;
    this.isContinued = parts.isContinued;
    this.changedSince = parts.changedSince;
    this.saved = parts.saved;
    this.reviewTrailer = parts.saved?.review ?? null;
    this.#savedTree = parts.saved?.tree ?? null;
    this.#parents = [parts.base.commit];
  }

  /** The agent's last commit; null if it cannot be read. */
  async head(): Promise<CommitId | null> {
    return (await readHead(this.clone)).commit;
  }

  /** The folders that a sandbox must let the agent use. */
  get places(): Places {
    const mirrors = [this.#parts.mirror, ...this.#parts.submodules.mirrors];
    return {
      clone: this.clone,
      name: nameOf(this.#parts.task.body.repository),
      writable: [this.folder, this.sessionDir],
      readable: mirrors.map(({ dir }) => dir),
      own: join(this.#parts.root, 'sandbox'),
    };
  }

  /** See `notesAbout`. */
  get notes(): readonly string[] {
    return notesAbout(this.#parts.submodules, this.#parts.usesLfs);
  }

  get mirror(): Borrowed {
    return this.#parts.mirror;
  }

  /** Call it after something has run in the clone, once none of its processes is left. */
  async makeReadable(): Promise<void> {
    // If the agent has removed the folder, the next read reports that.
    await chmod(this.#parts.root, 0o700).catch(() => {});
    await makeReadable(this.clone, this.sessionDir);
  }

  /** What the attempt takes on the disk, in bytes. */
  size(): Promise<number> {
    return sizeOnDisk([this.#parts.root]);
  }

  /**
   * Commits the agent's work to `publishDir`. If there is nothing to commit, `publishDir` stays as it is. Call this
   * only when no process of the agent is running. The commit's trailers include `verified`.
   */
  async snapshot(signal: AbortSignal, verified: boolean | null = null): Promise<WorkSnapshot> {
    // The agent may have merged commits that are newer than the mirror. Unless the peer has them too, it cannot tell
    // them from the agent's own.
    const isCurrent = !(await hasFetched(this.clone)) || (await this.#parts.refresh(signal));
    return this.#within('snapshot-', async (scratch) => {
      const request = { ...this.#request(scratch, signal), verified };
      const snapshot = await takeSnapshot(request, isCurrent);
      if (snapshot.type !== 'commit') return snapshot;
      // The agent knew this path, and could have put a repository there whose configuration runs a program.
      await removeFolder(this.publishDir);
      await rename(request.publishDir, this.publishDir);
      [this.#parents, this.#allowed] = [snapshot.parents, snapshot.changesWorkflows ? null : snapshot.commit];
      this.#leftBehind = [...new Set([...this.#leftBehind, ...snapshot.leftOut])];
      return snapshot;
    });
  }

  /** Fetches what others have pushed. Returns whether that was possible, and never throws. */
  fetch(signal: AbortSignal): Promise<boolean> {
    return this.#parts.refresh(signal);
  }

  /** Whether the branch was missing at the last fetch. */
  async lacksBranch(branch: string, signal: AbortSignal): Promise<boolean> {
    return !(await hasBranch(this.#parts.mirror, branch, signal));
  }

  /**
   * The same as `publishable`. Call it after a successful `fetch`, just before publishing: if somebody has removed commits
   * from the base meanwhile, the work moves to its new history. @throws WorkspaceError `base-rewritten`.
   */
  async readyToPublish(commit: CommitId, signal: AbortSignal): Promise<Publishable> {
    return this.publishable(await this.#onCurrentBase(commit, signal), signal);
  }

  async #onCurrentBase(commit: CommitId, signal: AbortSignal): Promise<CommitId> {
    const { task, merged, mirror } = this.#parts;
    // On a pull request's own branch, the push itself notices that the branch was replaced.
    const isPull = task.body.source.type === 'pull';
    const [branch, from] = isPull ? [task.body.base, merged] : [this.base.branch, this.base.commit];
    const to = branch === null || from === null ? null : await replacementOf(from, branch, mirror, signal);
    if (branch === null || from === null || to === null) return commit;
    const moved = await this.#within('moved-', (scratch) => {
      const request = { ...this.#request(scratch, signal), publishDir: this.publishDir };
      return moveToNewHistory(request, this.#committed(commit), { branch, from, to });
    });
    this.#parents = moved.parents;
    if (!isPull) this.base = { branch, commit: to };
    this.#movedFrom = branch;
    return moved.commit;
  }

  /**
   * The part of a commit that may be published. If changes to workflows are left out, they are undone in the clone too,
   * so that the tests see what is published.
   */
  async publishable(commit: CommitId, signal: AbortSignal): Promise<Publishable> {
    if (this.#parts.task.body.allowWorkflows || commit === this.#allowed) return { commit, leftOut: null };
    const found = await this.#within('workflows-', (scratch) =>
      leaveOutWorkflows({ ...this.#request(scratch, signal), publishDir: this.publishDir }, this.#committed(commit)),
    );
    if (found.leftOut === null) this.#allowed = found.commit;
    return found;
  }

  /**
   * Files in the clone that the commit seems to need but does not contain. `commit` is the agent's work, or the base if
   * the agent changed nothing.
   */
  async unpublished(commit: CommitId, signal: AbortSignal): Promise<readonly string[]> {
    const { clone, base } = this;
    const gitDir = commit === base.commit ? this.#parts.mirror.dir : this.publishDir;
    return this.#within('unpublished-', (scratch) =>
      unpublishedFiles({ clone, gitDir, scratch, base: base.commit, commit, prepared: this.#prepared, signal }),
    );
  }

  /** Runs `action` while these files are not in the clone. */
  async without<T>(paths: readonly string[], action: () => Promise<T>): Promise<T> {
    return this.#within('aside-', (folder) => whileAside(this.clone, paths, folder, action));
  }

  /**
   * Runs something in the clone before the agent starts, such as the installation of dependencies. What it leaves there
   * is not published, unless the agent changes it. `action` must end all its processes.
   */
  async prepare<T>(action: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#within('before-', async (folder) => {
      const before = this.#request(folder, signal);
      const { tree } = await readWork(before);
      const result = await action();
      await this.makeReadable();
      await this.#leaveOut(tree, before.publishDir, signal);
      return result;
    });
  }

  /**
   * Marks everything that has changed in the clone since `snapshot` made the commit as artifacts of tests. Later
   * snapshots leave it out.
   */
  leaveOutSince(commit: CommitId, signal: AbortSignal): Promise<void> {
    return this.#leaveOut(commit, this.publishDir, signal);
  }

  /** `from` is the repository that contains the commit or tree. */
  async #leaveOut(since: string, from: string, signal: AbortSignal): Promise<void> {
    this.#artifacts = await this.#within('new-', (scratch) =>
      changesSince(this.#request(scratch, signal), since, from, foldersIn(this.#parts.root).before),
    );
  }

  /**
   * Creates the commit again, now with all results, in a new `publishDir`: tests and the reviewer could write to the old
   * one.
   */
  async recreateCommit(commit: CommitId, verified: boolean | null, signal: AbortSignal): Promise<CommitId> {
    return this.#within('retake-', async (scratch) => {
      const from = join(scratch, 'from.git');
      await rename(this.publishDir, from);
      const request = { ...this.#request(scratch, signal), publishDir: this.publishDir, verified };
      return recreateCommit(request, this.#committed(commit), from);
    });
  }

  /**
   * Packs the work and the session into a file. The work is either a `commit` that `snapshot` made or the current state
   * of the clone, in which the agent may still be working. Null if there is nothing to save.
   */
  async pack(saving: SaveOptions, signal: AbortSignal): Promise<PackedWork | null> {
    const folder = await mkdtemp(join(this.#parts.root, 'checkpoint-'));
    const request = this.#request(join(folder, 'scratch'), signal);
    const committed = saving.commit && { ...this.#committed(saving.commit), gitDir: this.publishDir };
    return packProgress({ folder, request, committed, sessionDir: this.sessionDir }, saving);
  }

  /** What is known about a commit that `snapshot` made, beyond its content. */
  originOf(commit: CommitId): CommitOrigin {
    const { custom, title } = this.#parts;
    const [movedFrom, leftBehind] = [this.#movedFrom, this.#leftBehind];
    return { ...this.#committed(commit), base: this.base.commit, custom, title, movedFrom, leftBehind };
  }

  /** The tracked files as the agent finds them. Call it before anything has run in the clone. */
  async startFiles(signal: AbortSignal): Promise<readonly IndexFile[]> {
    const isBase = !this.isContinued && this.#parts.merged === null;
    return isBase ? this.#parts.files : stagedFilesIn(inClone(this.clone, signal));
  }

  async baseline(signal: AbortSignal): Promise<Baseline> {
    this.#baseline ??= await baselineOf(this.#parts, signal);
    return this.#baseline;
  }

  /** Runs `action` with a new clone of the baseline. */
  async withBaseline<T>(action: (clone: PlainClone) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { mirror, mirrors, remote } = this.#parts;
    const request = {
      ...(await this.baseline(signal)),
      name: this.places.name,
      mirrorDir: mirror.dir,
      mirrors,
      remote,
      signal,
    };
    return this.#within('base-', (root) => withPlainClone({ ...request, root }, action));
  }

  /** Runs `action` with a copy of a commit that `snapshot` made. Nothing that happens there changes the work. */
  async withCopy<T>(commit: CommitId, action: (copy: Copy) => Promise<T>, signal: AbortSignal): Promise<T> {
    const [mirrorDir, from] = [this.#parts.mirror.dir, this.publishDir];
    return this.#within('copy-', async (root) =>
      action(await makeCopy({ root, name: this.places.name, mirrorDir, from, commit, signal })),
    );
  }

  #committed(commit: CommitId): CommittedWork {
    return { commit, parents: this.#parents };
  }

  /** The new repository is in `scratch`, unless the caller replaces `publishDir`. */
  #request(scratch: string, signal: AbortSignal): SnapshotRequest {
    const { mirror, base, files, start, merged, submodules } = this.#parts;
    return {
      ...signatureOf(this.#parts),
      clone: this.clone,
      mirrorDir: mirror.dir,
      publishDir: join(scratch, 'repository.git'),
      scratch,
      base: this.base.commit,
      files: this.base === base ? files : undefined,
      start,
      merged,
      submodules: submodules.present,
      review: this.reviewTrailer,
      artifacts: this.#artifacts,
      lent: this.#lent,
      signal,
    };
  }

  /** Runs `action` with a temporary folder whose name the agent cannot guess. */
  async #within<T>(name: string, action: (scratch: string) => Promise<T>): Promise<T> {
    const scratch = await mkdtemp(join(this.#parts.root, name));
    try {
      return await action(scratch);
    } finally {
      await removeFolder(scratch);
    }
  }

  /**
   * Remembers what the clone contains before its agent starts. The `lent` files are never published, and nothing else is
   * missing from a commit that does not contain it.
   */
  async noteSetUp(lent: readonly LentFile[], signal: AbortSignal): Promise<void> {
    const [{ clone, base }, gitDir] = [this, this.#parts.mirror.dir];
    this.#lent = lent;
    this.#prepared = await this.#within('others-', async (scratch) =>
      othersIn({ clone, gitDir, scratch, commit: base.commit, signal }),
    );
    await writeArtifacts(this.#parts.root, this.#artifacts);
  }

  /** Call this after a checkpoint was saved. */
  async noteSaved({ tree }: Pick<PackedWork, 'tree'>): Promise<void> {
    this.#savedTree = tree;
    await this.writeRecord();
  }

  /** Describes the folder for a later process that finds it. */
  async writeRecord(): Promise<void> {
    const { root, task, base, start, merged, session, mirror } = this.#parts;
    const about = { task: task.id, base: base.commit, start, merged, session };
    await writeRecord(root, { ...about, mirror: basename(mirror.dir), saved: this.#savedTree });
  }

  /**
   * Removes the folder and returns null. But if it contains work that exists nowhere else and is not `isUnwanted`,
   * keeps the folder and returns its new path.
   */
  async close(isUnwanted: boolean): Promise<string | null> {
    const { root, keep, mirror, submodules } = this.#parts;
    try {
      if (!isUnwanted && (await this.#hasUnsavedWork())) return await keep();
      await removeFolder(root);
      return null;
    } finally {
      for (const { release } of [mirror, ...submodules.mirrors]) release();
      await removeIfEmpty(dirname(root));
    }
  }

  #hasUnsavedWork(): Promise<boolean> {
    const { root, base, mirror, submodules } = this.#parts;
    const work = { root, base: base.commit, mirrorDir: mirror.dir, submodules: submodules.present };
    return hasUnsavedWork({ ...work, saved: this.#savedTree, artifacts: this.#artifacts });
  }
}
