import type { DurableRecord, Stored } from '../core/step/stored.ts';

/** A record whose content does not match its key. */
export interface Unreadable {
  readonly key: string;
  readonly why: string;
}

/** Why a store may be incomplete, so that votes may be missing. */
export type Loss =
  | { readonly type: 'missing' }
  /** An older copy, or a truncated log. */
  | { readonly type: 'behind'; readonly writes: number }
  | { readonly type: 'damaged'; readonly movedTo: string }
  /** The write count next to the store is missing, so nobody can tell whether the store is complete. */
  | { readonly type: 'uncounted' }
  | { readonly type: 'unreadable-votes' };

export interface StoreContents {
  readonly stored: Stored;
  readonly unreadable: readonly Unreadable[];
  readonly loss: Loss | null;
}

/** Every implementation must pass the tests in test/contracts/store.ts. */
export interface Store {
  /**
   * Locks the folder for this process and reads it. Until `begin`, the next start finds the same loss.
   * @throws StoreError `locked` if another process uses it, `unreadable`, `newer-format`.
   */
  open(): Promise<StoreContents>;
  /**
   * Counts this start and sets aside the records with these keys, in one durable step. They are kept but never read
   * again. Returns the start's incarnation. Must be called before any write.
   * @throws StoreError `unwritable`.
   */
  begin(aside: readonly string[]): Promise<number>;
  /**
   * Resolves once all records are durable (fsync). After a crash, either all of them are there or none. Parallel calls
   * take effect in the order in which they were made.
   * @throws StoreError `unwritable`, also for every later call, since it is unknown what the failed one left on disk.
   */
  write(records: readonly DurableRecord[]): Promise<void>;
  /** Gives back the room that replaced and deleted values still take, if that is worth it. */
  shrink(): Promise<void>;
  /** Waits for the writes under way. */
  close(): Promise<void>;
}

export type StoreErrorCode = 'locked' | 'unreadable' | 'newer-format' | 'unwritable';

export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;
  readonly folder: string;
  /** The error code with which the system refuses to write, such as `ENOSPC`. */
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
