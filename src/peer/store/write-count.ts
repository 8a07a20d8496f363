import { type FileHandle, open, readFile } from 'node:fs/promises';
import { isMac } from '../../base/systems/macos.ts';
import { createAtomically, readIfExists, writeAtomically } from '../home/files.ts';

/**
 * A file next to the store folder that counts the batches written to the store. If the store holds fewer batches than
 * this count, the store was deleted, restored from an older copy or truncated.
 *
 * The count is never too high, because a batch is counted only after it is durable. A power failure can leave the count
 * too low, because only the first update after a start is fsynced.
 */
export class WriteCountFile {
  readonly #path: string;
  readonly #shouldFlushDrive: boolean;
  #file: FileHandle | null = null;

  /**
   * If `shouldFlushDrive` is true, `set` flushes the drive's cache before it updates the count, so that the batch is
   * durable first. macOS needs this: LevelDB's `fsync` leaves the batch in that cache. Node's `fsync` uses
   * `F_FULLFSYNC`, which flushes the whole cache.
   */
  constructor(storeFolder: string, shouldFlushDrive = isMac) {
    this.#shouldFlushDrive = shouldFlushDrive;
    this.#path = `${storeFolder}.writes`;
  }

  /** Returns null if the file is missing or corrupt. */
  async read(): Promise<number | null> {
    // Read as latin1, so that corrupt bytes cannot make the read fail. If the read fails anyway, `readIfExists` returns
    // null for a missing file and throws on an I/O error, which may be gone at the next start.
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
