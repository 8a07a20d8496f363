import type { DurableRecord, StoredState } from '../core/step/stored.ts';

/** A stored record that could not be parsed or does not match its key. */
export interface UnreadableRecord {
  readonly key: string;
  readonly why: string;
}

/** The reason why a store may be incomplete and may have lost votes. */
export type DataLoss =
  | { readonly type: 'missing' }
  /** The store lacks this many writes: it is an older copy, or its log was truncated. */
  | { readonly type: 'behind'; readonly writes: number }
  | { readonly type: 'damaged'; readonly movedTo: string }
  /** The write count file is missing, so completeness cannot be verified. */
  | { readonly type: 'uncounted' }
  | { readonly type: 'unreadable-votes' };

export interface StoreContents {
  readonly stored: StoredState;
  readonly unreadable: readonly UnreadableRecord[];
  readonly loss: DataLoss | null;
}

/** Durable storage for a peer's records. Every implementation must pass the tests in test/contracts/store.ts. */
export interface Store {
  /**
   * Locks the folder for this process and reads it. Until `begin` is called, a later start detects the same data loss.
   * @throws StoreError `locked` if another process uses the folder, `unreadable` or `newer-format`.
   */
  open(): Promise<StoreContents>;
  /**
   * Increments the start count and quarantines the records with the given keys, in one durable write. Quarantined
   * records stay on disk but are never read again. Returns the new incarnation. Must be called before any write.
   * @throws StoreError `unwritable`.
   */
  begin(quarantineKeys: readonly string[]): Promise<number>;
  /**
   * Writes the records atomically and resolves once they are durable (fsync). Concurrent calls take effect in call
   * order.
   * @throws StoreError `unwritable`. All later calls also fail, because the state on disk is unknown after a failed
   * write.
   */
  write(records: readonly DurableRecord[]): Promise<void>;
  /** Reclaims the disk space of replaced and deleted values, if the store is large enough to benefit. */
  compact(): Promise<void>;
  /** Waits for pending writes, then closes the store. */
  close(): Promise<void>;
}

export type StoreErrorCode = 'locked' | 'unreadable' | 'newer-format' | 'unwritable';

export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;
  readonly folder: string;
  /** The system error code of the failed write, such as `ENOSPC`. */
  readonly refusal: string | null;
  constructor(
    code: StoreErrorCode,
    folder: string,
    message: string,
    { refusal = null, ...options }: ErrorOptions & { readonly refusal?: string | null } = {},
  ) {
    super(message, options);
    this.code = code;
    this.folder = folder;
    this.refusal = refusal;
  }
}
