import { createReadStream } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import { type BlobId, blobIdSchema, type PeerId, type TaskId, taskIdSchema } from '../../protocol/values/ids.ts';
import type { Network } from '../network/network.ts';
import { CheckpointError, type CheckpointFolder } from './folder.ts';

type Chunks = AsyncIterable<Uint8Array>;

export interface CheckpointTransfersDeps {
  readonly self: PeerId;
  readonly folder: CheckpointFolder;
  readonly network: Pick<Network, 'put' | 'get'>;
  readonly isNeeded: (task: TaskId) => boolean;
  /** Returns the checkpoint that the task's state names. */
  readonly findCommitted: (task: TaskId) => BlobId | undefined;
  /** Whether to store a copy that the peer `from` sends. */
  readonly shouldAccept: (task: TaskId, blob: BlobId, from: PeerId) => Promise<boolean>;
  readonly log: (event: string, fields: Readonly<Record<string, unknown>>) => void;
}

/**
 * Delay before each try at sending a user's uploaded work to a peer. Retries are needed because the peer refuses the
 * copy until it has received the task.
 */
const sendDelaysMs = [0, 500, 2_000];

/** Transfers checkpoints (an agent's saved work) between this peer and other peers. */
export class CheckpointTransfers {
  readonly #deps: CheckpointTransfersDeps;
  /**
   * The outgoing transfers in progress, as `<task> <peer>`. A task has at most one transfer per peer, so that transfers
   * to a slow peer do not pile up.
   */
  readonly #activeTransfers = new Set<string>();

  constructor(deps: CheckpointTransfersDeps) {
    this.#deps = deps;
  }

  async store(task: TaskId, file: string): Promise<{ readonly blob: BlobId; readonly bytes: number }> {
    const storedBlob = await this.#deps.folder.save(task, file, this.#deps.findCommitted(task));
    await this.#removeIfUnneeded(task);
    return storedBlob;
  }

  /**
   * Returns the local path of the checkpoint. If this PC lacks the checkpoint, downloads it from the first of `holders`
   * that has it.
   * @throws CheckpointError `nowhere` if no holder has it, or the signal's reason on abort.
   */
  async fetch(task: TaskId, blob: BlobId, holders: readonly PeerId[], signal: AbortSignal): Promise<string> {
    const { self, folder, network, log } = this.#deps;
    const localPath = await folder.findIntactOrDelete(task, blob);
    if (localPath !== null) return localPath;
    for (const holder of holders.filter((peer) => peer !== self)) {
      try {
        return await folder.receive(task, blob, abortable(signal, network.get(holder, formatTransferName(task, blob))));
      } catch (error) {
        signal.throwIfAborted();
        log('checkpoint-not-fetched', { task, blob, from: holder, reason: String(error) });
      }
    }
    throw new CheckpointError('nowhere', `none of ${holders.length} peers has the checkpoint ${blob.slice(0, 8)}`);
  }

