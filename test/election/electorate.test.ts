import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { chooseElectorate, electorateSize, rankByHash } from '../../src/election/electorate.ts';
import { majorityOf } from '../../src/election/majority.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';
import { ada, bob, cyd, dan, eve, fivePeers } from './peers.ts';

const peerArbitrary = fc.integer({ min: 0, max: 999 }).map((number) => `12D3KooWpeer${number}` as PeerId);
const peersArbitrary = fc.uniqueArray(peerArbitrary, { minLength: 1, maxLength: 30 });
const nonceArbitrary = fc.stringMatching(/^[0-9a-f]{16}$/);

describe('an electorate', () => {
  it.each([
    [1, 1],
    [2, 2],
    [3, 3],
    [4, 3],
    [5, 5],
    [6, 5],
    [100, 5],
  ])('chosen among %i live peers has %i electors', (peers, size) => {
    expect(electorateSize(peers)).toBe(size);
  });

  it.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [5, 3],
  ])('of %i electors has a majority of %i', (electors, majority) => {
    expect(majorityOf(electors)).toBe(majority);
  });
});

describe('rendezvous hashing', () => {
  it('gives the same order on every machine and in every version', () => {
    expect(rankByHash(fivePeers, 'ab'.repeat(8))).toEqual([cyd, eve, ada, dan, bob]);
  });

  it('gives the same order whatever the order of its input', async () => {
    await fc.assert(
      fc.property(peersArbitrary, nonceArbitrary, (peers, nonce) => {
        expect(rankByHash(peers.toReversed(), nonce)).toEqual(rankByHash(peers, nonce));
        expect(rankByHash(peers, nonce).toSorted()).toEqual(peers.toSorted());
      }),
    );
  });

  it('keeps the order of the other peers when one joins or leaves', async () => {
    await fc.assert(
      fc.property(peersArbitrary, nonceArbitrary, fc.nat(), (peers, nonce, index) => {
        const gone = peers[index % peers.length];
        const rest = peers.filter((peer) => peer !== gone);
        expect(rankByHash(rest, nonce)).toEqual(rankByHash(peers, nonce).filter((peer) => peer !== gone));
      }),
    );
  });

  it('replaces at most one elector when a peer leaves, and none if that peer was not an elector', async () => {
    await fc.assert(
      fc.property(
        fc.uniqueArray(peerArbitrary, { minLength: 6, maxLength: 30 }),
        nonceArbitrary,
        fc.nat(),
        (peers, nonce, index) => {
          const gone = peers[index % peers.length];
          const before = chooseElectorate(peers, nonce);
          const after = chooseElectorate(
            peers.filter((peer) => peer !== gone),
            nonce,
          );
          const kept = before.filter((peer) => peer !== gone);
          expect(after.slice(0, kept.length)).toEqual(kept);
          expect(after).toHaveLength(before.length);
        },
      ),
    );
  });

  it('distributes the first seat evenly over the mesh', () => {
    const firsts = Array.from({ length: 1_000 }, (_, nonce) => chooseElectorate(fivePeers, `nonce ${nonce}`)[0]);
    for (const peer of fivePeers) {
      const share = firsts.filter((first) => first === peer).length;
      expect(share).toBeGreaterThan(140);
      expect(share).toBeLessThan(260);
    }
  });
});

describe('the electorate of a task', () => {
  it('consists of different peers, all of which have answered', async () => {
    await fc.assert(
      fc.property(peersArbitrary, nonceArbitrary, (peers, nonce) => {
        const electorate = chooseElectorate(peers, nonce);
        expect(electorate).toHaveLength(electorateSize(peers.length));
        expect(new Set(electorate).size).toBe(electorate.length);
        expect(peers).toEqual(expect.arrayContaining([...electorate]));
      }),
    );
  });
});
