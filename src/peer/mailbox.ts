import type { Now, PeerId } from '../protocol/values/ids.ts';
import type { Core } from './core/core.ts';
import type { Effect, Input } from './core/step/io.ts';
import type { DurableRecord } from './core/step/stored.ts';
import { FairQueue } from './fair-queue.ts';
import type { MemberRateLimiter } from './rate-limiter.ts';
import { SleepDetector } from './sleep-detector.ts';
import type { Store } from './store/store.ts';

type Action = Exclude<Effect, { type: 'persist' }>;
/** An input, or a function that produces it when it is dequeued. The function returns null to skip the input. */
type QueuedInput = Input | (() => Input | null);

export interface MailboxDeps {
  readonly core: Pick<Core, 'step'>;
  readonly store: Pick<Store, 'write'>;
  readonly now: () => Now;
  readonly rateLimiter: Pick<MemberRateLimiter, 'isLowPriority' | 'onResponses'>;
  /** Executes the effects of a batch of steps in order. Called after the batch's records are on disk. */
  readonly perform: (actions: readonly Action[]) => void;
  /**
   * Called when a disk write or a step fails. The peer must then stop sending and acting, because it can no longer keep
   * its promises.
   */
  readonly onFatal: (error: unknown) => void;
}

const isMessage = ({ type }: Effect): boolean => type === 'send' || type === 'broadcast';

/** Maximum number of inputs per batch: large enough to amortize an fsync, small enough for low latency. */
const maxBatchSize = 256;
const maxLazyRecords = 256;

/**
 * Feeds inputs to the core one at a time, with group commit. It runs the steps for a batch of inputs, writes their
 * records with one fsync, and then executes the other effects in order. A record is therefore on disk before any effect
 * that follows it. A record may be written before an effect of an earlier step. That is harmless: a crash in between
 * looks like a crash right after the write.
 *
 * An fsync can take seconds, for example on an SD card or while an agent installs packages. Steps continue meanwhile,
 * and heartbeats bypass the wait, so that a slow PC does not look dead.
 */
export class Mailbox {
  readonly #deps: MailboxDeps;
  readonly #sleepDetector = new SleepDetector();
  /** Queued inputs by sender. Null is the local peer. */
  readonly #queue: FairQueue<PeerId | null, QueuedInput>;
  /** Records for the next fsync. Lazy records do not trigger an fsync until there are `maxLazyRecords`. */
  #records: DurableRecord[] = [];
  #mustWrite = false;
  /** Effects that wait until `#records` is written. */
  #actions: Action[] = [];
  #isScheduled = false;
  #writing: Promise<void> | null = null;
  #closed = false;

  constructor(deps: MailboxDeps) {
    this.#deps = deps;
    this.#queue = new FairQueue((from) => from !== null && deps.rateLimiter.isLowPriority(from));
  }

  put(queued: QueuedInput, from: PeerId | null = null): void {
    if (this.#closed) return;
    this.#queue.add(from, queued);
    this.#schedule();
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Returns the number of queued inputs from this member. */
  count(from: PeerId): number {
    return this.#queue.count(from);
  }

  /**
   * Executes effects that did not come from an input, such as the startup effects.
   * @throws StoreError
   */
  async perform(effects: readonly Effect[]): Promise<void> {
    this.#processEffects(effects);
    await this.#writing;
  }

  /** Stops accepting inputs and flushes the lazy records. */
  async close(): Promise<void> {
    this.#stopAccepting();
    if (this.#records.length > 0) await this.#deps.store.write(this.#records.splice(0));
  }

  #stopAccepting(): void {
    this.#closed = true;
    this.#queue.clear();
  }

  #fail(error: unknown): void {
    this.#stopAccepting();
    // Discard pending records: they follow a failed step or write and must not reach the disk.
    this.#records = [];
    this.#deps.onFatal(error);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // Defer, so that all inputs that have already arrived join one batch.
    setImmediate(() => {
      this.#isScheduled = false;
      try {
        this.#processEffects(this.#queue.take(maxBatchSize).flatMap(([from, queued]) => this.#handle(from, queued)));
        if (!this.#queue.isEmpty) this.#schedule();
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  #handle(from: PeerId | null, queued: QueuedInput): readonly Effect[] {
    const input = typeof queued === 'function' ? queued() : queued;
    if (input === null) return [];
    const effects = this.#step(input);
    if (from !== null) this.#deps.rateLimiter.onResponses(from, effects.filter(isMessage).length);
    return effects;
  }

  /** Runs one step. After a sleep, first delivers a `woke` input. */
  #step(input: Input): readonly Effect[] {
    const now = this.#deps.now();
    const lostMs = this.#sleepDetector.check(now);
    const wakeEffects = lostMs === 0 ? [] : this.#deps.core.step({ type: 'woke', lostMs }, now);
    return [...wakeEffects, ...this.#deps.core.step(input, now)];
  }

  #processEffects(effects: readonly Effect[]): void {
    const actions: Action[] = [];
    for (const effect of effects) {
      if (effect.type !== 'persist') {
        actions.push(effect);
        continue;
      }
      this.#records.push(effect.record);
      this.#mustWrite ||= !effect.lazy;
    }
    this.#mustWrite ||= this.#records.length >= maxLazyRecords;
    if (this.#writing === null && !this.#mustWrite) return this.#execute(actions);
    this.#execute(actions.filter(isHeartbeatAction));
    this.#actions.push(...actions.filter((action) => !isHeartbeatAction(action)));
    if (this.#writing !== null) return;
    this.#writing = this.#flush();
    this.#writing.catch((error) => this.#fail(error));
  }

  /** Writes records and executes the effects that waited for them, until nothing is pending. */
  async #flush(): Promise<void> {
    while (this.#mustWrite || this.#actions.length > 0) {
      const actions = this.#actions.splice(0);
      if (this.#mustWrite) {
        this.#mustWrite = false;
        await this.#deps.store.write(this.#records.splice(0));
      }
      this.#execute(actions);
    }
    this.#writing = null;
  }

  #execute(actions: readonly Action[]): void {
    if (!this.#closed && actions.length > 0) this.#deps.perform(actions);
  }
}

/**
 * Whether the action is a heartbeat, its ack or its timer. These depend on no record and need not wait for the disk.
 */
function isHeartbeatAction(action: Action): boolean {
  if (action.type === 'set-timer') return action.timer.type === 'work';
  return action.type === 'send' && (action.message.type === 'heartbeat' || action.message.type === 'heartbeat-ack');
}
