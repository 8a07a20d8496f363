import { mkdir, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ClassicLevel } from 'classic-level';
import { Level } from 'level';
import { messageOf } from '../../base/exit.ts';
import type { DurableRecord } from '../core/step/stored.ts';
import { codeOf, diskFix, freeBytesIn, syncFolder, whyUnwritable } from '../home/files.ts';
import { type BatchOperation, type Counts, changesOf, countsOperation, readContents, setAside } from './format.ts';
import { type Loss, type Store, type StoreContents, StoreError } from './store.ts';
import { WriteCount } from './write-count.ts';

/** A store in a LevelDB folder. format.ts describes its contents. */
export const createLevelStore = (folder: string, freeBytes = freeBytesIn): Store => new LevelStore(folder, freeBytes);

/** In Node, a `Level` is a `ClassicLevel`. Its types name only what browsers have too. */
type Database = ClassicLevel<string, Uint8Array>;

/** Each key begins with a word. */
const allKeys = ['a', '~'] as const;
/** A smaller store is not worth the work. */
const worthShrinkingBytes = 2 * 1024 * 1024;

/**
 * The store is read only when it is opened, and few data are kept. So the usual 12 MB of buffers would only take memory,
 * and as much of the disk.
 */
const buffers = { writeBufferSize: 1024 * 1024, cacheSize: 256 * 1024 };

interface Waiting {
  readonly operations: readonly BatchOperation[];
  readonly resolve: () => void;
  readonly reject: (error: StoreError) => void;
}

/**
 * Writes one batch at a time. Everything requested in the meantime goes into the next batch, so writes stay in order
 * and many of them share one fsync.
 */
class LevelStore implements Store {
  readonly #folder: string;
  readonly #freeBytes: typeof freeBytesIn;
  readonly #writeCount: WriteCount;
  #database: Database | null = null;
  #counts: Counts = { starts: 0, writes: 0 };
  #waiting: Waiting[] = [];
  #flushing: Promise<void> | null = null;
  #broken: StoreError | null = null;

  constructor(folder: string, freeBytes: typeof freeBytesIn) {
    this.#folder = folder;
    this.#freeBytes = freeBytes;
    this.#writeCount = new WriteCount(folder);
  }

