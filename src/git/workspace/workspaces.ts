import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { exists } from '../../base/files/inspect.ts';
import { cleanUp } from '../../base/files/remove.ts';
import type { RetentionStatus } from '../../protocol/agent.ts';
import type { CommitId, TaskId } from '../../protocol/values/ids.ts';
import { type BaseKey, type BaseLease, Bases } from '../base/bases.ts';
import { freeBytesOf } from '../disk-space.ts';
import { removeFolderInBackground } from '../folders.ts';
import { GitError, type GitRemote } from '../git.ts';
import type { Mirror, Mirrors } from '../remote/mirror.ts';
import { readArtifacts, readAttemptRecord } from './attempt-record.ts';
import { listRetainedWorkspaces, pruneRetainedWorkspaces, retainWorkspace } from './retained/retained.ts';
import { hasUnsavedWork } from './retained/unsaved.ts';
import { createVisibleFolder, findVisibleFolder, removeVisibleFolderIfEmpty } from './visible-folder.ts';
import type { WorkspaceContext } from './workspace-context.ts';

/** A folder in which a working copy can be opened. */
export interface WorkingCopyFolder {
  readonly root: string;
  readonly lease: BaseLease | null;
  readonly close: WorkspaceContext['closeFolder'];
}

const visibleFolderPurpose = 'attempts';

/**
 * Creates and cleans up the folders of this PC's attempts. The state folder is usually hidden, and many tools ignore
 * files below a hidden folder. So workspaces are in a non-hidden folder, unless a sandbox mounts the clone at another
 * path. In that case they are in `<stateDir>/work`.
 */
export class Workspaces {
  readonly bases: Bases;
  readonly mirrors: Mirrors;
  /** Whether commands see each clone at its real path, because no sandbox mounts it at another. */
  readonly isInPlace: boolean;
  readonly workFolder: string;
  readonly #stateDir: string;
  readonly #retentionStatusOf: (task: TaskId) => RetentionStatus;

  constructor(
    stateDir: string,
    mirrors: Mirrors,
    retentionStatusOf: (task: TaskId) => RetentionStatus,
    isInPlace = false,
    readFreeBytes = freeBytesOf,
  ) {
    this.bases = new Bases(stateDir, readFreeBytes, isInPlace);
    this.#stateDir = stateDir;
    this.isInPlace = isInPlace;
    this.workFolder = join(stateDir, 'work');
    this.mirrors = mirrors;
    this.#retentionStatusOf = retentionStatusOf;
  }

  /**
   * Removes the workspaces that a killed peer left behind. Retains (renames and keeps) those with unsaved work. It takes
   * every folder for a leftover, so it is for a peer that has no attempt yet.
   */
  async cleanUpAfterCrash(): Promise<void> {
    for (const folder of [this.workFolder, await findVisibleFolder(this.#stateDir, visibleFolderPurpose)].filter(
      (dir) => dir !== null,
    )) {
      for (const name of await readdir(folder).catch(() => [])) {
        if (name.startsWith('kept-')) continue;
        const root = join(folder, name);
        await ((await this.#shouldRetain(root)) ? retainWorkspace(this.workFolder, root) : cleanUp(root));
      }
      await removeVisibleFolderIfEmpty(folder);
    }
    await this.pruneRetained();
  }

  /** Removes retained workspaces that have expired or that no task needs. */
  pruneRetained(): Promise<void> {
    return pruneRetainedWorkspaces(this.workFolder, (task) => this.#isSettled(task));
  }

  /** Returns the names of the mirrors that retained workspaces read. */
  async listMirrorsOfRetained(): Promise<readonly string[]> {
    const retained = await listRetainedWorkspaces(this.workFolder);
    const records = await Promise.all(retained.map(({ path }) => readAttemptRecord(path)));
    return records.flatMap((record) => record?.mirror ?? []);
  }

  async #shouldRetain(root: string): Promise<boolean> {
    const record = await readAttemptRecord(root);
    if (record === null || this.#isSettled(record.task)) return false;
    const mirrorDir = this.mirrors.pathOf(record.mirror);
    return hasUnsavedWork({ ...record, root, mirrorDir, submodules: new Map(), artifacts: await readArtifacts(root) });
  }

  #isSettled(task: TaskId): boolean {
    return this.#retentionStatusOf(task) === 'settled';
  }

  /** Releases a mirror from which no workspace could be opened, and returns the error to throw. */
  async abandon(mirror: Mirror, { url }: GitRemote, error: unknown): Promise<unknown> {
    const cause = await this.blameFullDisk(error);
    mirror.release();
    if (cause instanceof GitError && cause.code === 'failed') await this.mirrors.discard(url);
    return cause;
  }

  /** Returns the error of a full disk in place of one that it may have caused. */
  blameFullDisk(error: unknown): Promise<unknown> {
    return this.mirrors.requireWritableDisk().then(
      () => error,
      (diskError: unknown) => diskError,
    );
  }

  /** Creates an empty folder. A working copy that commands see at its real path gets the same folder each time. */
  async openFolder(name: string, trusted: BaseKey | null, change: CommitId | null = null): Promise<WorkingCopyFolder> {
    const parent = this.isInPlace
      ? await createVisibleFolder(this.#stateDir, visibleFolderPurpose, this.workFolder)
      : this.workFolder;
    const lease = trusted && this.bases.lease(trusted, change);
    const root = join(parent, this.isInPlace ? (lease?.name ?? name) : name);
    const close: WorkingCopyFolder['close'] = async (fate) => {
      try {
        if (fate === 'retain') return await retainWorkspace(this.workFolder, root);
        if (fate === 'reuse') await lease?.giveBack(root);
        await (fate === 'reuse' ? this.#trash(root).catch(() => cleanUp(root)) : cleanUp(root));
        return null;
      } finally {
        await removeVisibleFolderIfEmpty(parent);
        lease?.release();
      }
    };
    try {
      // An earlier attempt may have left unsaved work, or files that cannot be deleted, such as Docker's.
      if (await exists(root))
        await ((await this.#shouldRetain(root)) ? retainWorkspace(this.workFolder, root) : this.#trash(root));
      await mkdir(root, { recursive: true, mode: 0o700 });
    } catch (error) {
      lease?.release();
      throw error;
    }
    return { root, lease, close };
  }

  /** The peer empties `tmp` at every start, which completes an interrupted deletion. */
  #trash(root: string): Promise<void> {
    return removeFolderInBackground(root, join(this.#stateDir, 'tmp'));
  }
}
