import { describe, expect, it } from 'vitest';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { Limits, maxAcceptedNumber } from '../../../../src/protocol/values/limits.ts';
import { type Watch, type WatchEntry, watchKeyHashOf, watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import { goodConditions } from '../../../sim/network/network.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { five, names, others } from '../support.ts';

const watchOf = (name: string, label = 'peer'): Watch => ({
  owner: 'Acme',
  name,
  label,
  since: wallMs(1_000),
  bots: [{ login: 'triage[bot]', id: 7 }],
  budgetUsd: 2.5,
});
const key = watchKeyOf(watchOf('Tools'));

/** The labels of the watches that the peer knows, by name. */
const labels = (world: World, name: string): Readonly<Record<string, string>> =>
  Object.fromEntries(world.watches(name).map(({ watch }) => [watch.name, watch.label]));

const watch = (world: World, name: string, watched: Watch): string =>
  world.reply(world.command(name, { type: 'watch', watch: watched })).type;
const unwatch = (world: World, name: string): string => world.reply(world.command(name, { type: 'unwatch', key })).type;

function running(): World {
  const world = new World(five);
  world.runFor(100);
  return world;
}

describe('a watched repository', () => {
  it('is attributed to the PC that added it, so that `peer remove` can name it', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    watch(world, 'beta', watchOf('Widgets'));
    world.runFor(200);
    expect(world.watchesBy('gamma', 'alpha')).toEqual([key]);
  });

  it('is known to every peer at once, and so is its removal', () => {
    const world = running();
    expect(watch(world, 'alpha', watchOf('Tools'))).toBe('watched');
    world.runFor(200);
    for (const name of names)
      expect(world.watches(name)).toMatchObject([{ key: 'acme/tools', watch: watchOf('Tools') }]);
    expect(unwatch(world, 'beta')).toBe('unwatched');
    world.runFor(200);
    for (const name of names) expect(world.watches(name)).toEqual([]);
    expect(unwatch(world, 'gamma')).toBe('not-watched');
  });

  it('has one entry, whether its name is in capitals or not', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    watch(world, 'alpha', watchOf('tools', 'agent'));
    expect(labels(world, 'alpha')).toEqual({ tools: 'agent' });
  });

  it('survives a restart of the whole mesh', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    for (const name of names) world.kill(name);
    world.start('alpha');
    world.start('beta');
    world.runFor(1_000);
    expect(labels(world, 'beta')).toEqual({ Tools: 'peer' });
  });

  it('is sent to a peer that was off, which does not bring back a removed one', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(1_000);
    world.exit('epsilon');
    unwatch(world, 'beta');
    watch(world, 'beta', watchOf('Docs'));
    world.start('epsilon');
    world.runFor(1_000);
    for (const name of names) expect(labels(world, name)).toEqual({ Docs: 'peer' });
  });

  it('is known to a client that has just joined, which can remove it', () => {
    const conditions = { ...goodConditions, gossipLoss: 1 };
    const world = new World([...five, { name: 'client', role: 'client', later: true }], { conditions });
    world.runFor(100);
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(1_000);
    world.start('client');
    world.runFor(200);
    expect(labels(world, 'client')).toEqual({ Tools: 'peer' });
    expect(unwatch(world, 'client')).toBe('unwatched');
    world.exit('client');
    world.runFor(1_000);
    for (const name of names) expect(labels(world, name)).toEqual({});
  });

  it('is the same on all peers after a cut, with the edits of both sides', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    const cut = world.cut(['alpha', 'beta'], ['gamma', 'delta', 'epsilon']);
    watch(world, 'alpha', watchOf('Tools', 'left'));
    watch(world, 'gamma', watchOf('Tools', 'right'));
    watch(world, 'gamma', watchOf('Tools', 'later'));
    watch(world, 'beta', watchOf('Docs'));
    world.heal(cut);
    world.runFor(60_000);
    for (const name of names) expect(labels(world, name)).toEqual({ Docs: 'peer', Tools: 'later' });
  });

  it('can still be edited after a hostile member has used the highest edit number', () => {
    const world = running();
    const count = maxAcceptedNumber(world.wallMs('alpha'));
    const entry: WatchEntry = { key, edit: { count, by: peerIdOf('zeta') }, watch: watchOf('Tools', 'hostile') };
    for (const name of names)
      world.input(name, { type: 'gossip', from: peerIdOf('zeta'), gossip: { type: 'watch', entry } });
    world.runFor(10);
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    for (const name of names) expect(labels(world, name)).toEqual({ Tools: 'peer' });
  });
});

describe('the list of watched repositories', () => {
  it('has a limit, to which removed ones do not count', () => {
    const world = new World([{ name: 'alpha' }]);
    for (let index = 0; index < Limits.watches; index += 1) watch(world, 'alpha', watchOf(`Repository-${index}`));
    expect(watch(world, 'alpha', watchOf('Tools'))).toBe('too-many-watches');
    expect(watch(world, 'alpha', watchOf('Repository-7', 'agent'))).toBe('watched');
    world.reply(world.command('alpha', { type: 'unwatch', key: watchKeyOf(watchOf('Repository-7')) }));
    expect(watch(world, 'alpha', watchOf('Tools'))).toBe('watched');
    expect(world.watches('alpha').length).toBe(Limits.watches);
  });

  it('includes a limited number of removed ones, the same on all peers', () => {
    const world = new World([{ name: 'alpha' }, { name: 'beta' }]);
    world.runFor(100);
    for (let index = 0; index < Limits.watches + 10; index += 1) {
      const one = watchOf(`Repository-${index}`);
      watch(world, 'alpha', one);
      world.reply(world.command('beta', { type: 'unwatch', key: watchKeyOf(one) }));
      world.runFor(10);
    }
    world.exit('alpha');
    world.exit('beta');
    const kept = world.stored('alpha').watches;
    expect(kept.length).toBe(Limits.watches);
    expect(world.stored('beta').watches).toEqual(kept);
  });
});

