import { createReadStream } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type BlobId,
  blobIdSchema,
  compareStrings,
  type PeerId,
  type TaskId,
  taskIdSchema,
} from '../../protocol/values/ids.ts';
import type { Network } from '../network/network.ts';
import { CheckpointError, type CheckpointFolder } from './folder.ts';

type Chunks = AsyncIterable<Uint8Array>;

export interface CheckpointTransfersDeps {
  readonly self: PeerId;
  readonly folder: CheckpointFolder;
  readonly network: Pick<Network, 'put' | 'get'>;
  /** Whether the task's checkpoints may still be needed. */
  readonly isNeeded: (task: TaskId) => boolean;
  /** Whether to store a copy that the peer `from` sends. */
  readonly shouldAccept: (task: TaskId, blob: BlobId, from: PeerId) => Promise<boolean>;
  readonly log: (event: string, fields: Readonly<Record<string, unknown>>) => void;
}

/** Delay before each attempt to share. An elector refuses a copy until it has received the task's record. */
const shareDelaysMs = [0, 500, 2_000];

/** Replicates checkpoints to electors, fetches them from other peers, and stores the copies that other peers send. */
export class CheckpointTransfers {
  readonly #deps: CheckpointTransfersDeps;
  /** Transfers in flight, as `<task> <peer>`. Limits each peer, however slow, to one transfer per task at a time. */
  readonly #sending = new Set<string>();

  constructor(deps: CheckpointTransfersDeps) {
    this.#deps = deps;
  }

  async store(task: TaskId, file: string): Promise<{ readonly blob: BlobId; readonly bytes: number }> {
    const saved = await this.#deps.folder.save(task, file);
    await this.#removeIfUnneeded(task);
    return saved;
  }

  /**
   * Returns the local path of the checkpoint. If it is missing here, downloads it from the first holder that has it.
   * @throws CheckpointError `nowhere`, or the signal's reason when it aborts.
   */
  async fetch(task: TaskId, blob: BlobId, holders: readonly PeerId[], signal: AbortSignal): Promise<string> {
    const { self, folder, network, log } = this.#deps;
    const localPath = await folder.findIntact(task, blob);
    if (localPath !== null) return localPath;
    for (const holder of holders.filter((peer) => peer !== self)) {
      try {
        return await folder.receive(task, blob, abortable(signal, network.get(holder, formatName(task, blob))));
      } catch (error) {
        signal.throwIfAborted();
        log('checkpoint-not-fetched', { task, blob, from: holder, reason: String(error) });
      }
    }
    throw new CheckpointError('nowhere', `none of ${holders.length} peers has the checkpoint ${blob.slice(0, 8)}`);
  }

  /**
   * Sends copies to all `targets` in parallel. Calls `onHolders` after each copy, and once at the end, with the targets
   * that hold a copy, including this peer.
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
   * Stores work that a user hands over, and copies it to `targets`. Returns the other peers that received it.
   * @throws CheckpointError if the file's hash is not `blob`, or the disk is full.
   */
  async share(task: TaskId, blob: BlobId, file: string, targets: readonly PeerId[]): Promise<readonly PeerId[]> {
    const path = await this.#deps.folder.receive(task, blob, readChunks(file));
    const transfers = targets
      .filter((peer) => peer !== this.#deps.self)
      .map(async (peer) => {
        for (const delayMs of shareDelaysMs) {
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
    const parsed = parseName(name);
    if (parsed === null || !(await shouldAccept(parsed.task, parsed.blob, from))) throw new Error('not wanted here');
    if ((await folder.find(parsed.task, parsed.blob)) !== null) return;
    await folder.receive(parsed.task, parsed.blob, chunks);
    await this.#removeIfUnneeded(parsed.task);
  }

  async onGet(name: string): Promise<Chunks | null> {
    const parsed = parseName(name);
    const path = parsed && (await this.#deps.folder.find(parsed.task, parsed.blob));
    return path === null ? null : readChunks(path);
  }

  /** Deletes the task's checkpoints, except `except`. Failures are only logged: the next start removes leftovers. */
  async remove(task: TaskId, except: BlobId | null = null): Promise<void> {
    const { folder, log } = this.#deps;
    await folder
      .remove(task, except)
      .catch((error: unknown) => log('checkpoint-not-removed', { task, reason: String(error) }));
  }

  /** Call after storing a checkpoint: the task may have ended during the transfer. */
  async #removeIfUnneeded(task: TaskId): Promise<void> {
    if (!this.#deps.isNeeded(task)) await this.remove(task);
  }

  async #sendCopy(peer: PeerId, task: TaskId, blob: BlobId, path: string): Promise<boolean> {
    const { network, log } = this.#deps;
    const transferKey = `${task} ${peer}`;
    if (this.#sending.has(transferKey)) return false;
    this.#sending.add(transferKey);
    try {
      await network.put(peer, formatName(task, blob), readChunks(path));
      return true;
    } catch (error) {
      log('checkpoint-not-copied', { task, blob, to: peer, reason: String(error) });
      return false;
    } finally {
      this.#sending.delete(transferKey);
    }
  }
}

const formatName = (task: TaskId, blob: BlobId): string => `${task}/${blob}`;

function parseName(name: string): { readonly task: TaskId; readonly blob: BlobId } | null {
  const [taskPart, blobPart, ...extra] = name.split('/');
  const task = taskIdSchema.safeParse(taskPart);
  const blob = blobIdSchema.safeParse(blobPart);
  return task.success && blob.success && extra.length === 0 ? { task: task.data, blob: blob.data } : null;
}

/** Opens the file lazily, on the first read. An error on a stream that has no reader would crash the process. */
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
