import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import type { Observer } from '../observers/observation.ts';
import type { Random } from '../random.ts';
import type { World } from '../world.ts';
import type { People } from './people.ts';

/** Everything that ended before is too old by every clock, since clocks differ by a minute or two. */
const lengthMs = defaultTiming.endedTaskRetentionMs + 3_600_000;
const returnsMs = [0, 30_000] as const;
const restartMs = 5_000;
/** By then every peer has pruned, and peers that were off for longer know about it. */
const settledMs = 60_000;
/** By then the news of a merge is on every disk. */
const flushedMs = 5_000;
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
  readonly #observer: Observer;

  constructor(world: World, random: Random, people: People, observer: Observer) {
    this.#world = world;
    this.#random = random;
    this.#people = people;
    this.#observer = observer;
  }

  /** `absent` are the peers that come back only now. */
  pass(absent: readonly string[]): void {
    const present = this.#world.names.filter((name) => this.#world.isUp(name));
    const merged = this.#mergeAll(present);
    this.#world.leap(lengthMs);
    if (this.#random.chance(crashShare)) this.#crash(this.#random.pick(present));
    for (const name of absent)
      this.#world.queue.after(this.#random.between(...returnsMs), () => this.#world.start(name));
    this.#world.runFor(settledMs);
    this.#show([...present, ...absent], merged);
    this.#people.askAgain();
    this.#world.runFor(defaultTiming.submitTimeoutMs);
  }

  /** People merge the pull requests before they leave, and a poller tells the peers. Returns their tasks. */
  #mergeAll([poller = '']: readonly string[]): readonly TaskId[] {
    const merged = this.#world.tasks(poller).flatMap(({ task: { id, body }, state: { phase } }) => {
      const number = phase.name === 'done' ? phase.result.pullRequest?.number : undefined;
      if (number === undefined || body.repository.type !== 'github') return [];
      const status = { state: 'merged', checks: null, review: null, isStopped: false } as const;
      const pull = { ...status, repository: watchKeyOf(body.repository), number, at: this.#world.wallMs(poller) };
      this.#world.command(poller, { type: 'pulls', pulls: [pull] });
      return id;
    });
    this.#world.runFor(flushedMs);
    return merged;
  }

  #show(names: readonly string[], merged: readonly TaskId[]): void {
    for (const peer of names)
      for (const task of merged) {
        const resolution =
          this.#world.task(peer, task)?.resolution?.state ?? this.#world.tombstone(peer, task)?.resolution;
        this.#observer.see({
          at: this.#world.nowMs,
          peer,
          type: 'shows-merged-task',
          task,
          resolution: resolution ?? null,
        });
      }
  }

  #crash(name: string): void {
    this.#world.doom(name, this.#random.next());
    this.#world.queue.after(restartMs, () => {
      this.#world.spare(name);
      if (!this.#world.isUp(name)) this.#world.start(name);
    });
  }
}