  async open(): Promise<StoreContents> {
    const counted = await this.#writeCount.read();
    try {
      return await this.#read(counted);
    } catch (error) {
      if (!isDamage(error)) throw await openError(this.#folder, error);
    }
    const movedTo = await this.#moveAway(counted);
    try {
      return { ...(await this.#read(counted)), loss: { type: 'damaged', movedTo } };
    } catch (error) {
      throw await openError(this.#folder, error);
    }
  }

  async begin(aside: readonly string[]): Promise<number> {
    const values = await this.#opened().getMany([...aside]);
    this.#counts = { ...this.#counts, starts: this.#counts.starts + 1 };
    await this.#put(aside.flatMap((key, index) => setAside(key, values[index])));
    return this.#counts.starts;
  }

  async write(records: readonly DurableRecord[]): Promise<void> {
    const operations = changesOf(records);
    if (this.#broken !== null) throw this.#broken;
    if (operations.length === 0) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#waiting.push({ operations, resolve, reject });
    this.#flushing ??= this.#flush();
    return promise;
  }

  async shrink(): Promise<void> {
    const db = this.#opened();
    const bytes = await db.approximateSize(...allKeys);
    if (bytes < worthShrinkingBytes) return;
    // LevelDB writes the new files before it deletes the old ones. If the disk is full then, it refuses all later writes.
    if ((await this.#freeBytes(this.#folder)) > 2 * bytes) await db.compactRange(...allKeys);
  }

  async close(): Promise<void> {
    await this.#flushing;
    await this.#database?.close();
    await this.#writeCount.close();
  }

  async #read(counted: number | null): Promise<StoreContents> {
    // Not in the constructor, because a new Level opens itself and locks its folder at once.
    const options = { keyEncoding: 'utf8', valueEncoding: 'view', ...buffers } as const;
    const db = new Level<string, Uint8Array>(this.#folder, options) as Level<string, Uint8Array> & Database;
    this.#database = db;
    await db.open();
    try {
      const { stored, unreadable, counts } = await readContents(this.#folder, db.iterator());
      // Continues from the higher count. Otherwise a store that was behind would be behind at every later start.
      this.#counts = { ...counts, writes: Math.max(counts.writes, counted ?? 0) };
      return { stored, unreadable, loss: lossOf(counts.writes, counted) };
    } catch (error) {
      await db.close();
      throw error;
    }
  }

  /** The name contains the count, so that only one of two processes that find the damage moves the folder. */
  async #moveAway(counted: number | null): Promise<string> {
    const movedTo = `${this.#folder}.damaged-${counted ?? 0}`;
    try {
      await rename(this.#folder, movedTo);
      await mkdir(this.#folder, { mode: 0o700 });
      await syncFolder(dirname(this.#folder));
      return movedTo;
    } catch (error) {
      throw await openError(this.#folder, error);
    }
  }

  async #flush(): Promise<void> {
    while (this.#waiting.length > 0) {
      const batch = this.#waiting;
      this.#waiting = [];
      try {
        if (this.#broken === null) await this.#put(batch.flatMap((one) => one.operations));
      } catch (error) {
        this.#broken = error instanceof StoreError ? error : await unwritable(this.#folder, error);
      }
      for (const { resolve, reject } of batch) this.#broken === null ? resolve() : reject(this.#broken);
    }
    this.#flushing = null;
  }

  async #put(operations: readonly BatchOperation[]): Promise<void> {
    const db = this.#opened();
    this.#counts = { ...this.#counts, writes: this.#counts.writes + 1 };
    try {
      await db.batch([...operations, countsOperation(this.#counts)], { sync: true });
      await this.#writeCount.set(this.#counts.writes);
    } catch (error) {
      throw await unwritable(this.#folder, error);
    }
  }

  #opened(): Database {
    if (this.#database === null) throw new Error('bug: the store is not open');
    return this.#database;
  }
}

function lossOf(writes: number, counted: number | null): Loss | null {
  if (counted === null) return { type: 'uncounted' };
  if (writes >= counted) return null;
  return writes === 0 ? { type: 'missing' } : { type: 'behind', writes: counted - writes };
}

/** LevelDB's own error. A Level that cannot be opened wraps it. */
const causeOf = (error: unknown): unknown =>
  error instanceof Error && error.cause instanceof Error ? error.cause : error;

/** LevelDB has read the folder, but its content is invalid. A failed read is not damage, since it may be temporary. */
const isDamage = (error: unknown): boolean => codeOf(causeOf(error)) === 'LEVEL_CORRUPTION';

async function openError(folder: string, error: unknown): Promise<StoreError> {
  if (error instanceof StoreError) return error;
  const cause = causeOf(error);
  // LevelDB reports this with the same code as a lock of another process.
  const lacksLocks = messageOf(cause).endsWith('No locks available');
  if (codeOf(cause) === 'LEVEL_LOCKED' && !lacksLocks) {
    const message = `another peer is running with the state folder ${dirname(folder)}: end it with \`peer stop\`, or set another PEER_HOME`;
    return new StoreError('locked', folder, message, { cause });
  }
  // LevelDB writes when it opens a folder.
  const refused = await unwritable(folder, cause);
  if (refused.refusal !== null) return refused;
  const fix = lacksLocks
    ? 'this network drive cannot lock files, so set PEER_HOME to a folder on another disk'
    : 'make it readable and writable, or move it away to start as a new peer';
  return new StoreError('unreadable', folder, `cannot open ${folder}: ${messageOf(cause)}; ${fix}`, { cause });
}

/** LevelDB says why only in a text for people, so this finds out by writing a file. */
async function unwritable(folder: string, cause: unknown): Promise<StoreError> {
  const refusal = await whyUnwritable(dirname(folder));
  const message = `cannot write to ${folder}: ${messageOf(cause)}; ${diskFix(refusal)}`;
  return new StoreError('unwritable', folder, message, { cause, refusal });
}