  /**
   * Sends the checkpoint to all `targets` in parallel. Calls `onHolders` after each successful transfer and once at the
   * end. The callback receives the targets that hold a copy so far, which may include this peer.
   */
  async replicate(
    task: TaskId,
    blob: BlobId,
    targets: readonly PeerId[],
    onHolders: (holders: readonly PeerId[], isLast: boolean) => void,
  ): Promise<void> {
    const { self, folder } = this.#deps;
    const path = await folder.find(task, blob);
    const holders: PeerId[] = path === null || !targets.includes(self) ? [] : [self];
    if (path !== null) {
      const remotePeers = targets.filter((peer) => peer !== self);
      const transfers = remotePeers.map(async (peer) => {
        if (!(await this.#sendCopy(peer, task, blob, path))) return;
        holders.push(peer);
        onHolders([...holders].sort(compareStrings), false);
      });
      await Promise.all(transfers);
    }
    onHolders([...holders].sort(compareStrings), true);
  }

  /**
   * Stores a file of work that a user uploads, and sends it to `targets`. Returns the other peers that received it.
   * @throws CheckpointError if the file's hash is not `blob`, or the disk is full.
   */
  async storeAndReplicate(
    task: TaskId,
    blob: BlobId,
    file: string,
    targets: readonly PeerId[],
  ): Promise<readonly PeerId[]> {
    const path = await this.#deps.folder.receive(task, blob, readChunks(file));
    const transfers = targets
      .filter((peer) => peer !== this.#deps.self)
      .map(async (peer) => {
        for (const delayMs of sendDelaysMs) {
          await delay(delayMs);
          if (await this.#sendCopy(peer, task, blob, path)) return [peer];
        }
        return [];
      });
    return (await Promise.all(transfers)).flat();
  }

  /** Receives a copy from another peer. Returns immediately if the copy already exists, so that the sender can stop. */
  async onPut(from: PeerId, name: string, chunks: Chunks): Promise<void> {
    const { folder, shouldAccept } = this.#deps;
    const parsed = parseTransferName(name);
    if (parsed === null || !(await shouldAccept(parsed.task, parsed.blob, from))) throw new Error('not wanted here');
    if ((await folder.find(parsed.task, parsed.blob)) !== null) return;
    await folder.receive(parsed.task, parsed.blob, chunks);
    await this.#removeIfUnneeded(parsed.task);
  }

  /** Serves a checkpoint to another peer. Returns null if this PC does not have it. */
  async onGet(name: string): Promise<Chunks | null> {
    const parsed = parseTransferName(name);
    const path = parsed && (await this.#deps.folder.find(parsed.task, parsed.blob));
    return path === null ? null : readChunks(path);
  }

  /**
   * Deletes all checkpoints of the task except `blobToKeep`. A failure is only logged, because the peer removes
   * leftovers when it next starts.
   */
  async remove(task: TaskId, blobToKeep: BlobId | null = null): Promise<void> {
    const { folder, log } = this.#deps;
    await folder
      .remove(task, blobToKeep)
      .catch((error: unknown) => log('checkpoint-not-removed', { task, reason: String(error) }));
  }

  /** Call after storing a checkpoint: the task may have ended during the transfer. */
  async #removeIfUnneeded(task: TaskId): Promise<void> {
    if (!this.#deps.isNeeded(task)) await this.remove(task);
  }

  async #sendCopy(peer: PeerId, task: TaskId, blob: BlobId, path: string): Promise<boolean> {
    const { network, log } = this.#deps;
    const transferKey = `${task} ${peer}`;
    if (this.#activeTransfers.has(transferKey)) return false;
    this.#activeTransfers.add(transferKey);
    try {
      await network.put(peer, formatTransferName(task, blob), readChunks(path));
      return true;
    } catch (error) {
      log('checkpoint-not-copied', { task, blob, to: peer, reason: String(error) });
      return false;
    } finally {
      this.#activeTransfers.delete(transferKey);
    }
  }
}

const formatTransferName = (task: TaskId, blob: BlobId): string => `${task}/${blob}`;

function parseTransferName(name: string): { readonly task: TaskId; readonly blob: BlobId } | null {
  const [taskPart, blobPart, ...extra] = name.split('/');
  const task = taskIdSchema.safeParse(taskPart);
  const blob = blobIdSchema.safeParse(blobPart);
  return task.success && blob.success && extra.length === 0 ? { task: task.data, blob: blob.data } : null;
}

/**
 * Yields the file's chunks. Opens the file only on the first read: a stream opened earlier could fail while it has no
 * reader, which would crash the process.
 */
async function* readChunks(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path) as Chunks;
}

/** Yields the chunks, and throws as soon as the signal aborts, even while waiting for a chunk. */
async function* abortable(signal: AbortSignal, chunks: Chunks): AsyncGenerator<Uint8Array> {
  signal.throwIfAborted();
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  aborted.catch(() => {});
  const onAbort = (): void => reject(signal.reason);
  signal.addEventListener('abort', onAbort, { once: true });
  const source = chunks[Symbol.asyncIterator]();
  try {
    for (;;) {
      const { value, done } = await Promise.race([source.next(), aborted]);
      if (done === true) return;
      yield value;
    }
  } finally {
    signal.removeEventListener('abort', onAbort);
    // Do not await: closing the source may be slow, and its result no longer matters.
    source.return?.().catch(() => {});
  }
}
