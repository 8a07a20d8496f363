import { describe, expect, it } from 'vitest';
import { Core } from '../../../../src/peer/core/core.ts';
import { Membership } from '../../../../src/peer/core/mesh/membership.ts';
import type { CoreConfig } from '../../../../src/peer/core/step/io.ts';
import { Step } from '../../../../src/peer/core/step/step.ts';
import { emptyStoredState } from '../../../../src/peer/core/step/stored.ts';
import type { Cause } from '../../../../src/protocol/causes.ts';
import { type Hello, helloSchema, supportedProtocols } from '../../../../src/protocol/mesh/hello.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type HostId, monoMs, type PeerId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { goodConditions } from '../../../sim/network/network.ts';
import { World } from '../../../sim/world.ts';

const [alpha, visitor] = ['12D3KooWaLpha', '12D3KooWvisitr'] as unknown as readonly [PeerId, PeerId];

const config: CoreConfig = {
  self: alpha,
  name: 'alpha',
  role: 'peer',
  incarnation: 1,
  specialties: ['general'],
  capacity: 1,
  executor: { name: 'command' },
  version: '0.0.0',
  timing: defaultTiming,
  budgets: { dailyUsd: null, meshDailyUsd: null },
  addresses: () => [],
  host: 'here' as HostId,
  sign: () => new Uint8Array(64),
  random: () => 0,
  fitness: () => ({ noAccess: null, warm: false }),
};
const step = (): Step => new Step({ monoMs: monoMs(0), wallMs: wallMs(0) });
const helloOf = (peer: PeerId, name: string, role: Hello['role']): Hello =>
  helloSchema.parse({
    protocol: supportedProtocols.lowest,
    role,
    advert: { ...new Membership({ ...config, self: peer, name }, { peers: [] }, monoMs(0)).hello(wallMs(0)).advert },
  });

it('tells the others why this PC cannot do tasks from GitHub, as it is at that moment', () => {
  let why: Cause | null = { code: 'no-token' };
  const membership = new Membership({ ...config, noGitHub: () => why }, { peers: [] }, monoMs(0));
  expect(membership.hello(wallMs(0)).advert).toMatchObject({ noGitHub: { code: 'no-token' } });
  why = null;
  expect(membership.hello(wallMs(0)).advert).not.toHaveProperty('noGitHub');
});

it('the only PC of a mesh knows its own name', () => {
  const now = { monoMs: monoMs(0), wallMs: wallMs(0) };
  expect(new Core(config, emptyStoredState(), [], now).view(now).names()).toEqual([[alpha, 'alpha']]);
});

describe('another PC', () => {
  it('is still known by its name after it has left, if it is a peer', () => {
    const membership = new Membership(config, { peers: [] }, monoMs(0));
    membership.onPeerUp(visitor, helloOf(visitor, 'beta', 'peer'), step());
    membership.onPeerDown(visitor, false, step());
    expect(membership.knownPeers.names()).toEqual([[visitor, 'beta']]);
  });

  it('is forgotten when it leaves, if it is only a client', () => {
    const membership = new Membership(config, { peers: [] }, monoMs(0));
    membership.onPeerUp(visitor, helloOf(visitor, 'somebody', 'client'), step());
    membership.markLeaving(visitor);
    membership.onPeerDown(visitor, false, step());
    expect(membership.knownPeers.names()).toEqual([]);
    expect(membership.isLeaving(visitor)).toBe(false);
  });
});

it('the versions of a mesh are those of everybody who was there in the last 30 days, also after a restart', () => {
  const dayMs = 24 * 3_600_000;
  const at = (days: number) => wallMs(days * dayMs + 5);
  const met = new Step({ monoMs: monoMs(0), wallMs: at(100) });
  const { advert, ...hello } = helloOf(visitor, 'beta', 'peer');
  const membership = new Membership(config, { peers: [] }, monoMs(0));
  membership.onPeerUp(visitor, { ...hello, advert: { ...advert, version: '0.0.9', addresses: ['/memory/1'] } }, met);
  const peers = met.effects.flatMap((one) =>
    one.type === 'persist' && one.record.kind === 'peer' ? [one.record] : [],
  );
  const restarted = new Membership(config, { peers }, monoMs(0));
  const own = [alpha, config.version] as const;
  for (const one of [membership, restarted]) {
    expect(one.versions(at(129))).toEqual([own, [visitor, '0.0.9']]);
    expect(one.versions(at(130))).toEqual([own]);
  }
});

describe('a lost peer', () => {
  const at = (ms: number) => ({ monoMs: monoMs(ms), wallMs: wallMs(ms + 1_000_000) });
  const lostAfter = (end: (membership: Membership) => void) => {
    const membership = new Membership(config, { peers: [] }, monoMs(0));
    membership.onPeerUp(visitor, helloOf(visitor, 'beta', 'peer'), step());
    end(membership);
    membership.onPeerDown(visitor, false, new Step(at(5_000)));
    return membership;
  };

  it('is shown for a while, or until it returns', () => {
    const membership = lostAfter(() => {});
    expect(membership.lostPeers(at(60_000))).toEqual([{ peer: visitor, name: 'beta', lostAt: wallMs(1_005_000) }]);
    membership.prune(new Step(at(defaultTiming.lostPeerDisplayMs)));
    expect(membership.lostPeers(at(defaultTiming.lostPeerDisplayMs))).toHaveLength(1);
    membership.prune(new Step(at(defaultTiming.lostPeerDisplayMs + 5_000)));
    expect(membership.lostPeers(at(defaultTiming.lostPeerDisplayMs + 5_000))).toEqual([]);

    const another = lostAfter(() => {});
    another.onPeerUp(visitor, helloOf(visitor, 'beta', 'peer'), step());
    expect(another.lostPeers(at(6_000))).toEqual([]);
  });

  it('is not shown if it said goodbye or was only a client', () => {
    expect(lostAfter((membership) => membership.markLeaving(visitor)).lostPeers(at(6_000))).toEqual([]);
    const membership = new Membership(config, { peers: [] }, monoMs(0));
    membership.onPeerUp(visitor, helloOf(visitor, 'somebody', 'client'), step());
    membership.onPeerDown(visitor, false, step());
    expect(membership.lostPeers(at(6_000))).toEqual([]);
  });
});

