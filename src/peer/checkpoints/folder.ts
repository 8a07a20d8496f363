import { createHash, randomUUID } from 'node:crypto';
import { mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { CodedError } from '../../base/exit.ts';
import { syncToDisk } from '../../base/files/atomic.ts';
import { freeDiskBytes, hashFile, isFile } from '../../base/files/inspect.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import type { BlobId, TaskId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';

/** Keep two checkpoints, because a slow worker may still request the second newest. */
const maxCheckpointsPerTask = 2;

/** Free disk space that checkpoints must leave for the peer's database. The peer exits if the database cannot write. */
const minFreeBytes = 1024 * 1024 * 1024;
/** Free space is checked each time this many bytes of an incoming copy have been written. */
const spaceCheckIntervalBytes = 64 * 1024 * 1024;

/** `damaged` means that the hash does not match. `nowhere` means that no peer has the checkpoint. */
export type CheckpointErrorCode = 'too-large' | 'damaged' | 'nowhere' | 'disk-full';

export class CheckpointError extends CodedError<CheckpointErrorCode> {
  override readonly name = 'CheckpointError';
}

/** Content-addressed storage for the checkpoints on this PC: `checkpoints/<task>/<sha-256>`. */
export class CheckpointFolder {
  readonly #folder: string;
  readonly #maxBytes: number;

  constructor(home: string, maxBytes: number = Limits.finishedCheckpoint) {
    this.#folder = join(home, 'checkpoints');
    this.#maxBytes = maxBytes;
  }

  /**
   * Moves the file into checkpoint storage, and returns its hash and size. `blobToKeep` is the checkpoint that the task's
   * state names. A worker that is cut off from its electors cannot commit newer ones, so a retry still needs it (I34).
   * @throws CheckpointError `too-large` or `disk-full`.
   */
  async save(
    task: TaskId,
    file: string,
    blobToKeep?: BlobId,
  ): Promise<{ readonly blob: BlobId; readonly bytes: number }> {
    const { size: bytes } = await stat(file);
    if (bytes > this.#maxBytes) throw tooLargeError(bytes);
    await this.#checkSpace();
    const blob = (await hashFile(file)) as BlobId;
    await syncToDisk(file);
    await this.#moveIntoPlace(task, blob, file, blobToKeep);
    return { blob, bytes };
  }

  /**
   * Stores a checkpoint that another peer sends, after verifying its hash. Returns its path. @throws CheckpointError.
   */
  async receive(task: TaskId, blob: BlobId, chunks: AsyncIterable<Uint8Array>): Promise<string> {
    await this.#checkSpace();
    const temporaryPath = join(this.#folder, `.${randomUUID()}`);
    try {
      await writeVerified(temporaryPath, blob, this.#enforceLimits(chunks));
      return await this.#moveIntoPlace(task, blob, temporaryPath);
    } finally {
      await rm(temporaryPath, { force: true });
    }
  }

  /** Returns the checkpoint's path, or null if this PC does not have it. */
  async find(task: TaskId, blob: BlobId): Promise<string | null> {
    const path = join(this.#folder, task, blob);
    return (await isFile(path)) ? path : null;
  }

  /** Like `find`, but also verifies the hash. Deletes a corrupt file, so that it can be fetched from another PC. */
  async findIntactOrDelete(task: TaskId, blob: BlobId): Promise<string | null> {
    const path = await this.find(task, blob);
    if (path === null || (await hashFile(path)) === blob) return path;
    await rm(path, { force: true });
    return null;
  }

  async remove(task: TaskId, blobToKeep: BlobId | null = null): Promise<void> {
    const folder = join(this.#folder, task);
    const names = await readdir(folder).catch(() => null);
    // Most tasks end without a checkpoint.
    if (names === null) return;
    if (blobToKeep === null || !names.includes(blobToKeep)) return cleanUp(folder);
    for (const name of names) if (name !== blobToKeep) await cleanUp(join(folder, name));
  }

  /** Removes partial copies that a killed peer left behind, and the folders of tasks that are no longer needed. */
  async sweep(isNeeded: (task: string) => boolean): Promise<void> {
    for (const name of await readdir(this.#folder).catch(() => [])) {
      if (!isNeeded(name)) await cleanUp(join(this.#folder, name));
    }
  }

  /** Yields the chunks, and throws if the checkpoint gets too large or the disk too full. */
  async *#enforceLimits(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    let nextCheckAtBytes = spaceCheckIntervalBytes;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      if (bytes > this.#maxBytes) throw tooLargeError(bytes);
      if (bytes >= nextCheckAtBytes) {
        await this.#checkSpace();
        nextCheckAtBytes += spaceCheckIntervalBytes;
      }
      yield chunk;
    }
  }

  async #checkSpace(): Promise<void> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    if ((await freeDiskBytes(this.#folder)) < minFreeBytes)
      throw new CheckpointError('disk-full', 'less than 1 GiB is free on the disk: the checkpoint was not saved');
  }

  /**
   * Moves an fsynced file into place and fsyncs the folder. Both the content and the directory entry must be durable
   * before the checkpoint is reported as stored.
   */
  async #moveIntoPlace(task: TaskId, blob: BlobId, file: string, blobToKeep?: BlobId): Promise<string> {
    const folder = join(this.#folder, task);
    const path = join(folder, blob);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await rename(file, path);
    await syncToDisk(folder);
    await this.#prune(folder, blobToKeep);
    return path;
  }

  /** Deletes all but the most recently stored checkpoints. */
  async #prune(folder: string, blobToKeep?: BlobId): Promise<void> {
    const names = await readdir(folder);
    if (names.length <= maxCheckpointsPerTask) return;
    const entries = await Promise.all(
      names.map(async (name) => ({ name, at: (await stat(join(folder, name))).ctimeMs })),
    );
    const oldEntries = entries
      .sort((a, b) => b.at - a.at || compareStrings(a.name, b.name))
      .slice(maxCheckpointsPerTask);
    for (const { name } of oldEntries) if (name !== blobToKeep) await cleanUp(join(folder, name));
  }
}

/** Writes the chunks, and throws if their hash is not `blob`. */
async function writeVerified(path: string, blob: BlobId, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  await using file = await open(path, 'wx', 0o600);
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    await file.writeFile(chunk);
  }
  if (hash.digest('hex') !== blob) throw new CheckpointError('damaged', 'the checkpoint was damaged in transit');
  await file.sync();
}

const tooLargeError = (bytes: number): CheckpointError =>
  new CheckpointError(
    'too-large',
    `the checkpoint is larger than ${Math.floor(bytes / 1024 / 1024)} MiB, which is too large to send`,
  );
