import { hash } from 'node:crypto';
import { mkdir, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { spawnJob } from '../../base/supervisor.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { type FreeSpaceReader, minFreeGibToKeepWarm } from '../disk-space.ts';
import { isAncestor } from '../git-queries.ts';
import { BaseFolder, type BaseState, type SaveRequest } from './base.ts';

/** The part of a saved setup that this module reads. */
export const baseSetupSchema = z.object({
  /** When downloads were last added. A change's own setup from before then lacks them, and is not reused. */
  downloadedAtMs: z.number().optional(),
});

/**
 * A base is a checkout of a trusted branch that is installed and built. An attempt works in a working copy: a copy of
 * the base that is kept between attempts, and reset to the base after each. `working-copy.ts` is the entry point.
 */

export const maxTotalBytes = 20 * 1024 ** 3;
/**
 * A task needs one working copy for its agent, and one for its checks. Further working copies only let jobs run side by
 * side.
 */
const neededWorkingCopyCount = 2;
/** A base of 2.2 GB in 73,000 files took 29 s to copy on a busy PC. */
const copiedBytesPerMs = 100_000;
export const maxUnusedMs = 30 * 24 * 60 * 60_000;

/** Names a base. */
export interface BaseKey {
  readonly mirrorDir: string;
  /** The trusted branch: the default branch, or the base branch of a watch. */
  readonly branch: string;
  readonly tip: CommitId;
  /** Everything outside the repository that the setup depends on. If it changes, the base is made again. */
  readonly fingerprint: string;
  /** The commits of the other repositories: see `copiesKeyOf`. */
  readonly copies?: string;
}

/** The right to use one working copy of a base. */
export interface BaseLease {
  /** The same for every use of this working copy, so that the working copy can have the same path each time. */
  readonly name: string;
  readonly take: (root: string, signal: AbortSignal) => Promise<BaseState | null>;
  /** Returns whether the working copy was saved. */
  readonly save: (root: string, request: Omit<SaveRequest, 'fingerprint'>) => Promise<boolean>;
  /** Whether another working copy was saved since `take`, so that `save` refuses this one. */
  readonly isOutdated: () => Promise<boolean>;
  /** Keeps the working copy for the next lease of the same change. The base gets nothing of it. */
  readonly saveChange: BaseLease['save'];
  /** Moves the working copy back from `root`, before that folder is removed. */
  readonly giveBack: (root: string) => Promise<void>;
  /** Ends the lease, and resets the working copy in the background. */
  readonly release: () => void;
}

/** The bases of this PC, in `downloads/<id>` of the state folder. */
export class Bases {
  readonly #stateDir: string;
  readonly #readFreeBytes: FreeSpaceReader;
  readonly #isInPlace: boolean;
  readonly #folders = new Map<string, BaseFolder>();
  /** The base and change that each folder was last leased for. */
  readonly #changes = new Map<BaseFolder, string>();
  readonly #abortController = new AbortController();

  constructor(stateDir: string, readFreeBytes: FreeSpaceReader, isInPlace: boolean) {
    this.#stateDir = stateDir;
    this.#readFreeBytes = readFreeBytes;
    this.#isInPlace = isInPlace;
  }

  /**
   * Returns the commit that a working copy's base was built from. Returns null if it has no base with the key's other
   * repositories, or if that has expired. The default working copy is the next lease's.
   */
  async readCommit(key: BaseKey, workingCopy = this.#findFreeWorkingCopy(key)): Promise<CommitId | null> {
    const state = await this.#folderFor(key, workingCopy).readState();
    const hasExpired = Date.now() > (state?.expiresAtMs ?? Infinity);
    return state?.copies === (key.copies ?? '') && !hasExpired ? state.commit : null;
  }

  /** Returns how long the next lease would wait for its working copy to be made. 0 if that exists. */
  async estimateCopyMs(key: BaseKey): Promise<number> {
    const workingCopy = this.#findFreeWorkingCopy(key);
    const { bytes, workingCopies } = await this.#folderFor(key, workingCopy).readUsage();
    return workingCopies.has(workingCopy) ? 0 : bytes / copiedBytesPerMs;
  }

  /** Leases the first working copy that is free. `change` is the agent's commit that it will check. */
  lease(key: BaseKey, change: CommitId | null = null): BaseLease {
    const workingCopy = this.#findFreeWorkingCopy(key);
    const folder = this.#folderFor(key, workingCopy);
    const changeFolder = change && this.#changeFolderFor(key, workingCopy, change);
    for (const one of [folder, changeFolder]) one?.leasedCopies.add(workingCopy);
    let owner = folder;
    const fingerprintAt = (root: string) => hash('sha256', `${key.fingerprint}\n${!this.#isInPlace || root}`);
    let isReleased = false;
    let taken: BaseState | null = null;
    let changeFingerprint = '';
    return {
      name: `${idOf(key)}-${workingCopy}`,
      take: async (root, signal) => {
        const baseSetup = baseSetupSchema.safeParse(change && (await folder.readSettledState())?.setup).data;
        changeFingerprint = hash('sha256', `${fingerprintAt(root)}\n${baseSetup?.downloadedAtMs ?? 0}`);
        const isOfChange = async ({ fingerprint, commit, copies, hasClone }: BaseState) =>
          fingerprint === changeFingerprint && commit === change && copies === (key.copies ?? '') && hasClone;
        const ofChange = changeFolder && (await changeFolder.take(workingCopy, root, isOfChange, signal));
        if (changeFolder && ofChange) {
          owner = changeFolder;
          return ofChange;
        }
        // A force push may have removed the commit because of what its setup does.
        const isUsable = async ({ fingerprint, commit }: BaseState) =>
          fingerprint === fingerprintAt(root) && (commit === key.tip || (await isOnBranch(commit, key, signal)));
        taken = await folder.take(workingCopy, root, isUsable, signal);
        return taken;
      },
      save: async (root, request) => {
        const saved = await folder.save(workingCopy, root, taken, { ...request, fingerprint: fingerprintAt(root) });
        taken = saved ?? taken;
        return saved !== undefined;
      },
      isOutdated: async () => (await folder.readSettledState())?.version !== taken?.version,
      saveChange: async (root, request) => {
        if (changeFolder === null) return false;
        const saved = await changeFolder.save(workingCopy, root, null, { ...request, fingerprint: changeFingerprint });
        if (saved?.hasClone) owner = changeFolder;
        return saved !== undefined;
      },
      // If the agent has removed or locked its clone, the working copy is copied again.
      giveBack: (root) => owner.giveBack(workingCopy, root).catch(() => {}),
      release: () => {
        if (isReleased) return;
        isReleased = true;
        for (const one of [folder, changeFolder]) one?.leasedCopies.delete(workingCopy);
        this.prepare(key, workingCopy);
      },
    };
  }

  /** Resets or copies a working copy in the background. The default is the working copy of the next lease. */
  prepare(key: BaseKey, workingCopy = this.#findFreeWorkingCopy(key)): void {
    const { signal } = this.#abortController;
    const folder = this.#folderFor(key, workingCopy);
    spawnJob('keeping a warm checkout', async () => {
      await folder.prepare(workingCopy, signal);
      if (!signal.aborted) await this.prune();
      if (!folder.lacksRoom) return;
      throw new Error(
        `less than ${minFreeGibToKeepWarm} GiB of disk would be left, so every task installs and builds from the start`,
      );
    });
  }

  /**
   * Removes expired bases and an older version's cache. Then removes spare working copies, and only after those the
   * least recently used bases, until the rest fits the limit.
   */
  async prune(): Promise<void> {
    const ids = await readdir(join(this.#stateDir, 'downloads')).catch(() => []);
    const all = await Promise.all(ids.map(async (id) => ({ id, ...(await this.#folderOf(id).readUsage()) })));
    const isExpired = ({ usedAtMs }: (typeof all)[number]): boolean => Date.now() - usedAtMs > maxUnusedMs;
    for (const { id } of all.filter(isExpired)) await this.evict(id);
    const bases = all.filter((base) => !isExpired(base)).toSorted((a, b) => a.usedAtMs - b.usedAtMs);
    let excessBytes = bases.reduce(
      (sum, { bytes, workingCopies }) => sum + bytes * (1 + workingCopies.size),
      -maxTotalBytes,
    );
    for (const { id, bytes, workingCopies } of bases) {
      for (const workingCopy of [...workingCopies]
        .filter((one) => one > neededWorkingCopyCount)
        .toSorted((a, b) => b - a)) {
        if (excessBytes <= 0 || !(await this.#folderOf(id).removeWorkingCopyUnlessLeased(workingCopy))) continue;
        workingCopies.delete(workingCopy);
        excessBytes -= bytes;
      }
    }
    for (const { id, bytes, workingCopies } of bases) {
      if (excessBytes <= 0) return;
      // A base that is in use goes at the end of its last lease. No newer one must go in its place.
      await this.evict(id);
      excessBytes -= bytes * (1 + workingCopies.size);
    }
  }

  /** Removes the base in this folder, unless it is in use. */
  evict(id: string): Promise<void> {
    return this.#folderOf(id).removeUnlessLeased();
  }

  /**
   * Moves a base into another state folder, whose mirror of the repository is `mirrorDir`. Does nothing if that folder
   * has a base already: a folder cannot be renamed to one with files. So a running peer may own the other state folder.
   */
  async handOver(key: BaseKey, stateDir: string, mirrorDir: string): Promise<void> {
    await this.close();
    if (!(await this.canHandOver(key, stateDir, mirrorDir))) return;
    await mkdir(join(stateDir, 'downloads'), { recursive: true, mode: 0o700 });
    const target = join(stateDir, 'downloads', idOf({ ...key, mirrorDir }));
    await rename(join(this.#stateDir, 'downloads', idOf(key)), target).catch(() => {});
  }

  async canHandOver(key: BaseKey, stateDir: string, mirrorDir: string): Promise<boolean> {
    const files = await readdir(join(stateDir, 'downloads', idOf({ ...key, mirrorDir }))).catch(() => []);
    return !this.#isInPlace && files.length === 0 && (await this.readCommit(key)) !== null;
  }

  /** Stops the resets. The next process finishes them. */
  async close(): Promise<void> {
    this.#abortController.abort();
    await Promise.all([...this.#folders.values()].map((folder) => folder.settle()));
  }

  #findFreeWorkingCopy(key: BaseKey): number {
    let workingCopy = 1;
    while (this.#folderFor(key, workingCopy).leasedCopies.has(workingCopy)) workingCopy += 1;
    return workingCopy;
  }

  /**
   * Installed and built files contain the clone's path. Unless all working copies have one path, each needs its own
   * base.
   */
  #folderFor(key: BaseKey, workingCopy: number): BaseFolder {
    return this.#folderOf(this.#isInPlace ? `${idOf(key)}-${workingCopy}` : idOf(key));
  }

  /** A change's setup stays in its folder until another change needs the folder. Jobs that run side by side share it. */
  #changeFolderFor(key: BaseKey, workingCopy: number, change: CommitId): BaseFolder {
    const folderAt = (number: number) => this.#folderOf(`${idOf(key)}-${number}-change`);
    if (this.#isInPlace) return folderAt(workingCopy);
    const changeKey = `${idOf(key)} ${change}`;
    for (const [folder, known] of this.#changes) if (known === changeKey) return folder;
    let number = workingCopy;
    while (folderAt(number).leasedCopies.size > 0) number += 1;
    this.#changes.set(folderAt(number), changeKey);
    return folderAt(number);
  }

  #folderOf(id: string): BaseFolder {
    return this.#folders.getOrInsertComputed(
      id,
      () => new BaseFolder(join(this.#stateDir, 'downloads', id), join(this.#stateDir, 'tmp'), this.#readFreeBytes),
    );
  }
}

/** Asks the mirror, because another attempt may have moved the branch and the base beyond the key's tip. */
const isOnBranch = (commit: CommitId, { branch, mirrorDir: gitDir }: BaseKey, signal: AbortSignal): Promise<boolean> =>
  isAncestor(commit, `refs/heads/${branch}`, { gitDir, signal }).catch(() => false);

const idOf = ({ mirrorDir, branch }: BaseKey): string => hash('sha256', `${mirrorDir}\n${branch}`).slice(0, 12);
