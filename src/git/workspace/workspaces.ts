import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { allEnded } from '../../base/all-ended.ts';
import type { Fate } from '../../protocol/agent.ts';
import { startBranchOf, type Task } from '../../protocol/record.ts';
import { shortTask, type TaskId } from '../../protocol/values/ids.ts';
import { type Saved, unpackCheckpoint } from '../bundle.ts';
import { checkOutBase, cloneFor, folderIn, inClone } from '../clone.ts';
import { isAttributes, usesLfs } from '../commit/checks/lfs.ts';
import { readChecks } from '../commit/commit.ts';
import { asBadResult } from '../commit/import.ts';
import { replacementOf } from '../commit/rewritten.ts';
import { readCustom } from '../commit/sign-off.ts';
import { changedPaths, filesInTree } from '../commit/staging/index-files.ts';
import { ignoreNeverWork } from '../commit/staging/never-work.ts';
import { markUnmodified } from '../commit/staging/unmodified.ts';
import { fillSubmodules } from '../commit/submodules.ts';
import { foldersIn, removeFolder, removeLeftover } from '../folders.ts';
import { GitError, type GitRemote } from '../git.ts';
import { fetchCommit, type Mirror, type Mirrors } from '../mirror.ts';
import { bringWork } from '../pull-branch.ts';
import { readArtifacts, readRecord } from './attempt-record.ts';
import { cleanKept, keep } from './kept.ts';
import { packKept } from './kept-work.ts';
import { removeIfEmpty, runningFolder, visibleFolder } from './running-folder.ts';
import { hasUnsavedWork } from './unsaved.ts';
import { Workspace } from './workspace.ts';
import type { Attempt, RestoredWork, WorkspaceParts } from './workspace-parts.ts';

export interface OpenRequest extends Attempt {
  readonly remote: GitRemote;
  /** Null: start from the repository alone. */
  readonly saved: Saved | null;
  /** Continue from the work that this task left in a kept folder, instead of `saved`. */
  readonly keptOf: TaskId | null;
  /** Earlier work on the same pull request, which is published. Only its session is restored. */
  readonly published: Saved | null;
  /** The first line of a commit that the agent has not worded, given those of the repository's recent commits. */
  readonly subjectLike: (subjects: readonly string[]) => string;
  /** Runs after the fetch and before the clone. It may throw to save the time of the clone. */
  readonly onFetched?: (mirror: Mirror) => Promise<void>;
  readonly signal: AbortSignal;
}

const purpose = 'attempts';

/** The folders of this PC's attempts, in `work` in the peer's home. Without a sandbox, see `visibleFolder`. */
export class Workspaces {
  readonly #home: string;
  readonly #movesClones: boolean;
  readonly #folder: string;
  readonly #mirrors: Mirrors;
  readonly #fateOf: (task: TaskId) => Fate;

  constructor(home: string, mirrors: Mirrors, fateOf: (task: TaskId) => Fate, movesClones = true) {
    this.#home = home;
    this.#movesClones = movesClones;
    this.#folder = join(home, 'work');
    this.#mirrors = mirrors;
    this.#fateOf = fateOf;
  }

