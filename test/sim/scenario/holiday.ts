import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { Random } from '../random.ts';
import type { World } from '../world.ts';
import type { People } from './people.ts';

/** Everything that ended before is too old by every clock, since clocks differ by a minute or two. */
const lengthMs = defaultTiming.endedTaskRetentionMs + 3_600_000;
const returnsMs = [0, 30_000] as const;
const restartMs = 5_000;
/** By then every peer has pruned, and peers that were off for longer know about it. */
const settledMs = 60_000;
const crashShare = 0.5;

/**
 * A month in which nobody is there. It passes on every wall clock, but takes no virtual time, since all PCs sleep or
 * are off. Afterwards ended tasks are pruned, and one peer crashes while doing so. Peers that were off for longer come
 * back with their old knowledge, and people submit some of the old keys again.
 */
export class Holiday {
  readonly #world: World;
  readonly #random: Random;
  readonly #people: People;

  constructor(world: World, random: Random, people: People) {
    this.#world = world;
    this.#random = random;
    this.#people = people;
  }

  /** `absent` are the peers that come back only now. */
  pass(absent: readonly string[]): void {
    const present = this.#world.names.filter((name) => this.#world.isUp(name));
    this.#world.leap(lengthMs);
    if (this.#random.chance(crashShare)) this.#crash(this.#random.pick(present));
    for (const name of absent)
      this.#world.queue.after(this.#random.between(...returnsMs), () => this.#world.start(name));
    this.#world.runFor(settledMs);
    this.#people.askAgain();
    this.#world.runFor(defaultTiming.submitTimeoutMs);
  }

  #crash(name: string): void {
    this.#world.doom(name, this.#random.next());
    this.#world.queue.after(restartMs, () => {
      this.#world.spare(name);
      if (!this.#world.isUp(name)) this.#world.start(name);
    });
  }
}
