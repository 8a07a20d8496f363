import { setTimeout as delay } from 'node:timers/promises';
import type { Observer } from '../../../test/sim/observers/observation.ts';
import type { Random } from '../../../test/sim/random.ts';
import type { Profile } from '../../../test/sim/result.ts';
import type { Fleet, LivePeer } from './fleet.ts';

/** The pause between two faults, and roughly how long each fault lasts. */
const calmMs: Readonly<Record<Profile, number>> = {
  calm: Number.POSITIVE_INFINITY,
  distant: Number.POSITIVE_INFINITY,
  members: Number.POSITIVE_INFINITY,
  commuter: Number.POSITIVE_INFINITY,
  nights: Number.POSITIVE_INFINITY,
  vendor: Number.POSITIVE_INFINITY,
  rough: 8_000,
  hostile: 3_000,
  rechecks: 3_000,
};
/** The share of faults that stop a peer. The others split the mesh in two. */
const stops = 0.5;
/** The share of peers on the far side of a cut. */
const farShare = 0.3;

/** Causes faults for real peers in one process: stops and restarts them, and splits the mesh in two. */
export class LiveFaults {
  readonly #fleet: Fleet;
  readonly #random: Random;
  readonly #observer: Observer;
  readonly #nowMs: () => number;
  #cuts = 0;

  constructor(fleet: Fleet, random: Random, observer: Observer, nowMs: () => number) {
    this.#fleet = fleet;
    this.#random = random;
    this.#observer = observer;
    this.#nowMs = nowMs;
  }

  /** One fault after another. When it resolves, all peers are up again and the mesh is whole. */
  async run(profile: Profile, forMs: number): Promise<void> {
    const pauseMs = calmMs[profile];
    const endMs = this.#nowMs() + forMs;
    while (this.#nowMs() + pauseMs * 2 < endMs) {
      await delay(pauseMs);
      const lastingMs = pauseMs * this.#random.between(0.5, 1.5);
      if (this.#random.chance(stops)) await this.#stop(lastingMs);
      else await this.#cut(lastingMs);
    }
  }

  async start(peer: LivePeer): Promise<void> {
    await this.#fleet.startPeer(peer);
    this.#observer.see({ at: this.#nowMs(), peer: peer.name, type: 'peer', change: 'started', leases: 0 });
  }

  async #stop(forMs: number): Promise<void> {
    const { name } = this.#random.pick(this.#fleet.up());
    const peer = this.#fleet.at(name);
    await this.#fleet.stopPeer(peer);
    this.#observer.see({ at: this.#nowMs(), peer: name, type: 'peer', change: 'left', leases: 0 });
    await delay(forMs);
    await this.start(peer);
  }

  async #cut(forMs: number): Promise<void> {
    const far = this.#fleet.peers.filter(() => this.#random.chance(farShare));
    const near = this.#fleet.peers.filter((peer) => !far.includes(peer));
    if (far.length === 0 || near.length === 0) return;
    this.#cuts += 1;
    const [id, peers, others] = [this.#cuts, far.map(({ name }) => name), near.map(({ name }) => name)];
    this.#observer.see({ at: this.#nowMs(), type: 'cut', id, kind: 'cut', peers, others });
    this.#fleet.cables.cut(far.map(({ identity }) => identity.peer));
    await delay(forMs);
    this.#fleet.cables.heal();
    this.#observer.see({ at: this.#nowMs(), type: 'healed', id });
  }
}
