import type { MessageOf } from '../../../protocol/messages.ts';
import { isTerminal } from '../../../protocol/state.ts';
import { compareNullableStamps, type Stamp } from '../../../protocol/summary.ts';
import type { PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Members } from '../mesh/members.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { Watches } from '../watches/watches.ts';
import { isTooOldToAccept } from './age.ts';
import type { Catalogue, TaskStamp } from './catalogue.ts';
import { bucketCount, bucketOf, type Digest, digestOf } from './digest.ts';

/**
 * Maximum size of one batch of tasks. A full catalogue needs four lists of entries, which get a batch each. Larger
 * batches could overfill the send queue, which closes the link.
 */
const batchLimit = { bytes: 2 * 1024 * 1024, tasks: 500 } as const;
/** The tasks known here and their digest, at one revision of the catalogue. */
interface Inventory {
  readonly revision: number;
  readonly stamps: readonly TaskStamp[];
  readonly digest: Digest;
}

/**
 * Anti-entropy sync: repairs what gossip lost and what a late joiner missed. Two peers compare a root hash. If it
 * differs, they compare the hashes of 256 buckets of tasks, and then the (task, stamp) pairs in the buckets that
 * differ. A stamp is the version of a task's state. Each peer then sends what the other lacks.
 *
 *   A ─root→ B ─buckets→ A ─entries→ B ─records, and the entries where B is behind→ A ─records→ B
 *
 * A pruned task leaves a tombstone, which is compared like the task itself. Two peers therefore still agree if only one
 * has pruned a task. Sync with a client omits pruned tasks.
 *
 * If the data exceeds one batch, the remaining buckets are compared again afterwards. Each batch leaves fewer buckets,
 * so sync terminates even if two peers never agree.
 */
