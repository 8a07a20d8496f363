import { compareStamps } from '../../../protocol/summary.ts';
import { compareTombstones, type Tombstone } from '../../../protocol/tombstone.ts';
import type { PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import type { Step } from '../step/step.ts';
import type { StoredState } from '../step/stored.ts';

/** Maximum size of the intern table for peer ids. The limit exceeds the size of any expected mesh. */
const maxInternedPeers = 100;

/**
 * Stores the tombstones of pruned tasks, up to `Limits.tombstones`. All peers evict the oldest tombstones in the same
 * order, so synced peers keep the same set.
 */
export class Tombstones {
  readonly #byTask = new Map<TaskId, Tombstone>();
  readonly #byKey = new Map<string, readonly TaskId[]>();
  /** Intern table for peer ids. Tombstones repeat the same few ids, so interning saves a tenth of their memory. */
  readonly #internedPeers = new Map<PeerId, PeerId>();
  #oldest: Tombstone | null = null;
  #revision = 0;

  constructor({ tombstones }: Pick<StoredState, 'tombstones'>) {
    for (const tombstone of tombstones) this.#insert(tombstone);
  }

  /** Increases with every change. */
  get revision(): number {
    return this.#revision;
  }

  /** Tombstones of tasks created before this time may have been evicted. */
  get evictionHorizon(): number {
    return this.#isFull() ? this.#findOldest().createdAt : 0;
  }

  get(task: TaskId): Tombstone | undefined {
    return this.#byTask.get(task);
  }

  /** Returns all tombstones, unsorted. */
  all(): readonly Tombstone[] {
    return [...this.#byTask.values()];
  }

  /** Returns the tombstones of a task key, unsorted. */
  withKey(key: string): Tombstone[] {
    return (this.#byKey.get(key) ?? []).flatMap((task) => this.#byTask.get(task) ?? []);
  }

  /** Returns the tombstone of the highest round with this task key. The newest stamp breaks ties. */
  latest(key: string): Tombstone | undefined {
    const [latestTombstone] = this.withKey(key).sort((a, b) => b.round - a.round || compareStamps(b.stamp, a.stamp));
    return latestTombstone;
  }

  /** Returns the pruned task with this task key and round that finished successfully, or null. */
  findDoneTask(key: string, round: number): TaskId | null {
    return (
      this.withKey(key).find((tombstone) => tombstone.round === round && tombstone.end.name === 'done')?.task ?? null
    );
  }

  send(to: PeerId, task: TaskId, step: Step): void {
    const tombstone = this.#byTask.get(task);
    if (tombstone !== undefined) step.send(to, { type: 'tombstone', tombstone });
  }

  /**
   * Stores a tombstone. Returns false if the task already has a tombstone with an equal or newer stamp. Also returns
   * false if the store is full and this tombstone would be the first to be evicted.
   */
  add(tombstone: Tombstone, step: Step): boolean {
    const existing = this.#byTask.get(tombstone.task);
    if (existing !== undefined && compareStamps(tombstone.stamp, existing.stamp) <= 0) return false;
    if (this.#isFull() && existing === undefined && compareTombstones(tombstone, this.#findOldest()) < 0) return false;
    this.#insert(tombstone);
    step.persistLazily({ kind: 'tombstone', tombstone });
    if (this.#byTask.size > Limits.tombstones) this.#remove(this.#findOldest(), step);
    return true;
  }

  /** Records what people did with the result after the task was pruned. The stamp stays, and so does `revision`. */
  setResolution(task: TaskId, resolution: Tombstone['resolution'], step: Step): void {
    const existing = this.#byTask.get(task);
    if (existing === undefined) return;
    const tombstone = { ...existing, resolution };
    this.#byTask.set(task, tombstone);
    step.persistLazily({ kind: 'tombstone', tombstone });
  }

  #isFull(): boolean {
    return this.#byTask.size >= Limits.tombstones;
  }

  /** @throws if there are no tombstones. */
  #findOldest(): Tombstone {
    this.#oldest ??= this.all().reduce((a, b) => (compareTombstones(a, b) <= 0 ? a : b));
    return this.#oldest;
  }

  #insert(tombstone: Tombstone): void {
    const { task, key } = tombstone;
    const isOldest = this.#oldest !== null && compareTombstones(tombstone, this.#oldest) <= 0;
    if (isOldest) this.#oldest = tombstone;
    this.#byTask.set(task, this.#withInternedIds(tombstone));
    const otherIds = (this.#byKey.get(key) ?? []).filter((id) => id !== task);
    // Use `concat` to save memory: spread syntax reserves 16 spare array slots, about a tenth of a tombstone's size.
    this.#byKey.set(key, otherIds.concat(task));
    this.#revision += 1;
  }

  #withInternedIds(tombstone: Tombstone): Tombstone {
    const { submitter, stamp } = tombstone;
    const { version } = stamp;
    const ballot = { ...version.ballot, peer: this.#intern(version.ballot.peer) };
    return { ...tombstone, submitter: this.#intern(submitter), stamp: { ...stamp, version: { ...version, ballot } } };
  }

  #intern(peer: PeerId): PeerId {
    const interned = this.#internedPeers.get(peer) ?? peer;
    setBounded(this.#internedPeers, interned, interned, maxInternedPeers);
    return interned;
  }

  #remove({ task, key }: Tombstone, step: Step): void {
    this.#oldest = null;
    this.#byTask.delete(task);
    const otherIds = (this.#byKey.get(key) ?? []).filter((id) => id !== task);
    if (otherIds.length > 0) this.#byKey.set(key, otherIds);
    else this.#byKey.delete(key);
    this.#revision += 1;
    step.persistLazily({ kind: 'forget-tombstone', task });
  }
}