describe('if more peers have joined than the limit', () => {
  const heardOf = (index: number): PeerId => `12D3KooW${index.toString().replaceAll('0', 'z')}` as PeerId;

  it('only the latest are remembered, in memory and on disk', () => {
    const membership = new Membership(config, { peers: [] }, monoMs(0));
    const all = new Step({ monoMs: monoMs(0), wallMs: wallMs(0) });
    for (let index = 1; index <= 1_200; index += 1) {
      const peer = heardOf(index);
      const hello = helloOf(peer, `pc ${index}`, 'peer');
      membership.onPeerUp(peer, { ...hello, advert: { ...hello.advert, addresses: ['/memory/1'] } }, all);
      membership.onPeerDown(peer, false, all);
    }
    expect(membership.knownPeers.names()).toHaveLength(1_000);
    expect([1, 200, 201, 1_200].map((index) => membership.nameOf(heardOf(index)).startsWith('pc'))).toEqual([
      false,
      false,
      true,
      true,
    ]);
    const kept = new Set<PeerId>();
    for (const effect of all.effects) {
      if (effect.type === 'persist' && effect.record.kind === 'peer') kept.add(effect.record.peer);
      if (effect.type === 'persist' && effect.record.kind === 'forget-peer') kept.delete(effect.record.peer);
    }
    expect([...kept].sort()).toEqual(membership.knownPeers.names().map(([peer]) => peer));
  });

  it('one that joins again is not the next to be forgotten', () => {
    const { knownPeers } = new Membership(config, { peers: [] }, monoMs(0));
    const step = new Step({ monoMs: monoMs(0), wallMs: wallMs(0) });
    const meet = (index: number): void =>
      knownPeers.recordAdvert(helloOf(heardOf(index), `pc ${index}`, 'peer').advert, step);
    for (let index = 1; index <= 1_000; index += 1) meet(index);
    meet(1);
    meet(1_001);
    expect([1, 2, 3].map((index) => knownPeers.nameOf(heardOf(index)))).toEqual(['pc 1', undefined, 'pc 3']);
  });
});

describe('the name of a peer', () => {
  it.each(['', 'two\nlines', 'red \u001b[31m', 'right \u202e to left', 'x'.repeat(101)])('is rejected: %j', (name) => {
    const hello = helloOf(visitor, 'beta', 'peer');
    expect(helloSchema.safeParse({ ...hello, advert: { ...hello.advert, name } }).success).toBe(false);
  });

  it.each(['büro-pc', 'PC 2', '居間'])('may be %j', (name) => {
    expect(helloOf(visitor, name, 'peer').advert.name).toBe(name);
  });
});

describe('PCs with the same name', () => {
  const meshOf = (starts: readonly number[]) => {
    const all = starts.map((incarnation, index) => {
      const self = `12D3KooW${index}` as PeerId;
      return {
        self,
        membership: new Membership({ ...config, self, name: 'vm', incarnation }, { peers: [] }, monoMs(0)),
      };
    });
    // Repeats until no peer changes its name any more.
    for (let round = 0; round < starts.length; round += 1) {
      for (const one of all) {
        for (const other of all)
          if (other !== one) one.membership.onPeerUp(other.self, other.membership.hello(wallMs(0)), step());
      }
    }
    return all;
  };

  it.each([
    [
      [1, 1],
      ['vm', 'vm-2'],
    ],
    [
      [1, 9],
      ['vm-2', 'vm'],
    ],
    [
      [1, 9, 4],
      ['vm-2', 'vm', 'vm-3'],
    ],
  ])('that were started %j times are called %j on every PC', (starts, names) => {
    const all = meshOf(starts);
    for (const { membership } of all) {
      expect([...all.map(({ self }) => membership.nameOf(self))].sort()).toEqual([...names].sort());
    }
    const [first] = all;
    expect(first?.membership.name).toBe(names[0]);
  });
});

it('a new name reaches a neighbour whose link has just come up, although gossip does not', () => {
  const specs = [{ name: 'alpha', called: 'vm' }, { name: 'beta', called: 'vm' }, { name: 'gamma' }];
  const world = new World(
    specs.map((spec) => ({ ...spec, later: true })),
    { conditions: { ...goodConditions, gossipLoss: 1 } },
  );
  // In a mesh in which everybody is connected, nothing needs to be gossiped.
  world.cut(['beta'], ['gamma'], { loud: true });
  for (const name of world.names) world.start(name);
  world.runFor(1_000);
  const told = world.sent.flatMap(({ message }) => (message.type === 'advert' ? [message.advert.name] : []));
  expect(told).toContain('vm-2');
});

it('two peers that only a third one connects learn of each other', () => {
  const world = new World(['alpha', 'beta', 'gamma'].map((name) => ({ name, later: true })));
  world.cut(['alpha'], ['gamma'], { loud: true });
  for (const name of world.names) world.start(name);
  world.until('each to know all others', () => world.names.every((name) => world.peers(name).length === 3));
});
