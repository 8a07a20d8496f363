import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { PeerId, TaskKey } from '../../../src/protocol/values/ids.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { type Watch, type WatchKey, watchKeyHashOf, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import type { ObservationOf, Observer } from '../observers/observation.ts';
import { draftOf } from '../pc/script.ts';
import type { Random } from '../random.ts';
import { peerIdOf, type World } from '../world.ts';
import type { FollowUps } from './follow-ups.ts';

/** Other tasks open pull requests in these repositories too. */
const repositories = ['shop', 'site'] as const;
/** The share of PCs that can read a repository. */
const readerShare = 0.7;
const otherRepositoryIds = [7, 8];
const edits = 8;
const removalShare = 0.3;
/** The numbers of the labelled issues. Nobody else submits these. */
const issues = [101, 102, 103] as const;
const pollEveryMs = 5_000;
/** The share of runs with a PC that has a newer program, and works on the labelled issues itself. */
const newerShare = 0.1;
/**
 * The share of these PCs that appear only after the faults. No peer reconnects then, so the others hear of such a PC
 * only if the peer that it greets relays the greeting.
 */
const lateShare = 0.5;
/** How long after the faults all peers have the same watches, and a person edits one of them again. */
const calmMs = 60_000;
/** By then the peers agree on another poller. */
const takeoverMs = defaultTiming.silenceTimeoutMs + 2 * pollEveryMs;

/**
 * Repositories whose issues start work. People watch them on any PC, and issues there get the label. The watcher of
 * each PC tells its peer what it can read. In the repositories that its peer polls, it submits the labelled issues and
 * looks after the mesh's pull requests.
 */
export class Watchers {
  readonly #world: World;
  readonly #random: Random;
  readonly #observer: Observer;
  readonly #followUps: FollowUps;
  /** By repository: the keys of the labelled issues. */
  readonly #labelled = new Map<WatchKey, TaskKey[]>();
  /** What each run of a peer was told last. */
  readonly #told = new Map<string, string>();
  readonly #newer: PeerId | null;
  #isNewerUp: boolean;
  #last: Watch | null = null;
  #edits = 0;
  #over = false;

  constructor(world: World, random: Random, observer: Observer, followUps: FollowUps) {
    this.#world = world;
    this.#random = random;
    this.#observer = observer;
    this.#followUps = followUps;
    this.#newer = random.fork('newer').chance(newerShare) ? peerIdOf('newer') : null;
    this.#isNewerUp = !random.fork('newer is late').chance(lateShare);
  }

  begin(durationMs: number): void {
    for (let edit = 0; edit < edits; edit += 1)
      this.#at(this.#random.between(0, durationMs), this.#world.names, (name) => this.#edit(name));
    for (const issue of issues) {
      const key = keyOf(this.#random.pick(repositories));
      this.#world.queue.after(this.#random.between(0, durationMs), () => {
        this.#labelled.set(key, [...(this.#labelled.get(key) ?? []), `github:${key}#${issue}` as TaskKey]);
      });
    }
    this.#poll();
  }

  /** The faults are over. A person edits a watch once more, which must win. */
  calmDown(living: readonly string[]): void {
    this.#at(calmMs, living, (name) => {
      this.#isNewerUp = true;
      this.#last = this.#watchOf(repositories[0]);
      this.#world.command(name, { type: 'watch', watch: this.#last });
    });
  }

  /** Shows the oracles what the living peers know, and whether each labelled issue has started work. */
  look(living: readonly string[]): void {
    const labelled = [...this.#labelled].flatMap(([watch, keys]) =>
      keys.map((key) => ({ watch, isKnown: living.every((name) => this.#world.rounds(name, key).length > 0), key })),
    );
    this.#show(living, labelled);
  }

  /** Suspends a poller, as Ctrl-Z does, and shows the oracles who polls without it, and after it has continued. */
  suspendPoller(living: readonly string[]): void {
    const poller = living.find((name) => this.#world.watches(name).some(({ isOurs }) => isOurs));
    if (poller === undefined) return;
    const others = living.filter((name) => name !== poller);
    this.#world.pause(poller);
    this.#world.runFor(takeoverMs);
    this.#show(others, []);
    this.#world.resume(poller);
    this.#world.runFor(takeoverMs);
    this.look(living);
  }

  /** Like `look`, for each pull request that needs something. Nobody polls after that. */
  lookAtPulls(living: readonly string[]): void {
    this.#over = true;
    this.#show(living, this.#followUps.events(living));
  }

  #show(living: readonly string[], labelled: ObservationOf<'watched'>['labelled']): void {
    const peers = living.map((peer) => ({
      peer,
      watches: this.#world.watches(peer),
      reads: repositories.map(keyOf).filter((key) => this.#canRead(peer, key)),
    }));
    this.#observer.see({
      at: this.#world.nowMs,
      type: 'watched',
      last: this.#last,
      newer: this.#newer,
      peers,
      labelled,
    });
  }

  #edit(name: string): void {
    const repository = this.#random.pick(repositories);
    if (this.#random.chance(removalShare)) this.#world.command(name, { type: 'unwatch', key: keyOf(repository) });
    else this.#world.command(name, { type: 'watch', watch: this.#watchOf(repository) });
  }

  #watchOf(name: string): Watch {
    this.#edits += 1;
    const watch = { owner: 'Acme', name, label: `peer-${this.#edits}`, since: wallMs(0), bots: [], budgetUsd: null };
    return name === repositories[0] ? { ...watch, with: otherRepositoryIds } : watch;
  }

  #at(afterMs: number, names: readonly string[], act: (name: string) => void): void {
    this.#world.queue.after(afterMs, () => {
      const running = names.filter((name) => this.#world.isRunning(name));
      if (running.length > 0) act(this.#random.pick(running));
    });
  }

  #poll(): void {
    if (this.#over) return;
    const running = this.#world.names.filter((name) => this.#world.isRunning(name));
    // It reaches only one of them.
    if (this.#newer !== null && this.#isNewerUp && running[0] !== undefined)
      this.#world.greet(running[0], this.#newer, repositories.map(keyOf).map(watchKeyHashOf));
    for (const name of running) this.#watcherOf(name);
    this.#world.queue.after(pollEveryMs, () => this.#poll());
  }

  #watcherOf(name: string): void {
    const watches = this.#world.watches(name);
    const keys = watches.map(({ key }) => key).filter((key) => this.#canRead(name, key));
    const run = `${name} ${this.#world.incarnation(name)}`;
    if (this.#told.get(run) !== keys.join()) this.#world.command(name, { type: 'polls', keys });
    this.#told.set(run, keys.join());
    for (const { key: watch, isOurs } of watches) {
      if (!isOurs) continue;
      for (const key of this.#labelled.get(watch) ?? [])
        if (this.#world.rounds(name, key).length === 0) this.#world.submit(name, draftOf({ key }));
      this.#followUps.poll(name, watch);
    }
  }

  #canRead(name: string, key: WatchKey): boolean {
    return this.#random.fork(`${name} reads ${key}`).chance(readerShare);
  }
}

const keyOf = (name: string): WatchKey => watchKeyOf({ owner: 'Acme', name });
