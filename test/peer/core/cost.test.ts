import { expect, it } from 'vitest';
import { readyToPush } from '../../sim/pc/script.ts';
import { World } from '../../sim/world.ts';
import { five, submitted, untilPhase } from './support.ts';

/**
 * What people's PCs pay, counted in virtual time among five connected peers. If a change needs more than the limit here,
 * find out whether somebody needs it: `docs/internals/decisions.md` says where it goes.
 */
interface Cost {
  /** What leaves one peer for another in the same moment shares a frame. */
  readonly frames: number;
  readonly messages: number;
  readonly bytes: number;
  /** Batches that a peer must write before it goes on: each is one fsync. */
  readonly writes: number;
  /** Each wakes a peer, which costs about as much as a message. */
  readonly timers: number;
}

class Meter {
  readonly world: World;
  readonly #writes = new Set<string>();
  #timers = 0;

  constructor(workMs: number | null) {
    this.world = new World(five, {
      agent: () => (workMs === null ? [] : [[workMs, readyToPush]]),
      traffic: true,
      onEffect: (peer, effect) => {
        if (effect.type === 'persist' && !effect.lazy) this.#writes.add(`${peer} ${this.world.nowMs}`);
        if (effect.type === 'set-timer') this.#timers += 1;
      },
    });
    // The next adverts come in 14 s.
    this.world.runFor(61_000);
  }

  costOf(action: () => void): Cost {
    const before = this.#read();
    action();
    const after = this.#read();
    return {
      frames: after.frames - before.frames,
      messages: after.messages - before.messages,
      bytes: after.bytes - before.bytes,
      writes: after.writes - before.writes,
      timers: after.timers - before.timers,
    };
  }

  #read(): Cost {
    const sent = this.world.sent.filter(({ from, to }) => from !== to);
    const frames = new Set(sent.map(({ at, from, to }) => `${at} ${from} ${to}`)).size;
    return { frames, ...this.world.traffic.total(), writes: this.#writes.size, timers: this.#timers };
  }
}

function expectAtMost(cost: Cost, limits: Cost): void {
  const over = (Object.keys(limits) as (keyof Cost)[]).filter((what) => cost[what] > limits[what]);
  expect(over, JSON.stringify(cost)).toEqual([]);
}

it('a task that needs no work costs no more than before', () => {
  const meter = new Meter(0);
  const { world } = meter;
  const cost = meter.costOf(() => {
    untilPhase(world, submitted(world, world.submit('alpha')), 'done');
    world.runFor(5_000);
  });
  expectAtMost(cost, { frames: 54, messages: 71, bytes: 20_800, writes: 25, timers: 27 });
});

it('ten seconds of work cost no more than before, and no peer writes to its disk', () => {
  const meter = new Meter(null);
  const { world } = meter;
  submitted(world, world.submit('alpha'));
  world.runFor(2_000);
  const cost = meter.costOf(() => world.runFor(10_000));
  expectAtMost(cost, { frames: 60, messages: 60, bytes: 10_300, writes: 0, timers: 42 });
});

it('a minute without work costs no more than before', () => {
  const meter = new Meter(null);
  const cost = meter.costOf(() => meter.world.runFor(60_000));
  expectAtMost(cost, { frames: 25, messages: 30, bytes: 6_400, writes: 0, timers: 90 });
});
