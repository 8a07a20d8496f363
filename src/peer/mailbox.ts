import type { Now, PeerId } from '../protocol/values/ids.ts';
import type { Core } from './core/core.ts';
import type { Effect, Input } from './core/step/io.ts';
import type { DurableRecord } from './core/step/stored.ts';
import { Lanes } from './lanes.ts';
import type { MemberRateLimiter } from './rate-limiter.ts';
import { SleepWatch } from './sleep.ts';
import type { Store } from './store/store.ts';

type Action = Exclude<Effect, { type: 'persist' }>;
/** An input, or a function that makes it when its turn comes. Null: there is none after all. */
type Waiting = Input | (() => Input | null);

export interface MailboxParts {
  readonly core: Pick<Core, 'step'>;
  readonly store: Pick<Store, 'write'>;
  readonly now: () => Now;
  readonly allowances: Pick<MemberRateLimiter, 'isGreedy' | 'onAnswers'>;
  /** Carries out the effects of a batch of steps, in order. Everything that the steps persisted is on disk by then. */
  readonly perform: (actions: readonly Action[]) => void;
  /** A disk write failed. The peer must not send or do anything more, since its promises cannot be kept. */
  readonly onFatal: (error: unknown) => void;
}

const isMessage = ({ type }: Effect): boolean => type === 'send' || type === 'broadcast';

/** The number of inputs per batch: enough to share an fsync, few enough to answer quickly. */
const maxBatch = 256;
const maxLazy = 256;

/**
 * One mailbox, one step at a time. It first runs the steps for all waiting inputs, then writes their records with one
 * fsync, and then carries out the other effects in order. So a record is always on disk before any effect that follows
 * it. A record may be written before an effect of an earlier step. That does no harm: if the peer crashes in between,
 * it is as if it had crashed after the write.
 *
 * An fsync can take seconds, for example on an SD card or while an agent installs packages. Steps go on meanwhile, and
 * heartbeats do not wait for the disk, because a slow PC must not look like a dead one.
 */
export class Mailbox {
  readonly #parts: MailboxParts;
  readonly #sleep = new SleepWatch();
  /** By the member that has sent them. Null: this PC itself. */
  readonly #waiting: Lanes<PeerId | null, Waiting>;
  /** Written with the next fsync. Lazy records wait until there is one. */
  #records: DurableRecord[] = [];
  #mustWrite = false;
  /** Carried out once these records are written. */
  #actions: Action[] = [];
  #isScheduled = false;
  #writing: Promise<void> | null = null;
  #closed = false;

  constructor(parts: MailboxParts) {
    this.#parts = parts;
    this.#waiting = new Lanes((from) => from !== null && parts.allowances.isGreedy(from));
  }

  put(waiting: Waiting, from: PeerId | null = null): void {
    if (this.#closed) return;
    this.#waiting.add(from, waiting);
    this.#schedule();
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** How many inputs from this member wait. */
  count(from: PeerId): number {
    return this.#waiting.count(from);
  }

  /** Carries out effects that did not come from an input, such as those of the start. @throws StoreError */
  async perform(effects: readonly Effect[]): Promise<void> {
    this.#take(effects);
    await this.#writing;
  }

  /** Drops new inputs, and writes the lazy records. */
  async close(): Promise<void> {
    this.#drop();
    if (this.#records.length > 0) await this.#parts.store.write(this.#records.splice(0));
  }

  #drop(): void {
    this.#closed = true;
    this.#waiting.clear();
  }

  #fail(error: unknown): void {
    this.#drop();
    // These follow a step or a write that has failed, so they must not reach the disk.
    this.#records = [];
    this.#parts.onFatal(error);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // Runs after everything that has already arrived, so that it is handled in one batch.
    setImmediate(() => {
      this.#isScheduled = false;
      try {
        this.#take(this.#waiting.take(maxBatch).flatMap(([from, waiting]) => this.#handle(from, waiting)));
        if (!this.#waiting.isEmpty) this.#schedule();
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  #handle(from: PeerId | null, waiting: Waiting): readonly Effect[] {
    const input = typeof waiting === 'function' ? waiting() : waiting;
    if (input === null) return [];
    const effects = this.#step(input);
    if (from !== null) this.#parts.allowances.onAnswers(from, effects.filter(isMessage).length);
    return effects;
  }

  /** After a sleep, the core gets `woke` before any other input. */
  #step(input: Input): readonly Effect[] {
    const now = this.#parts.now();
    const lostMs = this.#sleep.look(now);
    const woken = lostMs === 0 ? [] : this.#parts.core.step({ type: 'woke', lostMs }, now);
    return [...woken, ...this.#parts.core.step(input, now)];
  }

  #take(effects: readonly Effect[]): void {
    const actions: Action[] = [];
    for (const effect of effects) {
      if (effect.type !== 'persist') {
        actions.push(effect);
        continue;
      }
      this.#records.push(effect.record);
      this.#mustWrite ||= !effect.lazy;
    }
    this.#mustWrite ||= this.#records.length >= maxLazy;
    if (this.#writing === null && !this.#mustWrite) return this.#carryOut(actions);
    this.#carryOut(actions.filter(isSignOfLife));
    this.#actions.push(...actions.filter((action) => !isSignOfLife(action)));
    if (this.#writing !== null) return;
    this.#writing = this.#write();
    this.#writing.catch((error) => this.#fail(error));
  }

  /** Writes what has come together, until nothing is left that waits for the disk. */
  async #write(): Promise<void> {
    while (this.#mustWrite || this.#actions.length > 0) {
      const actions = this.#actions.splice(0);
      if (this.#mustWrite) {
        this.#mustWrite = false;
        await this.#parts.store.write(this.#records.splice(0));
      }
      this.#carryOut(actions);
    }
    this.#writing = null;
  }

  #carryOut(actions: readonly Action[]): void {
    if (!this.#closed && actions.length > 0) this.#parts.perform(actions);
  }
}

/** A worker's heartbeats and their answers rely on no record. Neither does the timer of the next one. */
function isSignOfLife(action: Action): boolean {
  if (action.type === 'set-timer') return action.timer.type === 'work';
  return action.type === 'send' && (action.message.type === 'heartbeat' || action.message.type === 'heartbeat-ack');
}