describe('the poller of a watched repository', () => {
  const pollers = (world: World): readonly (string | null)[] =>
    names.filter((name) => world.isUp(name)).map((name) => world.watches(name)[0]?.poller?.name ?? null);
  const polls = (world: World, ...readers: readonly string[]): void => {
    for (const name of readers)
      expect(world.reply(world.command(name, { type: 'polls', keys: [key] })).type).toBe('polls-noted');
    world.runFor(2_000);
  };

  it('is a peer that can read the repository, and all peers agree on it', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    expect(new Set(pollers(world))).toEqual(new Set([null]));
    polls(world, 'beta', 'delta');
    const [poller, ...rest] = new Set(pollers(world));
    expect(rest).toEqual([]);
    expect(['beta', 'delta']).toContain(poller);
    expect(names.filter((name) => world.watches(name)[0]?.isOurs)).toEqual([poller]);
  });

  it.each(['kill', 'leave'] as const)('is replaced by another peer (%s)', (end) => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    polls(world, ...names);
    const first = pollers(world)[0] ?? '';
    world[end](first);
    world.runFor(3_000);
    const [next, ...rest] = new Set(pollers(world));
    expect(rest).toEqual([]);
    expect(others(world, first)).toContain(next);
  });

  it('is replaced while it is suspended, and catches up before it polls again', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    polls(world, ...names);
    const first = pollers(world)[0] ?? '';
    const polling = () => names.filter((name) => world.isRunning(name) && world.watches(name)[0]?.isOurs);
    world.pause(first);
    world.runFor(21_000);
    expect(polling()).toHaveLength(1);
    world.resume(first);
    expect(polling()).not.toContain(first);
    world.runFor(15_000);
    expect(polling()).toEqual([first]);
  });

  it.each(['restarted', 'woken'] as const)('is no %s peer that may not know yet what the others have done', (how) => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    if (how === 'restarted') {
      world.kill('alpha');
      world.start('alpha');
    } else {
      world.input('alpha', { type: 'woke', lostMs: 60_000 });
    }
    polls(world, 'alpha');
    expect(pollers(world)).toEqual(names.map(() => null));
    world.runFor(10_000);
    expect(pollers(world)).toEqual(names.map(() => 'alpha'));
  });

  it('stays a peer whose clock is only stepped', () => {
    const world = running();
    watch(world, 'alpha', watchOf('Tools'));
    world.runFor(200);
    world.input('alpha', { type: 'woke', lostMs: 4_000 });
    polls(world, 'alpha');
    expect(pollers(world)).toEqual(names.map(() => 'alpha'));
  });

  it('is at once the only peer that there has ever been', () => {
    const world = new World([{ name: 'alpha' }]);
    watch(world, 'alpha', watchOf('Tools'));
    world.kill('alpha');
    world.start('alpha');
    world.reply(world.command('alpha', { type: 'polls', keys: [key] }));
    expect(world.watches('alpha')[0]?.poller?.name).toBe('alpha');
  });

  it('is announced by an event only when it changes', () => {
    const world = running();
    const told = (): number =>
      world.events.filter(({ peer, event }) => peer === 'alpha' && event.type === 'watches').length;
    watch(world, 'alpha', watchOf('Tools'));
    expect(told()).toBe(1);
    polls(world, 'beta');
    expect(told()).toBe(2);
    world.kill('gamma');
    world.runFor(60_000);
    expect(told()).toBe(2);
    world.kill('beta');
    world.runFor(3_000);
    expect(told()).toBe(3);
  });

  describe('that a newer program, to which this mesh cannot talk, can read', () => {
    const newer = peerIdOf('newer');
    const minuteMs = 60_000;
    const greet = (world: World, polls: readonly string[]): void => {
      world.greet('alpha', newer, polls);
      world.runFor(2_000);
    };

    /** All can read the repository, and one of them polls it. */
    function polled(): World {
      const world = running();
      watch(world, 'alpha', watchOf('Tools'));
      world.runFor(200);
      polls(world, ...names);
      expect(names).toContain(pollers(world)[0]);
      return world;
    }

    it('is that program, for all peers, even if it has greeted only one of them', () => {
      const world = polled();
      greet(world, [watchKeyHashOf(key)]);
      expect(new Set(pollers(world))).toEqual(new Set(['newer']));
      expect(world.watches('beta')).toMatchObject([{ isOurs: false, isLeft: true }]);
    });

    it('is that program for a restarted peer too, although it greets only another one', () => {
      const world = polled();
      greet(world, [watchKeyHashOf(key)]);
      world.kill('beta');
      world.runFor(2_000);
      world.start('beta');
      world.runFor(2_000);
      expect(new Set(pollers(world))).toEqual(new Set(['newer']));
    });

    it('is a peer of this mesh again once the newer one is gone for long', () => {
      const world = polled();
      greet(world, [watchKeyHashOf(key)]);
      world.runFor(75 * minuteMs);
      greet(world, [watchKeyHashOf(key)]);
      world.runFor(75 * minuteMs);
      expect(new Set(pollers(world))).toEqual(new Set(['newer']));
      world.runFor(16 * minuteMs);
      expect(names).toContain(pollers(world)[0]);
      expect(new Set(pollers(world)).size).toBe(1);
    });

    it('is a peer of this mesh if the newer one still cannot read the repository two minutes after it came', () => {
      const world = polled();
      greet(world, []);
      expect(new Set(pollers(world))).toEqual(new Set(['newer']));
      world.runFor(2.5 * minuteMs);
      expect(names).toContain(pollers(world)[0]);
    });
  });
});
