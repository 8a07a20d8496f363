import { type FileHandle, open, readFile } from 'node:fs/promises';
import { isMac } from '../../base/systems/macos.ts';
import { createAtomically, readIfThere, writeAtomically } from '../home/files.ts';

/**
 * How many batches were written to a store, in a file next to its folder. If the store contains fewer, it was deleted,
 * restored from an older copy, or truncated.
 *
 * A batch is counted after it is durable in the store, so an intact store is never behind. Only the first count after a
 * start is synced. Later ones survive the process. A power failure can lose the last of them, but never add one.
 */
export class WriteCount {
  readonly #path: string;
  readonly #flushesDrive: boolean;
  #file: FileHandle | null = null;

  /**
   * On macOS, LevelDB's `fsync` leaves a batch in the cache of the drive. Node's uses `F_FULLFSYNC`, which flushes that
   * whole cache. With `flushesDrive`, each count does so first.
   */
  constructor(storeFolder: string, flushesDrive = isMac) {
    this.#flushesDrive = flushesDrive;
    this.#path = `${storeFolder}.writes`;
  }

  /** Null if there is no count. */
  async read(): Promise<number | null> {
    // Damage means that there is no count. An error of the system does not: the next start may be able to read it.
    const text = await readFile(this.#path, 'latin1').catch(() => readIfThere(this.#path));
    return text !== null && /^\d+\n$/.test(text) ? Number(text) : null;
  }

  /** For a store that will be created. Does not change an existing count. */
  async create(): Promise<void> {
    await createAtomically(this.#path, textOf(0));
  }

  /** The count must never decrease, because the new text overwrites the old one in place. */
  async set(count: number): Promise<void> {
    if (this.#flushesDrive) await this.#file?.sync();
    if (this.#file !== null) return void (await this.#file.write(textOf(count), 0));
    await writeAtomically(this.#path, textOf(count));
    this.#file = await open(this.#path, 'r+');
  }

  async close(): Promise<void> {
    await this.#file?.close();
    this.#file = null;
  }
}

const textOf = (count: number): string => `${count}\n`;
