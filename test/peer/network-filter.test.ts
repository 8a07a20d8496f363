import { describe, expect, it } from 'vitest';
import { NetworkFilter } from '../../src/peer/network-filter.ts';
import { encodeGossip, encodeHello } from '../../src/protocol/codec.ts';
import { supportedProtocols } from '../../src/protocol/mesh/hello.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { hello } from '../protocol/samples.ts';

const { peer } = hello.advert;
const gossip = encodeGossip({ type: 'advert', advert: hello.advert });
const later = { protocol: supportedProtocols.highest + 1, highestProtocol: supportedProtocols.highest + 1 };

/** What it logs above `debug`, and to whom it leaves the watched repositories. */
interface Told {
  readonly logged: unknown[];
  readonly incompatible: string[];
}

const makeFilter = ({ logged, incompatible }: Told = { logged: [], incompatible: [] }): NetworkFilter =>
  new NetworkFilter({
    verify: () => false,
    wallMs: () => wallMs(0),
    getMembershipStatus: () => 'member',
    findKnownTask: () => null,
    onInvalidData: () => {},
    onIncompatible: (_, { name }) => incompatible.push(name ?? ''),
    log: (level, _event, { reason }) => {
      if (level !== 'debug') logged.push(reason);
    },
  });

describe('a refused peer', () => {
  const newer = encodeHello({ ...hello, ...later });

  it('is named once, however often it is asked again, and once more when it has another version', () => {
    const told: Told = { logged: [], incompatible: [] };
    const filter = makeFilter(told);
    for (const version of ['2.0.0', '2.0.0', '2.0.0', '2.1.0'])
      filter.accept(peer, encodeHello({ ...hello, ...later, advert: { ...hello.advert, version } }));
    expect(told.logged).toEqual([
      'attic (version 2.0.0) speaks protocol 2, this PC protocol 1: update issue-mesh on this PC',
      'attic (version 2.1.0) speaks protocol 2, this PC protocol 1: update issue-mesh on this PC',
    ]);
  });

  it('gets the watched repositories if its program is newer, and only then', () => {
    const older = { protocol: 0, highestProtocol: 0 };
    const leftTo = (greeting: object): readonly string[] => {
      const told: Told = { logged: [], incompatible: [] };
      makeFilter(told).accept(peer, encodeHello({ ...hello, ...greeting }));
      return told.incompatible;
    };
    expect(leftTo(later)).toEqual(['attic']);
    expect(leftTo({ ...later, role: 'client' })).toEqual([]);
    expect(leftTo(older)).toEqual([]);
  });

  it('is ignored even if others pass on its gossip', () => {
    const filter = makeFilter();
    expect(filter.parseGossip(peer, gossip)).toMatchObject({ type: 'advert' });
    expect(filter.accept(peer, newer)).toMatch(/speaks protocol 2/);
    expect(filter.parseGossip(peer, gossip)).toBeNull();
    expect(filter.refusedPeers()).toEqual([{ peer, reason: expect.any(String) }]);
  });

  it('is heard again once its hello is accepted', () => {
    const filter = makeFilter();
    filter.accept(peer, newer);
    expect(filter.accept(peer, encodeHello(hello))).toBeNull();
    expect(filter.parseGossip(peer, gossip)).toMatchObject({ type: 'advert' });
    expect(filter.refusedPeers()).toEqual([]);
  });
});
