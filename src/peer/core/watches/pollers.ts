import { rankByHash } from '../../../election/electorate.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import { type WatchKey, watchKeyHashOf } from '../../../protocol/watching/watch.ts';
import type { Membership } from '../mesh/membership.ts';
import type { PollerCandidate } from '../mesh/roster.ts';
import type { CoreConfig, WatchView } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { WatchEntries } from './entries.ts';
import type { IncompatiblePeers } from './incompatible-peers.ts';
import type { Watches } from './watches.ts';

/** The inputs that determine which peer polls each repository. Each field is compared by identity to detect changes. */
interface PollerInputs {
  readonly entries: WatchEntries;
  readonly readableKeys: ReadonlySet<WatchKey>;
  readonly candidates: readonly PollerCandidate[];
  readonly isLeaving: boolean;
  /** The ids of the incompatible peers that poll each repository, joined into one string for comparison. */
  readonly incompatiblePollerIds: string;
}

const noCandidates: readonly PollerCandidate[] = [];
const noKeys: ReadonlySet<WatchKey> = new Set();

/**
 * Chooses the poller of each watched repository by rendezvous hashing among the live peers that advertise read access.
 * Peers with the same information choose the same poller. A peer with an incompatible protocol version takes precedence
 * over all other peers.
 *
 * PCs that reach each other may briefly have two pollers or none, and submitting an issue twice returns the existing
 * task. PCs that cannot reach each other have one poller on each side, and only claims keep those from doubling the work.
 */
export class Pollers {
  readonly #config: CoreConfig;
  readonly #membership: Membership;
  readonly #watches: Watches;
  readonly #incompatiblePeers: IncompatiblePeers;
  #readableKeys = noKeys;
  /**
   * When this peer last started or woke up. The peer may have missed tasks while it was down, so it waits
   * `initialPollDelayMs` before it polls. Null if this peer knew no other peers at that time.
   */
  #resumedAt: MonoMs | null = null;
  #updatedAt: MonoMs;
  #inputs: PollerInputs;
  /** Short hashes of the watched repositories that this peer can read and that no incompatible peer polls. */
  #advertisedPollIds: readonly string[] = [];
  #pollers: ReadonlyMap<WatchKey, PeerId> = new Map();

  constructor(
    config: CoreConfig,
    membership: Membership,
    watches: Watches,
    incompatiblePeers: IncompatiblePeers,
    now: MonoMs,
  ) {
    this.#config = config;
    this.#membership = membership;
    this.#watches = watches;
    this.#incompatiblePeers = incompatiblePeers;
    this.#updatedAt = now;
    this.onWake(now);
    this.#inputs = this.#currentInputs(now);
  }

  get advertisedPollIds(): readonly string[] {
    return this.#advertisedPollIds;
  }

  pollerOf(key: WatchKey): PeerId | undefined {
    return this.#pollers.get(key);
  }

  /** Replaces the set of watched repositories that this PC can read. */
  setReadable(keys: readonly WatchKey[]): void {
    this.#readableKeys = new Set(keys);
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
    // A running peer takes a step every 5 s. After a long gap it was suspended, and another peer has polled in its place.
    if (step.monoMs - this.#updatedAt >= this.#config.timing.silenceTimeoutMs) this.onWake(step.monoMs);
    this.#updatedAt = step.monoMs;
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
    this.#advertisedPollIds = [...inputs.readableKeys]
      .filter((key) => this.#watches.get(key) !== null)
      .map(watchKeyHashOf)
      .filter((id) => this.#incompatiblePeers.pollerOf(id, step.monoMs) === null)
      .sort();
    if (isChanged) step.emit({ type: 'watches' });
  }

  /**
   * Returns each watch with its poller, sorted by key. `isLeft` marks a repository whose polling is left to an
   * incompatible peer.
   */
  views(): readonly WatchView[] {
    return this.#watches.all().map(({ key, watch }) => {
      const peer = this.#pollers.get(key);
      if (peer === undefined) return { key, watch, poller: null, isOurs: false };
      const poller = { peer, name: this.#incompatiblePeers.nameOf(peer) ?? this.#membership.nameOf(peer) };
      const isOurs = peer === this.#config.self;
      return { key, watch, poller, isOurs, ...(this.#incompatiblePeers.has(peer) && { isLeft: true }) };
    });
  }

  #choosePollers({ readableKeys, candidates, isLeaving }: PollerInputs, now: MonoMs): ReadonlyMap<WatchKey, PeerId> {
    const { self } = this.#config;
    return new Map(
      this.#watches.all().flatMap(({ key }) => {
        const pollId = watchKeyHashOf(key);
        const incompatiblePoller = this.#incompatiblePeers.pollerOf(pollId, now);
        if (incompatiblePoller !== null) return [[key, incompatiblePoller] as const];
        const remoteCandidates = candidates.flatMap(({ peer, polls }) => (polls.has(pollId) ? [peer] : []));
        const [poller] = rankByHash(
          readableKeys.has(key) && !isLeaving ? [self, ...remoteCandidates] : remoteCandidates,
          key,
        );
        return poller === undefined ? [] : [[key, poller] as const];
      }),
    );
  }

  #currentInputs(now: MonoMs): PollerInputs {
    const joinIncompatiblePollers = (): string =>
      this.#watches
        .all()
        .map(({ key }) => this.#incompatiblePeers.pollerOf(watchKeyHashOf(key), now))
        .join();
    return {
      entries: this.#watches.entries,
      readableKeys: this.#isInitialDelayOver(now) ? this.#readableKeys : noKeys,
      candidates: this.#watches.entries.size === 0 ? noCandidates : this.#membership.pollerCandidates(),
      isLeaving: this.#membership.isLeaving(this.#config.self),
      incompatiblePollerIds: this.#incompatiblePeers.size === 0 ? '' : joinIncompatiblePollers(),
    };
  }

  #isInitialDelayOver(now: MonoMs): boolean {
    return this.#resumedAt === null || now - this.#resumedAt >= this.#config.timing.initialPollDelayMs;
  }
}
