import type { Now, PeerId } from '../protocol/values/ids.ts';
import type { Core } from './core/core.ts';
import type { Effect, Input } from './core/step/io.ts';
import type { DurableRecord } from './core/step/stored.ts';
import { FairQueue } from './fair-queue.ts';
import type { MemberRateLimiter } from './rate-limiter.ts';
import { SleepDetector } from './sleep-detector.ts';
import type { Store } from './store/store.ts';

/** Any effect other than a disk write. */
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
   * Called when a disk write or a core step fails. The peer must then stop sending and acting, because its stored state
   * may no longer match what it has told other peers.
   */
  readonly onFatal: (error: unknown) => void;
}

const isOutgoingMessage = ({ type }: Effect): boolean => type === 'send' || type === 'broadcast';

/** Maximum number of inputs per batch: large enough to amortize an fsync, small enough for low latency. */
const maxBatchSize = 256;
/**
 * Number of pending records that forces an fsync. Below this limit, lazy records wait until another record needs an
 * fsync.
 */
const maxLazyRecords = 256;

/**
 * Feeds inputs to the core one at a time, with group commit. For each batch of inputs, the mailbox runs the core's
 * steps, writes their records with one fsync, and then executes the other effects in order.
 *
 * A record is therefore on disk before any effect that follows it. A record may also reach the disk before an earlier
 * effect runs. That is harmless: a crash in between looks like a crash right after the write.
 *
 * An fsync can take seconds, for example on an SD card or while an agent installs packages. Steps continue meanwhile,
 * and heartbeats bypass the wait, so that a slow PC does not look dead.
 */
export class Mailbox {
  readonly #deps: MailboxDeps;
  readonly #sleepDetector = new SleepDetector();
  /** Queued inputs by sender. The sender is null for inputs that originate in this process. */
  readonly #queue: FairQueue<PeerId | null, QueuedInput>;
  /** Records that wait for the next fsync. */
  #pendingRecords: DurableRecord[] = [];
  #mustWrite = false;
  /** Effects that wait until `#pendingRecords` is on disk. */
  #pendingActions: Action[] = [];
  #isScheduled = false;
  #activeFlush: Promise<void> | null = null;
  #isClosed = false;

  constructor(deps: MailboxDeps) {
    this.#deps = deps;
    this.#queue = new FairQueue((from) => from !== null && deps.rateLimiter.isLowPriority(from));
  }

  put(queuedInput: QueuedInput, from: PeerId | null = null): void {
    if (this.#isClosed) return;
    this.#queue.add(from, queuedInput);
    this.#schedule();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  countQueuedFrom(from: PeerId): number {
    return this.#queue.count(from);
  }

  /**
   * Executes effects that did not come from an input, such as the startup effects.
   * @throws StoreError
   */
  async perform(effects: readonly Effect[]): Promise<void> {
    this.#processEffects(effects);
    await this.#activeFlush;
  }

  /** Stops accepting inputs and writes the pending records. */
  async close(): Promise<void> {
    this.#stopAccepting();
    if (this.#pendingRecords.length > 0) await this.#deps.store.write(this.#pendingRecords.splice(0));
  }

  #stopAccepting(): void {
    this.#isClosed = true;
    this.#queue.clear();
  }

  #fail(error: unknown): void {
    this.#stopAccepting();
    // Discard pending records: they follow a failed step or write and must not reach the disk.
    this.#pendingRecords = [];
    this.#deps.onFatal(error);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // Defer, so that all inputs that have already arrived join one batch.
    setImmediate(() => {
      this.#isScheduled = false;
      try {
        this.#processEffects(
          this.#queue.take(maxBatchSize).flatMap(([from, queuedInput]) => this.#handleInput(from, queuedInput)),
        );
        if (!this.#queue.isEmpty) this.#schedule();
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  #handleInput(from: PeerId | null, queuedInput: QueuedInput): readonly Effect[] {
    const input = typeof queuedInput === 'function' ? queuedInput() : queuedInput;
    if (input === null) return [];
    const effects = this.#step(input);
    if (from !== null) this.#deps.rateLimiter.onResponses(from, effects.filter(isOutgoingMessage).length);
    return effects;
  }

  /** Runs one step of the core. If the wall clock has jumped since the last step, first delivers a `woke` input. */
  #step(input: Input): readonly Effect[] {
    const now = this.#deps.now();
    const jumpMs = this.#sleepDetector.takeClockJumpMs(now);
    const wakeEffects = jumpMs === 0 ? [] : this.#deps.core.step({ type: 'woke', lostMs: jumpMs }, now);
    return [...wakeEffects, ...this.#deps.core.step(input, now)];
  }

  #processEffects(effects: readonly Effect[]): void {
    const actions: Action[] = [];
    for (const effect of effects) {
      if (effect.type !== 'persist') {
        actions.push(effect);
        continue;
      }
      this.#pendingRecords.push(effect.record);
      this.#mustWrite ||= !effect.lazy;
    }
    this.#mustWrite ||= this.#pendingRecords.length >= maxLazyRecords;
    if (this.#activeFlush === null && !this.#mustWrite) return this.#execute(actions);
    this.#execute(actions.filter(isHeartbeatAction));
    this.#pendingActions.push(...actions.filter((action) => !isHeartbeatAction(action)));
    if (this.#activeFlush !== null) return;
    this.#activeFlush = this.#flush();
    this.#activeFlush.catch((error) => this.#fail(error));
  }

  /** Writes records and executes the effects that waited for them, until nothing is pending. */
  async #flush(): Promise<void> {
    while (this.#mustWrite || this.#pendingActions.length > 0) {
      const actions = this.#pendingActions.splice(0);
      if (this.#mustWrite) {
        this.#mustWrite = false;
        await this.#deps.store.write(this.#pendingRecords.splice(0));
      }
      this.#execute(actions);
    }
    this.#activeFlush = null;
  }

  #execute(actions: readonly Action[]): void {
    if (!this.#isClosed && actions.length > 0) this.#deps.perform(actions);
  }
}

/**
 * Whether the action is a heartbeat, a heartbeat ack, or the timer that triggers heartbeats. These actions depend on no
 * record, so they need not wait for the disk.
 */
function isHeartbeatAction(action: Action): boolean {
  if (action.type === 'set-timer') return action.timer.type === 'work';
  return action.type === 'send' && (action.message.type === 'heartbeat' || action.message.type === 'heartbeat-ack');
}
