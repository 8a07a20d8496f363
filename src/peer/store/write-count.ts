import { type FileHandle, open, readFile } from 'node:fs/promises';
import { isMac } from '../../base/systems/macos.ts';
import { createAtomically, readIfExists, writeAtomically } from '../home/files.ts';

/**
 * Tracks the number of batches written to a store, in a file next to the store folder. A store with fewer batches was
 * deleted, restored from an older copy or truncated.
 *
 * A batch is counted only after it is durable, so an intact store is never behind. Only the first count after a start
 * is fsynced. Later counts survive a process crash. A power failure can leave the count too low, but never too high.
 */
export class WriteCount {
  readonly #path: string;
  readonly #shouldFlushDrive: boolean;
  #file: FileHandle | null = null;

  /**
   * On macOS, LevelDB's `fsync` leaves a batch in the drive's cache. Node's `fsync` uses `F_FULLFSYNC`, which flushes
   * the whole cache. If `shouldFlushDrive` is true, `set` flushes the cache this way before it updates the count.
   */
  constructor(storeFolder: string, shouldFlushDrive = isMac) {
    this.#shouldFlushDrive = shouldFlushDrive;
    this.#path = `${storeFolder}.writes`;
  }

  /** Returns null if the file is missing or corrupt. */
  async read(): Promise<number | null> {
    // A corrupt file counts as missing. An I/O error is thrown instead, because the next start may be able to read the
    // file.
    const text = await readFile(this.#path, 'latin1').catch(() => readIfExists(this.#path));
    return text !== null && /^\d+\n$/.test(text) ? Number(text) : null;
  }

  /** Creates the file with a count of 0, for a new store. Leaves an existing file unchanged. */
  async create(): Promise<void> {
    await createAtomically(this.#path, formatCount(0));
  }

  /** Updates the count. The count must never decrease, because the file is overwritten in place without truncation. */
  async set(count: number): Promise<void> {
    if (this.#shouldFlushDrive) await this.#file?.sync();
    if (this.#file !== null) return void (await this.#file.write(formatCount(count), 0));
    await writeAtomically(this.#path, formatCount(count));
    this.#file = await open(this.#path, 'r+');
  }

  async close(): Promise<void> {
    await this.#file?.close();
    this.#file = null;
  }
}

const formatCount = (count: number): string => `${count}\n`;
