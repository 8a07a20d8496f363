import type { PeerId } from '../../../src/protocol/values/ids.ts';
import type { Observer } from '../observers/observation.ts';
import type { Survivors } from '../observers/survivors.ts';
import type { Random } from '../random.ts';
import { peerIdOf, type World } from '../world.ts';
import type { Faults } from './faults.ts';

/** How the key begins with which a virtual mesh starts. */
const firstKey = '00000000';
/** The share of such PCs that are stolen, and not broken. */
const stolenShare = 0.5;
const prowlEveryMs = 5_000;
/** After the faults, all members know of a removal within this time: sync tells those that were not told. */
const settleMs = 90_000;

/** Early enough that its data is still needed, late enough that it has some. */
const whenShare = [0.1, 0.7] as const;

/**
 * A PC loses its disk, and with it its identity and all its promises. It never comes back, and a new one joins in its
 * place. The PC is never one that the mesh cannot do without, such as the only one that stores a task.
 *
 * Some of these PCs are stolen. Then a person removes the PC from the mesh, and the thief tries to connect with all that is
 * on its disk.
 */
export class Replacement {
  readonly #world: World;
  readonly #random: Random;
  readonly #survivors: Survivors;
  readonly #newcomer: string;
  readonly #observer: Observer;
  /** The PC that has lost its disk, or null before that. */
  lost: string | null = null;
  #isStolen = false;

  constructor(world: World, random: Random, survivors: Survivors, newcomer: string, observer: Observer) {
    this.#world = world;
    this.#random = random;
    this.#survivors = survivors;
    this.#newcomer = newcomer;
    this.#observer = observer;
  }

  begin(durationMs: number, faults: Faults): void {
    this.#world.queue.after(durationMs * this.#random.between(...whenShare), () => this.#strike(faults));
  }

  /** The peers that may come back or join. */
  get present(): readonly string[] {
    const absent = this.lost ?? this.#newcomer;
    return this.#world.names.filter((name) => name !== absent);
  }

  #strike(faults: Faults): void {
    const others = (name: string): readonly string[] => this.present.filter((other) => other !== name);
    const dispensable = this.present.filter((name) => this.#survivors.suffice(others(name)));
    if (dispensable.length === 0) return;
    this.lost = this.#random.pick(dispensable);
    faults.abandon(this.lost);
    this.#isStolen = this.#random.chance(stolenShare) && this.#world.steal(this.lost);
    if (this.#isStolen) this.#prowl(this.lost);
    else if (this.#world.isUp(this.lost)) this.#world.kill(this.lost);
    this.#observer.see({ at: this.#world.nowMs, peer: this.lost, type: 'replaced', by: this.#newcomer });
    this.#world.start(this.#newcomer);
  }

  #prowl(name: string): void {
    this.#world.prowl(name);
    this.#look();
    this.#world.queue.after(prowlEveryMs, () => this.#prowl(name));
  }

  /** A person looks at the list of a PC, and invites the new one or removes the stolen one again if that got lost. */
  #look(): void {
    const on = this.present.find((one) => one !== this.#newcomer && this.#world.isRunning(one));
    if (on === undefined) return;
    const members = this.#world.members(on);
    if (!this.#isOut(on)) this.#remove(on);
    if (!members.includes(`+${this.#newcomer}`))
      this.#world.command(on, { type: 'admit', peer: peerIdOf(this.#newcomer), name: this.#newcomer });
  }

  /** A mesh with a new key keeps out whoever is not on its list. */
  #isOut(on: string): boolean {
    const members = this.#world.members(on);
    return members.includes(`-${this.lost}`) || (this.#lostAsKnownTo(on) === null && !members.startsWith(firstKey));
  }

  /** Null if this PC has never met the stolen one. */
  #lostAsKnownTo(on: string): PeerId | null {
    return this.lost !== null && this.#world.hasMet(on, this.lost) ? peerIdOf(this.lost) : null;
  }

  /** Whoever has never met the stolen PC cannot name it, and only changes the key. */
  #remove(on: string): void {
    const key = Uint8Array.from({ length: 32 }, () => this.#random.whole(0, 255));
    this.#world.command(on, { type: 'remove-member', peer: this.#lostAsKnownTo(on), key });
  }

  /** The faults are over. The PC on which somebody has removed the stolen one may not be there any more. */
  settle(living: readonly string[]): void {
    const [first] = living;
    if (!this.#isStolen || first === undefined) return;
    this.#remove(first);
    this.#world.runFor(settleMs);
    const members = Object.fromEntries(living.map((name) => [name, this.#world.members(name)]));
    this.#observer.see({ at: this.#world.nowMs, peer: this.lost ?? '', type: 'shut-out', members });
  }
}