export class Sync {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #watches: Watches;
  readonly #members: Members;
  /** Cached inventories, keyed by whether they include tombstones. Clients get no tombstones. */
  readonly #inventories = new Map<boolean, Inventory>();

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership, watches: Watches, members: Members) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#membership = membership;
    this.#watches = watches;
    this.#members = members;
  }

  /** Starts a sync on a new link if this peer has the smaller id or is a client. */
  onPeerUp(peer: PeerId, step: Step): void {
    if (this.#config.role === 'client' || this.#config.self < peer) this.#startSync(peer, step);
  }

  onTimer(step: Step): void {
    const neighbours = this.#membership.neighbours();
    const peer = neighbours[Math.floor(this.#config.random() * neighbours.length)];
    if (peer !== undefined) this.#startSync(peer, step);
    step.setTimer({ type: 'sync' }, this.#config.timing.syncIntervalMs);
  }

  onRoot(from: PeerId, message: MessageOf<'sync-root'>, step: Step): void {
    const { digest } = this.#inventoryFor(from);
    if (message.root !== digest.root) step.send(from, { type: 'sync-buckets', buckets: [...digest.buckets] });
    this.#watches.onSyncDigest(from, message.watches, step);
    this.#members.onSyncRoot(from, message.members, step);
  }

  onBuckets(from: PeerId, message: MessageOf<'sync-buckets'>, step: Step): void {
    const localHashes = this.#inventoryFor(from).digest.buckets;
    const buckets = localHashes.flatMap((hash, bucket) => (hash === message.buckets[bucket] ? [] : [bucket]));
    if (buckets.length > 0) this.#sendEntries(from, buckets, true, step);
  }

  onEntries(from: PeerId, message: MessageOf<'sync-entries'>, step: Step): void {
    const remoteStamps = new Map(message.entries.map(({ task, stamp }) => [task, stamp]));
    const bucketSet = new Set(message.buckets);
    const { stamps } = this.#inventoryFor(from);
    const localStamps = stamps.filter(({ task }) => bucketSet.has(bucketOf(task)));
    const lastBucket = this.#sendBatch(
      from,
      localStamps.filter((local) => this.#isNeededBy(from, local, remoteStamps, step)),
      remoteStamps,
      step,
    );
    const sentBuckets = message.buckets.filter((bucket) => bucket <= lastBucket);
    const remainingBuckets = message.buckets.filter((bucket) => bucket > lastBucket);
    if (message.reply && isBehind(localStamps, message, lastBucket)) this.#sendEntries(from, sentBuckets, false, step);
    if (remainingBuckets.length > 0) this.#sendEntries(from, remainingBuckets, true, step);
  }

  /**
   * Whether the remote peer lacks this task or has an outdated state of it. Peers reject an unknown task that is too
   * old (`isTooOldToAccept`), because it might run again. A missing task of that age is needed only if its tombstone can be sent
   * instead.
   */
  #isNeededBy(
    peer: PeerId,
    { task, stamp }: TaskStamp,
    remoteStamps: ReadonlyMap<TaskId, Stamp | null>,
    step: Step,
  ): boolean {
    const remoteStamp = remoteStamps.get(task);
    if (remoteStamp !== undefined) return compareNullableStamps(stamp, remoteStamp) > 0;
    const entry = this.#catalogue.get(task);
    if (entry === undefined || !isTooOldToAccept(entry.task, step, this.#config.timing)) return true;
    return isTerminal(entry.state) && this.#membership.isNonClientLink(peer);
  }

  /** Sends whole buckets until the batch is full. Returns the last bucket that was sent completely. */
  #sendBatch(
    to: PeerId,
    neededStamps: readonly TaskStamp[],
    remoteStamps: ReadonlyMap<TaskId, Stamp | null>,
    step: Step,
  ): number {
    let bytes = 0;
    let taskCount = 0;
    let bucket = 0;
    for (const { task } of neededStamps) {
      const isNewBucket = bucketOf(task) > bucket;
      if (isNewBucket && (bytes >= batchLimit.bytes || taskCount >= batchLimit.tasks)) return bucket;
      bucket = bucketOf(task);
      taskCount += 1;
      bytes += this.#sendTask(to, task, remoteStamps.has(task), step);
    }
    return bucketCount - 1;
  }

  /** Sends everything known about the task. Returns the size of the record in bytes, or 0 if it was not sent. */
  #sendTask(to: PeerId, task: TaskId, remoteHasTask: boolean, step: Step): number {
    const entry = this.#catalogue.get(task);
    const needsTombstone =
      entry === undefined || (!remoteHasTask && isTooOldToAccept(entry.task, step, this.#config.timing));
    if (needsTombstone) {
      this.#catalogue.sendTombstone(to, task, step);
      return 0;
    }
    const record = remoteHasTask ? undefined : entry.task.signed;
    if (record !== undefined) step.send(to, { type: 'task', record });
    const summary = this.#catalogue.summaryOf(task);
    if (summary !== null) step.send(to, { type: 'summary', summary });
    return record?.bytes.length ?? 0;
  }

  #startSync(peer: PeerId, step: Step): void {
    const { root } = this.#inventoryFor(peer).digest;
    step.send(peer, { type: 'sync-root', root, watches: this.#watches.digest, members: this.#members.digest });
  }

  #sendEntries(to: PeerId, buckets: readonly number[], wantsReply: boolean, step: Step): void {
    const bucketSet = new Set(buckets);
    const stamps = this.#inventoryFor(to).stamps.filter(({ task }) => bucketSet.has(bucketOf(task)));
    // `Limits.syncEntries` may cut the sorted list in the middle of a bucket. Send only complete buckets, because the
    // remote peer treats unlisted tasks of a bucket as missing.
    const firstOmittedTask = stamps[Limits.syncEntries]?.task;
    const isComplete = (bucket: number): boolean =>
      firstOmittedTask === undefined || bucket < bucketOf(firstOmittedTask);
    const entries = stamps.filter(({ task }) => isComplete(bucketOf(task))).map(({ task, stamp }) => ({ task, stamp }));
    step.send(to, { type: 'sync-entries', buckets: buckets.filter(isComplete), entries, reply: wantsReply });
    // The rest cannot wait for a later sync. Its first buckets would differ again, by the oldest tombstones of a PC that
    // lacks newer ones.
    const rest = buckets.filter((bucket) => !isComplete(bucket));
    if (rest.length > 0 && rest.length < buckets.length) this.#sendEntries(to, rest, wantsReply, step);
  }

  #inventoryFor(peer: PeerId): Inventory {
    const includePruned = this.#membership.isNonClientLink(peer);
    const { revision } = this.#catalogue;
    const cached = this.#inventories.get(includePruned);
    if (cached?.revision === revision) return cached;
    const stamps = this.#catalogue.listStamps(includePruned);
    const inventory: Inventory = { revision, stamps, digest: digestOf(stamps, cached?.digest) };
    this.#inventories.set(includePruned, inventory);
    return inventory;
  }
}

/** Whether the sender has newer states than this peer in the buckets up to `lastBucket`. */
function isBehind(
  localStamps: readonly TaskStamp[],
  { entries }: MessageOf<'sync-entries'>,
  lastBucket: number,
): boolean {
  const stampByTask = new Map(localStamps.map(({ task, stamp }) => [task, stamp]));
  return entries.some(({ task, stamp }) => {
    const localStamp = stampByTask.get(task);
    return bucketOf(task) <= lastBucket && (localStamp === undefined || compareNullableStamps(localStamp, stamp) < 0);
  });
}
