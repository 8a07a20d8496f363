import type { DurableRecord } from '../../../src/peer/core/step/stored.ts';
import {
  type BatchOperation,
  createCountsOperation,
  createQuarantineOperations,
  parseStoreEntries,
  recordToOperations,
  type StoreCounts,
} from '../../../src/peer/store/format.ts';
import { type Store, type StoreContents, StoreError } from '../../../src/peer/store/store.ts';
import { compareStrings } from '../../../src/protocol/values/compare-strings.ts';

/** What survives a crash: the synced bytes, and the owner of the lock. */
export class MemoryDisk {
  readonly entries = new Map<string, Uint8Array>();
  holder: Store | null = null;
}

/** The disk's fsync. A write is durable and acknowledged when it resolves. */
export type Sync = () => Promise<void>;

/**
 * A store on a disk in memory, with the same bytes as the real store. `crash` loses what is not synced and unlocks the
 * disk.
 */
export class MemoryStore implements Store {
  private readonly disk: MemoryDisk;
  private readonly sync: Sync;
  private last: Promise<void> = Promise.resolve();
  private counts: StoreCounts = { starts: 0, writes: 0 };

  constructor(disk: MemoryDisk, sync: Sync = () => Promise.resolve()) {
    this.disk = disk;
    this.sync = sync;
  }

  async open(): Promise<StoreContents> {
    if (this.disk.holder !== null) throw new StoreError('locked', 'memory', 'another store has this disk open');
    this.disk.holder = this;
    const sorted = [...this.disk.entries].sort(([a], [b]) => compareStrings(a, b));
    const { stored, unreadable, counts } = await parseStoreEntries('memory', each(sorted));
    this.counts = counts;
    return { stored, unreadable, dataLoss: null };
  }

  async recordStart(aside: readonly string[]): Promise<number> {
    const starts = this.counts.starts + 1;
    const moved = aside.flatMap((key) => createQuarantineOperations(key, this.disk.entries.get(key)));
    await this.apply([...moved, createCountsOperation({ starts, writes: starts })]);
    return starts;
  }

  async write(records: readonly DurableRecord[]): Promise<void> {
    const operations = records.flatMap(recordToOperations);
    this.last = this.last.then(() => this.apply(operations));
    return this.last;
  }

  /** Keeps no old values. */
  compact(): Promise<void> {
    return Promise.resolve();
  }

  async close(): Promise<void> {
    await this.last;
    this.crash();
  }

  /** Like killing the process: writes under way are lost and never acknowledged. */
  crash(): void {
    if (this.disk.holder === this) this.disk.holder = null;
  }

  private async apply(operations: readonly BatchOperation[]): Promise<void> {
    await this.sync();
    if (this.disk.holder !== this) return new Promise(() => {});
    for (const operation of operations) {
      if (operation.type === 'put') this.disk.entries.set(operation.key, operation.value);
      else this.disk.entries.delete(operation.key);
    }
  }
}

async function* each<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}
