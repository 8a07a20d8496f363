// @module-tag slow
// @module-tag ci

import { expect, it } from 'vitest';
import type { Effect } from '../../src/peer/core/step/io.ts';
import { MemberRateLimiter } from '../../src/peer/rate-limiter.ts';
import { encodeGossip, encodeMessage } from '../../src/protocol/codec.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';
import { readyToPush } from './pc/script.ts';
import { peerIdOf, World } from './world.ts';

/** With 50 PCs and 100 tasks, the result is the same, but it takes a minute. */
const [pcs, tasks] = [12, 40];

/** What the peers of a healthy mesh use of each other's allowances. */
class Books {
  readonly #books = new Map<string, MemberRateLimiter>();
  readonly #sizes = new WeakMap<object, number>();
  readonly #names: readonly string[];
  world: World | null = null;
  /** Members that ever had to give way to others. */
  readonly greedy = new Set<string>();

  constructor(names: readonly string[]) {
    this.#names = names;
    for (const name of names)
      this.#books.set(peerIdOf(name), new MemberRateLimiter(undefined, () => this.world?.nowMs ?? 0));
  }

  note(name: string, effect: Effect): void {
    const from = peerIdOf(name);
    if (effect.type === 'send') {
      const book = this.#books.get(effect.to);
      book?.onFrame(
        from,
        1,
        this.#sizeOf(effect.message, () => encodeMessage(effect.message)),
      );
      this.#check(book, from);
    } else if (effect.type === 'broadcast') {
      for (const other of this.#names) {
        const book = this.#books.get(peerIdOf(other));
        book?.onGossip(
          from,
          this.#sizeOf(effect.gossip, () => encodeGossip(effect.gossip)),
        );
        this.#check(book, from);
      }
    }
  }

  #check(book: MemberRateLimiter | undefined, from: PeerId): void {
    if (book?.isLowPriority(from)) this.greedy.add(from);
  }

  #sizeOf(value: object, encode: () => Uint8Array): number {
    const size = this.#sizes.get(value) ?? encode().length;
    this.#sizes.set(value, size);
    return size;
  }
}

it('nobody has to give way in a healthy mesh that gets many tasks at once', () => {
  const names = Array.from({ length: pcs }, (_, index) => `pc${index}`);
  const books = new Books(names);
  const world = new World(
    names.map((name) => ({ name })),
    {
      agent: () => [[1_000, readyToPush]],
      onEffect: (peer, effect) => books.note(peer, effect),
      recording: false,
    },
  );
  books.world = world;
  world.runFor(1_000);
  for (let task = 0; task < tasks; task += 1) world.submit('pc0');
  const ended = (): number => world.tasks('pc1').filter(({ state }) => state.phase.name === 'done').length;
  world.until(
    () => `${ended()} of ${tasks} tasks are done`,
    () => ended() === tasks,
  );
  expect([...books.greedy]).toEqual([]);
});
