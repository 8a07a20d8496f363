import type { Observer } from '../../observers/observation.ts';
import type { Random } from '../../random.ts';
import type { World } from '../../world.ts';

/** Each interruption begins in the first range and lasts for the second, as shares of a day. */
type Span = readonly [begin: readonly [number, number], length: readonly [number, number]];

const dayAway: Span = [
  [0.05, 0.25],
  [0.25, 0.45],
];
const night: Span = [
  [0.6, 0.8],
  [0.1, 0.2],
];
const anyTime: Span = [
  [0, 0.7],
  [0.01, 0.25],
];
const journey = [0.01, 0.1] as const;

/** What happens to the PCs of a person who takes the laptop to work. Every PC reaches the forge whenever it is awake. */
export class CommuterDays {
  readonly #world: World;
  readonly #random: Random;
  readonly #observer: Observer;
  readonly #atHome: readonly string[];
  readonly #dayMs: number;
  #cuts = 0;
  /** A meeting may overlap with a journey. */
  #reasonsToSleep = 0;

  constructor(world: World, random: Random, observer: Observer, atHome: readonly string[], dayMs: number) {
    this.#world = world;
    this.#random = random;
    this.#observer = observer;
    this.#atHome = atHome;
    this.#dayMs = dayMs;
  }

  /** Schedules the day that begins now. Everything is over by its end. */
  beginDay(): void {
    this.#sometimes(0.85, dayAway, () => this.#leaveHome());
    this.#sometimes(0.5, anyTime, () => this.#closeLid());
    this.#sometimes(0.6, night, () => this.#switchOff('desktop'));
    this.#sometimes(0.3, anyTime, () => this.#pause(this.#random.pick(['laptop', ...this.#atHome])));
  }

  /** `begin` returns the function that ends the interruption. */
  #sometimes(share: number, [beginRange, lengthRange]: Span, begin: () => () => void): void {
    if (this.#random.chance(share)) this.#after(beginRange, () => this.#after(lengthRange, begin()));
  }

  #after([low, high]: readonly [number, number], action: () => void): void {
    this.#world.queue.after(this.#random.between(low, high) * this.#dayMs, action);
  }

  #leaveHome(): () => void {
    this.#travel();
    this.#cuts += 1;
    const id = this.#cuts;
    const cut = this.#world.cut(['laptop'], this.#atHome);
    this.#observer.see({
      at: this.#world.nowMs,
      type: 'cut',
      id,
      kind: 'cut',
      peers: ['laptop'],
      others: this.#atHome,
    });
    return () => {
      this.#travel();
      this.#world.heal(cut);
      this.#observer.see({ at: this.#world.nowMs, type: 'healed', id });
    };
  }

  /** With an open lid, the laptop only changes to another network. */
  #travel(): void {
    if (this.#random.chance(0.6)) this.#after(journey, this.#closeLid());
  }

  #closeLid(): () => void {
    this.#reasonsToSleep += 1;
    if (this.#reasonsToSleep === 1) this.#world.sleep('laptop');
    return () => {
      this.#reasonsToSleep -= 1;
      if (this.#reasonsToSleep === 0) this.#world.wake('laptop');
    };
  }

  #switchOff(name: string): () => void {
    this.#world.leave(name);
    return () => {
      if (this.#world.isUp(name)) this.#world.kill(name);
      this.#world.start(name);
    };
  }

  #pause(name: string): () => void {
    this.#world.command(name, { type: 'pause' });
    return () => void this.#world.command(name, { type: 'resume' });
  }
}
