import { randomUUID } from 'node:crypto';
import { readdir, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { spawn } from '../base/supervisor.ts';
import { systemDrive } from '../base/systems/wsl.ts';
import { WorkspaceError } from './errors.ts';

/** Returns the free space on the folder's disk, in bytes. */
export type FreeBytes = (folder: string) => Promise<number>;

const statfsFreeBytes: FreeBytes = async (folder) => {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
};

/**
 * Returns the free space for a folder, in bytes. On WSL the disk is a growing file on `hostDrive`, which may fill up
 * first.
 */
export async function freeBytesOf(folder: string, hostDrive = systemDrive()): Promise<number> {
  const free = await statfsFreeBytes(folder);
  return hostDrive === null ? free : Math.min(free, await statfsFreeBytes(hostDrive).catch(() => free));
}

const gib = 1024 ** 3;
/** Minimum free space to start an attempt. Agents need room for builds and dependencies. */
const minFreeBytesToStart = gib;
/** The agent is stopped below this much free space, because the peer must exit if its store cannot write. */
const minFreeBytesToRun = gib / 2;
/** Bounds of the interval between two checks of the free space. */
const pollIntervalMs = { most: 2_000, least: 100 } as const;
/** Assumed worst-case write speed: 4 GiB/s. */
const maxWriteBytesPerMs = (4 * gib) / 1_000;
/** A checkout rarely takes more than twice the space of the packed history. */
const checkoutSizeFactor = 2;

/** @throws WorkspaceError `no-space` if the disk has no room for a clone of the repository. */
export async function checkSpace(folder: string, historyBytes: number, freeBytes: FreeBytes): Promise<void> {
  const free = await freeBytes(folder);
  const needed = Math.max(minFreeBytesToStart, checkoutSizeFactor * historyBytes);
  if (free >= needed) return;
  const [freeGib, neededGib] = [free, needed].map((bytes) => (bytes / gib).toFixed(1));
  throw new WorkspaceError(
    'no-space',
    `only ${freeGib} GiB are free for agents on this PC's disk, of ${neededGib} GiB needed: free some space`,
  );
}

/** Size of the test write. Large enough to fail if a disk quota is exhausted. */
const probeBytes = 1024 ** 2;

/**
 * Checks whether a git failure was caused by the disk. git reports disk errors only as text, so this writes a probe
 * file to get an error code.
 *
 * @throws WorkspaceError `no-space`, or the system error.
 */
export async function checkDisk(folder: string, freeBytes: FreeBytes): Promise<void> {
  await checkSpace(folder, 0, freeBytes);
  const probe = join(folder, `probe-${randomUUID()}`);
  try {
    await writeFile(probe, Buffer.alloc(probeBytes));
  } finally {
    await rm(probe, { force: true });
  }
}

/** Polls the free disk space and aborts `signal` when the disk is nearly full. Polls more often as space shrinks. */
export class DiskSpaceMonitor {
  /** The reason for the abort. Null while there is enough space. */
  reason: string | null = null;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;
  readonly #abortController = new AbortController();

  constructor(folder: string, freeBytes: FreeBytes) {
    const poll = async (): Promise<void> => {
      const free = await freeBytes(folder).catch(() => Infinity);
      if (this.#isClosed) return;
      if (free >= minFreeBytesToRun) return schedulePoll((free - minFreeBytesToRun) / maxWriteBytesPerMs);
      this.reason = `less than ${minFreeBytesToRun / gib} GiB were left free for agents on this PC's disk while it worked`;
      this.#abortController.abort();
    };
    const schedulePoll = (ms: number): void => {
      this.#timer = setTimeout(
        () => spawn('checking the free space', () => poll()),
        Math.min(pollIntervalMs.most, Math.max(pollIntervalMs.least, ms)),
      );
    };
    schedulePoll(pollIntervalMs.least);
  }

  /** Aborted when the disk is nearly full. */
  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }
}

/**
 * Whether an attempt with a folder of this size is to blame for a full disk. At least 1 GiB was free at its start, so a
 * smaller folder means that something else used the space.
 */
export const hasFilledDisk = (bytes: number): boolean => bytes > minFreeBytesToStart;

/** Returns the size of a bare repository's packfiles in bytes. The other files are negligible. */
export async function historyBytes(gitDir: string): Promise<number> {
  const packs = join(gitDir, 'objects', 'pack');
  const names = await readdir(packs).catch(() => []);
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(packs, name))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}