  /**
   * Removes the folders that a killed peer left, and keeps those whose work exists nowhere else. Call it before the
   * first attempt starts.
   */
  async sweep(): Promise<void> {
    for (const folder of [this.#folder, await visibleFolder(this.#home, purpose)].filter((one) => one !== null)) {
      for (const name of await readdir(folder).catch(() => [])) {
        if (name.startsWith('kept-')) continue;
        const root = join(folder, name);
        await ((await this.#isWanted(root)) ? keep(this.#folder, root) : removeLeftover(root));
      }
      await removeIfEmpty(folder);
    }
    await this.clean();
  }

  /** Removes kept folders that are old or that no task needs any more. */
  clean(): Promise<void> {
    return cleanKept(this.#folder, (task) => this.#isSettled(task));
  }

  async #isWanted(root: string): Promise<boolean> {
    const record = await readRecord(root);
    if (record === null || this.#isSettled(record.task)) return false;
    const mirrorDir = this.#mirrors.named(record.mirror);
    return hasUnsavedWork({ ...record, root, mirrorDir, submodules: new Map(), artifacts: await readArtifacts(root) });
  }

  #isSettled(task: TaskId): boolean {
    return this.#fateOf(task) === 'settled';
  }

  /**
   * Creates an attempt's workspace, from the saved work of an earlier attempt if there is any. @throws GitError and
   * WorkspaceError, and leaves nothing behind then.
   */
  async open(request: OpenRequest): Promise<Workspace> {
    const { task, attempt, remote, signal } = request;
    const mirror = await this.#mirrors.refresh(remote, startBranchOf(task.body), signal);
    const name = `${shortTask(task.id)}-${attempt}`;
    const folder = this.#movesClones ? this.#folder : await runningFolder(this.#home, purpose, this.#folder);
    const root = join(folder, name);
    await removeFolder(root);
    try {
      await request.onFetched?.(mirror);
      const workspace = await this.#fill(root, mirror, request, { keep: () => keep(this.#folder, root) });
      await workspace.writeRecord();
      return workspace;
    } catch (error) {
      // Check the disk before removing the folder, which would free space.
      const cause = await this.#mirrors.checkDisk().then(
        () => error,
        (trouble: unknown) => trouble,
      );
      await removeFolder(root);
      mirror.release();
      if (cause instanceof GitError && cause.code === 'failed') await this.#mirrors.discard(remote.url);
      throw cause;
    }
  }

  async #fill(
    root: string,
    mirror: Mirror,
    request: OpenRequest,
    given: Pick<WorkspaceParts, 'keep'>,
  ): Promise<Workspace> {
    const { task, attempt, event, identity, coAuthor, session, remote, signal } = request;
    const { clone, folder, sessionDir, savedDir } = foldersIn(root);
    await mkdir(root, { recursive: true, mode: 0o700 });
    for (const one of [folder, sessionDir]) await mkdir(one);
    const [custom] = await allEnded([
      readCustom(mirror.base.commit, { gitDir: mirror.dir, signal }),
      cloneFor(clone, mirror.dir, request),
    ]);
    const title = request.subjectLike(custom.subjects);
    const keptDir = join(root, 'kept');
    const earlier = await this.#earlierWork(keptDir, mirror, title, request);
    if (earlier !== null) await fetchCommit(mirror.dir, remote, earlier.base, signal);
    const { saved, hasMoved } = await usableOf(task, earlier, mirror, signal);
    const base = saved === null || hasMoved ? mirror.base : { ...mirror.base, commit: saved.base };
    const restored = saved === null ? null : await restore(root, mirror.dir, saved, signal);
    const { published } = request;
    const changedSince = published === null ? null : await restoreSession(root, mirror, published, signal);
    await removeFolder(keptDir);
    const [files] = await allEnded([
      filesInTree(base.commit, { gitDir: mirror.dir, signal }),
      checkOutBase(clone, base, request),
    ]);
    await markUnmodified(clone, inClone(clone, signal), files);
    await ignoreNeverWork(
      join(clone, '.git'),
      files.map(({ path }) => path),
    );
    const merged = await bringWork({ clone, savedDir, mirror, task, saved, hasMoved, signal });
    const cwd = await folderIn(clone, task.body.path);
    const hasLfs = files.some(isAttributes) && (await usesLfs(mirror.dir, base.commit, signal));
    const parts = { gitDir: mirror.dir, commit: base.commit, files, remote, mirrors: this.#mirrors, clone, signal };
    const submodules = await fillSubmodules(parts);
    const start = hasMoved ? base.commit : (saved?.commit ?? base.commit);
    const isInCheckpoint = request.keptOf === null && !hasMoved;
    const work = {
      base,
      files,
      merged,
      start,
      cwd,
      isContinued: saved !== null,
      saved: isInCheckpoint ? restored : null,
    };
    const about = { task, title, custom, attempt, event, identity, coAuthor, session, changedSince, ...work };
    const refresh = async (signal: AbortSignal): Promise<boolean> => {
      const fetched = await this.#mirrors.borrow(remote, signal).catch(() => null);
      fetched?.release();
      return fetched !== null;
    };
    return new Workspace({
      root,
      ...given,
      mirror,
      mirrors: this.#mirrors,
      remote,
      refresh,
      submodules,
      usesLfs: hasLfs,
      ...about,
    });
  }

  /** The saved work to continue from. If it is in a kept folder, packs it first, in `scratch`. */
  async #earlierWork(scratch: string, { dir }: Mirror, title: string, request: OpenRequest): Promise<Saved | null> {
    const { keptOf, saved } = request;
    if (keptOf === null) return saved;
    const places = { workFolder: this.#folder, mirrorDir: dir, scratch };
    // If git cannot read something, the kept folder is damaged. With a GitError, the mirror would be discarded instead.
    return packKept(keptOf, { ...request, ...places, title }).catch(asBadResult);
  }
}

/**
 * Decides whether to use the saved work. `hasMoved` means that it must be applied to the branch's new tip: somebody has
 * pushed to the pull request's branch since, or has removed commits from the base. Only a half-resolved merge is dropped,
 * because the merge must start again.
 */
async function usableOf({ body }: Task, saved: Saved | null, mirror: Mirror, signal: AbortSignal) {
  const { branch, commit: tip } = mirror.base;
  const isPull = body.source.type === 'pull';
  const hasMoved =
    saved !== null &&
    (isPull ? saved.base !== tip : (await replacementOf(saved.base, branch, mirror, signal)) !== null);
  const isMerge = body.source.type === 'pull' && body.source.why === 'conflict';
  return hasMoved && isMerge ? { saved: null, hasMoved: false } : { saved, hasMoved };
}

/** Restores the session of earlier, published work. Returns the files that have changed on the branch since then. */
async function restoreSession(root: string, { dir, base }: Mirror, published: Saved, signal: AbortSignal) {
  await restore(root, dir, published, signal);
  const { savedDir: gitDir } = foldersIn(root);
  return changedPaths(published.commit, base.commit, { gitDir, signal });
}

async function restore(root: string, mirrorDir: string, saved: Saved, signal: AbortSignal): Promise<RestoredWork> {
  const scratch = join(root, 'restored');
  await mkdir(scratch);
  const { savedDir: gitDir, sessionDir } = foldersIn(root);
  const unpacked = { ...saved, gitDir, mirrorDir, sessionDir: saved.withSession ? sessionDir : null, scratch, signal };
  const contents = await unpackCheckpoint(unpacked);
  return { ...contents, ...(await readChecks(saved.commit, { gitDir, signal })) };
}
