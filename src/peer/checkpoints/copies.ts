import { createReadStream } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import {
  type BlobId,
  blobIdSchema,
  byText,
  type PeerId,
  type TaskId,
  taskIdSchema,
} from '../../protocol/values/ids.ts';
import type { Network } from '../network/network.ts';
import { CheckpointError, type CheckpointFolder } from './folder.ts';

type Chunks = AsyncIterable<Uint8Array>;

export interface CopiesParts {
  readonly self: PeerId;
  readonly folder: CheckpointFolder;
  readonly network: Pick<Network, 'put' | 'get'>;
  /** Whether the saved work of a task may still be needed. */
  readonly isKept: (task: TaskId) => boolean;
  /** Whether to store a copy that this peer sends. */
  readonly takes: (task: TaskId, blob: BlobId, from: PeerId) => Promise<boolean>;
  readonly log: (event: string, facts: Readonly<Record<string, unknown>>) => void;
}

/** An elector refuses a copy until the task's record has reached it. */
const sharePausesMs = [0, 500, 2_000];

/** Sends checkpoints to electors, fetches them, and stores copies for other peers. */
export class Copies {
  readonly #parts: CopiesParts;
  /** `<task> <peer>`: a peer gets only one copy per task at a time, even if it is slow. */
  readonly #sending = new Set<string>();

  constructor(parts: CopiesParts) {
    this.#parts = parts;
  }

  async keep(task: TaskId, file: string): Promise<{ readonly blob: BlobId; readonly bytes: number }> {
    const kept = await this.#parts.folder.keep(task, file);
    await this.#forgetIfUnwanted(task);
    return kept;
  }

  /**
   * The path of the checkpoint, from this PC or from the first holder that has it.
   * @throws CheckpointError `nowhere`, or the signal's reason when it aborts.
   */
  async fetch(task: TaskId, blob: BlobId, holders: readonly PeerId[], signal: AbortSignal): Promise<string> {
    const { self, folder, network, log } = this.#parts;
    const here = await folder.findIntact(task, blob);
    if (here !== null) return here;
    for (const holder of holders.filter((peer) => peer !== self)) {
      try {
        return await folder.receive(task, blob, until(signal, network.get(holder, nameOf(task, blob))));
      } catch (error) {
        signal.throwIfAborted();
        log('checkpoint-not-fetched', { task, blob, from: holder, reason: String(error) });
      }
    }
    throw new CheckpointError('nowhere', `none of ${holders.length} peers has the checkpoint ${blob.slice(0, 8)}`);
  }

  /**
   * Sends copies to all peers in `to` at once. Reports the peers that have one, including this one, after each copy.
   */
  async replicate(
    task: TaskId,
    blob: BlobId,
    to: readonly PeerId[],
    onHolders: (holders: readonly PeerId[], isLast: boolean) => void,
  ): Promise<void> {
    const { self, folder } = this.#parts;
    const path = await folder.find(task, blob);
    const holders: PeerId[] = path === null || !to.includes(self) ? [] : [self];
    if (path !== null) {
      const others = to.filter((peer) => peer !== self);
      const copying = others.map(async (peer) => {
        if (!(await this.#sendCopy(peer, task, blob, path))) return;
        holders.push(peer);
        onHolders([...holders].sort(byText), false);
      });
      await Promise.all(copying);
    }
    onHolders([...holders].sort(byText), true);
  }

  /**
   * Stores a person's work, and copies it to these peers. Returns the others that have it.
   * @throws CheckpointError if the file does not have that hash, or the disk is full.
   */
  async share(task: TaskId, blob: BlobId, file: string, to: readonly PeerId[]): Promise<readonly PeerId[]> {
    const path = await this.#parts.folder.receive(task, blob, contentOf(file));
    const copying = to
      .filter((peer) => peer !== this.#parts.self)
      .map(async (peer) => {
        for (const pauseMs of sharePausesMs) {
          await delay(pauseMs);
          if (await this.#sendCopy(peer, task, blob, path)) return [peer];
        }
        return [];
      });
    return (await Promise.all(copying)).flat();
  }

  /** Accepts a copy. If it is already here, returns at once so that the sender can stop. */
  async onPut(from: PeerId, name: string, chunks: Chunks): Promise<void> {
    const { folder, takes } = this.#parts;
    const found = parseName(name);
    if (found === null || !(await takes(found.task, found.blob, from))) throw new Error('not wanted here');
    if ((await folder.find(found.task, found.blob)) !== null) return;
    await folder.receive(found.task, found.blob, chunks);
    await this.#forgetIfUnwanted(found.task);
  }

  async onGet(name: string): Promise<Chunks | null> {
    const found = parseName(name);
    const path = found && (await this.#parts.folder.find(found.task, found.blob));
    return path === null ? null : contentOf(path);
  }

  /** Files that cannot be removed now are removed at the next start. */
  async forget(task: TaskId, except: BlobId | null = null): Promise<void> {
    const { folder, log } = this.#parts;
    await folder
      .forget(task, except)
      .catch((error: unknown) => log('checkpoint-not-removed', { task, reason: String(error) }));
  }

  /** The task may have ended while the copy was being sent. */
  async #forgetIfUnwanted(task: TaskId): Promise<void> {
    if (!this.#parts.isKept(task)) await this.forget(task);
  }

  async #sendCopy(peer: PeerId, task: TaskId, blob: BlobId, path: string): Promise<boolean> {
    const { network, log } = this.#parts;
    const copy = `${task} ${peer}`;
    if (this.#sending.has(copy)) return false;
    this.#sending.add(copy);
    try {
      await network.put(peer, nameOf(task, blob), contentOf(path));
      return true;
    } catch (error) {
      log('checkpoint-not-copied', { task, blob, to: peer, reason: String(error) });
      return false;
    } finally {
      this.#sending.delete(copy);
    }
  }
}

const nameOf = (task: TaskId, blob: BlobId): string => `${task}/${blob}`;

function parseName(name: string): { readonly task: TaskId; readonly blob: BlobId } | null {
  const [first, second, ...others] = name.split('/');
  const [task, blob] = [taskIdSchema.safeParse(first), blobIdSchema.safeParse(second)];
  return task.success && blob.success && others.length === 0 ? { task: task.data, blob: blob.data } : null;
}

/** Opens the file only when it is read: an error of a stream without a reader would end the process. */
async function* contentOf(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path) as Chunks;
}

/** Passes on the chunks, but stops waiting for the next one when the signal aborts. */
async function* until(signal: AbortSignal, chunks: Chunks): AsyncGenerator<Uint8Array> {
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
    // Closing the source may take a while, and its result no longer matters.
    source.return?.().catch(() => {});
  }
}
