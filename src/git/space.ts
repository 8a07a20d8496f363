import { randomUUID } from 'node:crypto';
import { readdir, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { spawn } from '../base/supervisor.ts';
import { systemDrive } from '../base/systems/wsl.ts';
import { WorkspaceError } from './errors.ts';

/** The free space on the folder's disk, in bytes. */
export type FreeBytes = (folder: string) => Promise<number>;

const reportedFreeBytes: FreeBytes = async (folder) => {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
};

/** `hostDrive` holds the folder's disk as a file that grows, so it may be full first. */
export async function freeBytesOf(folder: string, hostDrive = systemDrive()): Promise<number> {
  const free = await reportedFreeBytes(folder);
  return hostDrive === null ? free : Math.min(free, await reportedFreeBytes(hostDrive).catch(() => free));
}

const gib = 1024 ** 3;
/** The free space needed to start an attempt, because agents fill the disk with builds and dependencies. */
const leastFreeBytes = gib;
/** With less free space, the agent is stopped. The peer itself must stop if its store cannot write. */
const floorBytes = gib / 2;
/** The longest and the shortest pause before looking at the disk again. */
const lookMs = { most: 2_000, least: 100 } as const;
/** Faster than most disks write. */
const fastestBytesPerMs = (4 * gib) / 1_000;
/** The files of a repository rarely take more than twice the space of its packed history. */
const filesPerHistory = 2;

/** @throws WorkspaceError `no-space` if the disk has no room for a clone of the repository. */
export async function checkSpace(folder: string, historyBytes: number, freeBytes: FreeBytes): Promise<void> {
  const [free, needed] = [await freeBytes(folder), Math.max(leastFreeBytes, filesPerHistory * historyBytes)];
  if (free >= needed) return;
  const [has, needs] = [free, needed].map((bytes) => (bytes / gib).toFixed(1));
  throw new WorkspaceError(
    'no-space',
    `only ${has} GiB are free for agents on this PC's disk, of ${needs} GiB needed: free some space`,
  );
}

/** More than is left of an exhausted quota. */
const probeBytes = 1024 ** 2;

/**
 * Finds out whether git failed because of the disk. git reports that only in the text of its messages, but writing a
 * file gives an error code. @throws WorkspaceError `no-space`, or the system's error.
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

/** Checks the free space until the disk is nearly full, and more often the less there is. */
export class SpaceWatch {
  /** Why everything must stop; null if there was always enough space. */
  reason: string | null = null;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;
  readonly #full = new AbortController();

  constructor(folder: string, freeBytes: FreeBytes) {
    const look = async (): Promise<void> => {
      const free = await freeBytes(folder).catch(() => Infinity);
      if (this.#isClosed) return;
      if (free >= floorBytes) return lookAfter((free - floorBytes) / fastestBytesPerMs);
      this.reason = `less than ${floorBytes / gib} GiB were left free for agents on this PC's disk while it worked`;
      this.#full.abort();
    };
    const lookAfter = (ms: number): void => {
      this.#timer = setTimeout(
        () => spawn('checking the free space', () => look()),
        Math.min(lookMs.most, Math.max(lookMs.least, ms)),
      );
    };
    lookAfter(lookMs.least);
  }

  /** Aborted when the disk is nearly full. */
  get signal(): AbortSignal {
    return this.#full.signal;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }
}

/**
 * Whether an attempt whose folder has this size has filled the disk. At least 1 GiB was free when it began, so if its
 * folder is smaller, something else has used the space.
 */
export const hasFilledDisk = (bytes: number): boolean => bytes > leastFreeBytes;

/** The size of a bare repository's packs, in bytes. The rest is negligible. */
export async function historyBytes(gitDir: string): Promise<number> {
  const packs = join(gitDir, 'objects', 'pack');
  const names = await readdir(packs).catch(() => []);
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(packs, name))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}
