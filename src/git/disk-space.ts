import { randomUUID } from 'node:crypto';
import { statfsSync } from 'node:fs';
import { rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freeDiskBytes, listEntries } from '../base/files/inspect.ts';
import { spawnJob } from '../base/supervisor.ts';
import { systemDrive } from '../base/systems/wsl.ts';
import { WorkspaceError } from './errors.ts';

/** Returns the free space on the folder's disk, in bytes. It may remove caches to reach `wantedBytes`. */
export type FreeSpaceReader = (folder: string, wantedBytes?: number) => Promise<number>;

/**
 * Returns the free space for a folder, in bytes. On WSL, the Linux disk is an image file on the Windows drive
 * `hostDrive`, so the smaller of the two values applies.
 */
export async function freeBytesOn(folder: string, hostDrive: string | null): Promise<number> {
  const freeBytes = await freeDiskBytes(folder);
  return hostDrive === null ? freeBytes : Math.min(freeBytes, await freeDiskBytes(hostDrive).catch(() => freeBytes));
}

export const freeBytesOf: FreeSpaceReader = (folder) => freeBytesOn(folder, systemDrive());

/** Like `freeBytesOf`, for the core, which cannot wait. Returns 0 if a disk cannot be read. */
export function freeBytesSyncOf(folder: string): number {
  try {
    const disks = [folder, systemDrive() ?? folder].map((path) => statfsSync(path));
    return Math.min(...disks.map(({ bavail, bsize }) => bavail * bsize));
  } catch {
    return 0;
  }
}

const gib = 1024 ** 3;
/** Minimum free space to start an attempt. Agents need room for builds and dependencies. */
export const minFreeBytesToStart = gib;
/**
 * A running agent is stopped if free space falls below this limit. On a full disk, the peer's database could not write
 * and the peer would exit.
 */
export const minFreeBytesToRun = gib / 2;
/** Free space that must remain beside a warm checkout. */
export const minFreeGibToKeepWarm = 5;
/** Bounds of the interval between two checks of the free space. */
const pollIntervalMs = { max: 2_000, min: 100 } as const;
/** Assumed worst-case write speed: 4 GiB/s. */
const maxWriteBytesPerMs = (4 * gib) / 1_000;
/** A checkout rarely takes more than twice the space of the packed history. */
const checkoutSizeFactor = 2;

/** @throws WorkspaceError `no-space` if the disk has no room for a clone of the repository. */
export async function requireFreeSpace(
  folder: string,
  packfileBytes: number,
  readFreeBytes: FreeSpaceReader,
): Promise<void> {
  const requiredBytes = Math.max(minFreeBytesToStart, checkoutSizeFactor * packfileBytes);
  const freeBytes = await readFreeBytes(folder, requiredBytes);
  if (freeBytes >= requiredBytes) return;
  const [freeGib, requiredGib] = [freeBytes, requiredBytes].map((bytes) => (bytes / gib).toFixed(1));
  throw new WorkspaceError(
    'no-space',
    `only ${freeGib} GiB are free for agents on this PC's disk, of ${requiredGib} GiB needed: free some space`,
  );
}

/** Size of the test write. Large enough to fail if a disk quota is exhausted. */
const probeBytes = 1024 ** 2;

/**
 * Throws if the disk is full or not writable. git reports disk errors only as text, so this function writes a probe file
 * to get an error code.
 *
 * @throws WorkspaceError `no-space`, or the system error.
 */
export async function requireWritableDisk(folder: string, readFreeBytes: FreeSpaceReader): Promise<void> {
  await requireFreeSpace(folder, 0, readFreeBytes);
  const probe = join(folder, `probe-${randomUUID()}`);
  try {
    await writeFile(probe, Buffer.alloc(probeBytes));
  } finally {
    await rm(probe, { force: true });
  }
}

/** Polls the free disk space and aborts `signal` when the disk is nearly full. Polls more often as space shrinks. */
export class DiskSpaceMonitor {
  /** Null while there is enough space. */
  abortReason: string | null = null;
  /** The free space at the last poll. */
  freeBytes = Infinity;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;
  readonly #abortController = new AbortController();

  constructor(folder: string, readFreeBytes: FreeSpaceReader) {
    const poll = async (): Promise<void> => {
      const freeBytes = await readFreeBytes(folder, minFreeBytesToStart).catch(() => Infinity);
      if (this.#isClosed) return;
      this.freeBytes = freeBytes;
      if (freeBytes >= minFreeBytesToRun) return schedulePoll((freeBytes - minFreeBytesToRun) / maxWriteBytesPerMs);
      this.abortReason = `less than ${minFreeBytesToRun / gib} GiB were left free for agents on this PC's disk while it worked`;
      this.#abortController.abort();
    };
    const schedulePoll = (ms: number): void => {
      this.#timer = setTimeout(
        () => spawnJob('checking the free space', () => poll()),
        Math.min(pollIntervalMs.max, Math.max(pollIntervalMs.min, ms)),
      );
    };
    schedulePoll(pollIntervalMs.min);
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

/** Returns the size of a bare repository's packfiles in bytes. The other files are negligible. */
export async function readPackfileBytes(gitDir: string): Promise<number> {
  const packs = join(gitDir, 'objects', 'pack');
  const names = listEntries(packs);
  const sizes = await Promise.all(names.map(async ({ name }) => (await stat(join(packs, name))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}
