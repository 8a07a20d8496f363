import { mkdir, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ClassicLevel } from 'classic-level';
import { Level } from 'level';
import { messageOf } from '../../base/exit.ts';
import { syncToDisk } from '../../base/files/atomic.ts';
import { freeDiskBytes } from '../../base/files/inspect.ts';
import { codeOf } from '../../base/retry.ts';
import type { DurableRecord } from '../core/step/stored.ts';
import { diskErrorAdvice, probeWriteError } from '../home/files.ts';
import {
  type BatchOperation,
  batchToOperations,
  createCountsOperation,
  createQuarantineOperations,
  parseStoreEntries,
  type StoreCounts,
} from './format.ts';
import { type DataLoss, type Store, type StoreContents, StoreError } from './store.ts';
import { WriteCountFile } from './write-count.ts';

/** Creates a store backed by a LevelDB folder. See format.ts for the record format. */
export const createLevelStore = (folder: string, getFreeBytes = freeDiskBytes): Store =>
  new LevelStore(folder, getFreeBytes);

/** In Node, `Level` is a `ClassicLevel`, but its type declarations list only the methods that browsers also support. */
type Database = ClassicLevel<string, Uint8Array>;

/** A key range that covers all keys, since every key starts with a lowercase letter. */
const fullKeyRange = ['a', '~'] as const;
/** A store below this size is not worth compacting. */
const minCompactionBytes = 2 * 1024 * 1024;

/**
 * LevelDB's default buffers total 12 MB, which would waste memory and disk space: the store is small and is read only
 * once, on open.
 */
const bufferSizes = { writeBufferSize: 1024 * 1024, cacheSize: 256 * 1024 };

interface PendingWrite {
  readonly operations: readonly BatchOperation[];
  readonly resolve: () => void;
  readonly reject: (error: StoreError) => void;
}

/**
 * A `Store` on LevelDB with group commit: writes requested while a batch is being written form the next batch. Writes
 * stay in order and share one fsync.
 */
class LevelStore implements Store {
  readonly #folder: string;
  readonly #getFreeBytes: typeof freeDiskBytes;
  readonly #writeCountFile: WriteCountFile;
  #database: Database | null = null;
  #counts: StoreCounts = { starts: 0, writes: 0 };
  #pendingWrites: PendingWrite[] = [];
  #flushPromise: Promise<void> | null = null;
  #writeError: StoreError | null = null;

  constructor(folder: string, getFreeBytes: typeof freeDiskBytes) {
    this.#folder = folder;
    this.#getFreeBytes = getFreeBytes;
    this.#writeCountFile = new WriteCountFile(folder);
  }

