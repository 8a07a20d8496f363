import { rankByHash } from '../../../election/electorate.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import { pollIdOf, type WatchKey } from '../../../protocol/watch.ts';
import type { Membership } from '../mesh/membership.ts';
import type { PollerCandidate } from '../mesh/roster.ts';
import type { CoreConfig, WatchView } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { WatchEntries } from './entries.ts';
import type { IncompatiblePeers } from './incompatible-peers.ts';
import type { Watches } from './watches.ts';

/** The inputs that determine which peer polls. They are compared by identity to detect changes. */
interface PollerInputs {
  readonly entries: WatchEntries;
  readonly readable: ReadonlySet<WatchKey>;
  readonly readers: readonly PollerCandidate[];
  readonly isLeaving: boolean;
  /** The incompatible peer that polls each repository, joined into one string for comparison. */
  readonly left: string;
}

const noReaders: readonly PollerCandidate[] = [];
const noKeys: ReadonlySet<WatchKey> = new Set();

/**
 * Chooses the poller of each watched repository by rendezvous hashing among the live peers that advertise read access.
 * Peers with the same adverts choose the same poller. Briefly there may be two pollers or none. That is harmless,
 * because submitting a known key returns the existing task. `IncompatiblePeers` take precedence over all other peers.
 */
export class Pollers {
  readonly #config: CoreConfig;
  readonly #membership: Membership;
  readonly #watches: Watches;
  readonly #incompatible: IncompatiblePeers;
  #readable = noKeys;
  /**
   * When this peer last started or woke up. It may have missed tasks before then, so it waits `pollAfterMs` before it
   * polls.
   */
  #resumedAt: MonoMs | null = null;
  #inputs: PollerInputs;
  /** Poll ids for this peer's advert: the watched repositories that it can read and that no incompatible peer polls. */
  #polls: readonly string[] = [];
  #pollers: ReadonlyMap<WatchKey, PeerId> = new Map();

  constructor(
    config: CoreConfig,
    membership: Membership,
    watches: Watches,
    incompatible: IncompatiblePeers,
    now: MonoMs,
  ) {
    this.#config = config;
    this.#membership = membership;
    this.#watches = watches;
    this.#incompatible = incompatible;
    this.onWake(now);
    this.#inputs = this.#currentInputs(now);
  }

  get polls(): readonly string[] {
    return this.#polls;
  }

  /** Replaces the set of watched repositories that this PC can read. */
  setReadable(keys: readonly WatchKey[]): void {
    this.#readable = new Set(keys);
  }

  /**
   * Delays polling after a wake-up or a start. A peer that has never met another peer has missed nothing and need not
   * wait.
   */
  onWake(now: MonoMs): void {
    if (this.#membership.knownPeers.size > 0) this.#resumedAt = now;
  }

  /** Recomputes the pollers if their inputs changed. Called after every step. */
  update(step: Step): void {
    const previous = this.#inputs;
    const inputs = this.#currentInputs(step.monoMs);
    const isSame = (Object.keys(inputs) as (keyof PollerInputs)[]).every((field) => inputs[field] === previous[field]);
    if (isSame) return;
    this.#inputs = inputs;
    const pollers = this.#choosePollers(inputs, step.monoMs);
    const isChanged =
      inputs.entries !== previous.entries ||
      pollers.size !== this.#pollers.size ||
      [...pollers].some(([key, peer]) => this.#pollers.get(key) !== peer);
    this.#pollers = pollers;
    this.#polls = [...inputs.readable]
      .filter((key) => this.#watches.get(key) !== null)
      .map(pollIdOf)
      .filter((id) => this.#incompatible.readerOf(id, step.monoMs) === null)
      .sort();
    if (isChanged) step.emit({ type: 'watches' });
  }

  /** Returns each watch with its poller, sorted by key. */
  views(): readonly WatchView[] {
    return this.#watches.all().map(({ key, watch }) => {
      const peer = this.#pollers.get(key);
      if (peer === undefined) return { key, watch, poller: null, isOurs: false };
      const poller = { peer, name: this.#incompatible.nameOf(peer) ?? this.#membership.nameOf(peer) };
      const isOurs = peer === this.#config.self;
      return { key, watch, poller, isOurs, ...(this.#incompatible.has(peer) && { isLeft: true }) };
    });
  }

  #choosePollers({ readable, readers, isLeaving }: PollerInputs, now: MonoMs): ReadonlyMap<WatchKey, PeerId> {
    const { self } = this.#config;
    return new Map(
      this.#watches.all().flatMap(({ key }) => {
        const id = pollIdOf(key);
        const incompatiblePoller = this.#incompatible.readerOf(id, now);
        if (incompatiblePoller !== null) return [[key, incompatiblePoller] as const];
        const remoteReaders = readers.flatMap(({ peer, polls }) => (polls.has(id) ? [peer] : []));
        const [poller] = rankByHash(readable.has(key) && !isLeaving ? [self, ...remoteReaders] : remoteReaders, key);
        return poller === undefined ? [] : [[key, poller] as const];
      }),
    );
  }

  #currentInputs(now: MonoMs): PollerInputs {
    const joinIncompatiblePollers = (): string =>
      this.#watches
        .all()
        .map(({ key }) => this.#incompatible.readerOf(pollIdOf(key), now))
        .join();
    return {
      entries: this.#watches.entries,
      readable: this.#isUpToDate(now) ? this.#readable : noKeys,
      readers: this.#watches.entries.size === 0 ? noReaders : this.#membership.pollerCandidates(),
      isLeaving: this.#membership.isLeaving(this.#config.self),
      left: this.#incompatible.size === 0 ? '' : joinIncompatiblePollers(),
    };
  }

  #isUpToDate(now: MonoMs): boolean {
    return this.#resumedAt === null || now - this.#resumedAt >= this.#config.timing.pollAfterMs;
  }
}