  async open(): Promise<StoreContents> {
    const expectedWrites = await this.#writeCountFile.read();
    try {
      return await this.#openAndRead(expectedWrites);
    } catch (error) {
      if (!isCorruption(error)) throw await toOpenError(this.#folder, error);
    }
    const movedTo = await this.#moveCorruptFolder(expectedWrites);
    try {
      return { ...(await this.#openAndRead(expectedWrites)), dataLoss: { type: 'damaged', movedTo } };
    } catch (error) {
      throw await toOpenError(this.#folder, error);
    }
  }

  async recordStart(keysToQuarantine: readonly string[]): Promise<number> {
    const values = await this.#requireDatabase().getMany([...keysToQuarantine]);
    this.#counts = { ...this.#counts, starts: this.#counts.starts + 1 };
    await this.#writeBatch(keysToQuarantine.flatMap((key, index) => createQuarantineOperations(key, values[index])));
    return this.#counts.starts;
  }

  async write(records: readonly DurableRecord[]): Promise<void> {
    const operations = batchToOperations(records);
    if (this.#writeError !== null) throw this.#writeError;
    if (operations.length === 0) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#pendingWrites.push({ operations, resolve, reject });
    this.#flushPromise ??= this.#flush();
    return promise;
  }

  async compact(): Promise<void> {
    const db = this.#requireDatabase();
    const bytes = await db.approximateSize(...fullKeyRange);
    if (bytes < minCompactionBytes) return;
    // Compact only with enough free space: compaction writes the new files before it deletes the old files. If the disk
    // fills up, LevelDB rejects all later writes.
    if ((await this.#getFreeBytes(this.#folder)) > 2 * bytes) await db.compactRange(...fullKeyRange);
  }

  async close(): Promise<void> {
    await this.#flushPromise;
    await this.#database?.close();
    await this.#writeCountFile.close();
  }

  async #openAndRead(expectedWrites: number | null): Promise<StoreContents> {
    // Create the database here, not in the constructor: `new Level` immediately opens and locks the folder.
    const options = { keyEncoding: 'utf8', valueEncoding: 'view', ...bufferSizes } as const;
    const db = new Level<string, Uint8Array>(this.#folder, options) as Level<string, Uint8Array> & Database;
    this.#database = db;
    await db.open();
    try {
      const { stored, unreadable, counts } = await parseStoreEntries(this.#folder, db.iterator());
      // Continue from the write count in the database or in the count file, whichever is higher. Otherwise, a store
      // that lost writes once would report that loss at every later start.
      this.#counts = { ...counts, writes: Math.max(counts.writes, expectedWrites ?? 0) };
      return { stored, unreadable, dataLoss: detectLoss(counts.writes, expectedWrites) };
    } catch (error) {
      await db.close();
      throw error;
    }
  }

  /**
   * Renames a corrupt store folder and returns its new path. The path contains the write count, so if two processes
   * detect the corruption, only one rename succeeds.
   */
  async #moveCorruptFolder(expectedWrites: number | null): Promise<string> {
    const movedTo = `${this.#folder}.damaged-${expectedWrites ?? 0}`;
    try {
      await rename(this.#folder, movedTo);
      await mkdir(this.#folder, { mode: 0o700 });
      await syncToDisk(dirname(this.#folder));
      return movedTo;
    } catch (error) {
      throw await toOpenError(this.#folder, error);
    }
  }

  async #flush(): Promise<void> {
    while (this.#pendingWrites.length > 0) {
      const batch = this.#pendingWrites;
      this.#pendingWrites = [];
      try {
        if (this.#writeError === null) await this.#writeBatch(batch.flatMap((write) => write.operations));
      } catch (error) {
        this.#writeError = error instanceof StoreError ? error : await toWriteError(this.#folder, error);
      }
      for (const { resolve, reject } of batch) this.#writeError === null ? resolve() : reject(this.#writeError);
    }
    this.#flushPromise = null;
  }

  async #writeBatch(operations: readonly BatchOperation[]): Promise<void> {
    const db = this.#requireDatabase();
    this.#counts = { ...this.#counts, writes: this.#counts.writes + 1 };
    try {
      await db.batch([...operations, createCountsOperation(this.#counts)], { sync: true });
      await this.#writeCountFile.set(this.#counts.writes);
    } catch (error) {
      throw await toWriteError(this.#folder, error);
    }
  }

  #requireDatabase(): Database {
    if (this.#database === null) throw new Error('bug: the store is not open');
    return this.#database;
  }
}

function detectLoss(writes: number, expectedWrites: number | null): DataLoss | null {
  if (expectedWrites === null) return { type: 'uncounted' };
  if (writes >= expectedWrites) return null;
  return writes === 0 ? { type: 'missing' } : { type: 'behind', writes: expectedWrites - writes };
}

/** Unwraps the LevelDB error, which Level wraps when opening fails. */
const causeOf = (error: unknown): unknown =>
  error instanceof Error && error.cause instanceof Error ? error.cause : error;

/** Whether LevelDB found invalid content. A failed read does not count as corruption, because it may be transient. */
const isCorruption = (error: unknown): boolean => codeOf(causeOf(error)) === 'LEVEL_CORRUPTION';

async function toOpenError(folder: string, error: unknown): Promise<StoreError> {
  if (error instanceof StoreError) return error;
  const cause = causeOf(error);
  // LevelDB uses the same error code for missing lock support and for a lock held by another process.
  const lacksLocks = messageOf(cause).endsWith('No locks available');
  if (codeOf(cause) === 'LEVEL_LOCKED' && !lacksLocks) {
    const message = `another peer is running with the state folder ${dirname(folder)}: stop it with \`peer stop\`, or set PEER_HOME to another folder`;
    return new StoreError('locked', folder, message, { cause });
  }
  // Opening a folder also writes to it, so the cause may be an unwritable disk.
  const writeError = await toWriteError(folder, cause);
  if (writeError.systemErrorCode !== null) return writeError;
  const fix = lacksLocks
    ? 'this network drive cannot lock files, so set PEER_HOME to a folder on another disk'
    : 'make it readable and writable, or move it away to start as a new peer';
  return new StoreError('unreadable', folder, `cannot open ${folder}: ${messageOf(cause)}; ${fix}`, { cause });
}

/**
 * Builds the error for a failed write. LevelDB gives no system error code, so this function gets one from a test write.
 */
async function toWriteError(folder: string, cause: unknown): Promise<StoreError> {
  const systemErrorCode = await probeWriteError(dirname(folder));
  const message = `cannot write to ${folder}: ${messageOf(cause)}; ${diskErrorAdvice(systemErrorCode)}`;
  return new StoreError('unwritable', folder, message, { cause, systemErrorCode });
}
