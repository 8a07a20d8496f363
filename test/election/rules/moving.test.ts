import { describe, expect, it } from 'vitest';
import { needsReconfiguration, nextElectorate } from '../../../src/election/electorate.ts';
import { Proposer } from '../../../src/election/proposer.ts';
import type { Generation } from '../../../src/protocol/coordination/generation.ts';
import { initialState, seal } from '../../../src/protocol/state.ts';
import type { GenerationId, PeerId } from '../../../src/protocol/values/ids.ts';
import {
  accepted,
  anna,
  at,
  ballot,
  bert,
  carl,
  leaseMs,
  owner,
  promise,
  register,
  stateOf,
  version,
} from './support.ts';

const next: Generation = {
  number: 1,
  id: '0123456789abcdef' as GenerationId,
  electorate: [anna, bert],
  forced: false,
};
const sealed = seal(stateOf(anna), next);
const reported = (of: ReturnType<typeof version>, value = sealed) => ({ version: of, valueVersion: of, value });

function leader(): Proposer {
  const proposer = new Proposer(register, owner(anna), leaseMs);
  proposer.prepare(at(0));
  for (const peer of [anna, bert]) proposer.onPromise(peer, promise(ballot(1)), at(1));
  for (const peer of [anna, bert]) proposer.onAccepted(peer, accepted(version(ballot(1), 0)), at(2));
  expect(proposer.isLeader(at(2))).toBe(true);
  return proposer;
}

describe('M1, the sealing leader', () => {
  it('stops leading before it sends the seal, not when it is acknowledged', () => {
    const proposer = leader();
    const sent = proposer.seal((last) => seal(last, next), at(10));
    expect(sent).toHaveLength(3);
    expect(sent[0]?.message).toMatchObject({ type: 'accept', version: version(ballot(1), 1), value: { moved: next } });
    expect(proposer.isLeader(at(10))).toBe(false);
    expect(() => proposer.write((last) => last, at(11))).toThrow('without its lease');
  });

  it('does not lead after the ack either', () => {
    const proposer = leader();
    proposer.seal((last) => seal(last, next), at(10));
    const events = [anna, bert].map((peer) => proposer.onAccepted(peer, accepted(version(ballot(1), 1)), at(11)));
    expect(events.map(({ type }) => type)).toEqual(['nothing', 'sealed']);
    expect(proposer.isLeader(at(11))).toBe(false);
    expect(proposer.isIdle).toBe(true);
  });

  it('has no successor in that generation: a peer that finds the seal may only commit it again', () => {
    const proposer = new Proposer(register, owner(bert), leaseMs);
    proposer.prepare(at(0));
    proposer.onPromise(bert, promise(ballot(1, bert)), at(1));
    const found = reported(version(ballot(1), 1));
    const event = proposer.onPromise(carl, promise(ballot(1, bert), found), at(1));
    if (event.type !== 'send') throw new Error(event.type);
    expect(event.messages[0]?.message).toMatchObject({ type: 'accept', value: sealed });
    const own = version(ballot(1, bert), 0);
    expect(proposer.onAccepted(bert, accepted(own), at(2)).type).toBe('nothing');
    expect(proposer.onAccepted(carl, accepted(own), at(2))).toEqual({ type: 'sealed', value: sealed });
    expect(proposer.isLeader(at(2))).toBe(false);
  });
});

describe('M2, the seal is committed', () => {
  it('when a majority of the electors has acknowledged exactly that version', () => {
    const proposer = leader();
    proposer.seal((last) => seal(last, next), at(10));
    const own = version(ballot(1), 1);
    const useless = [
      proposer.onAccepted(bert, accepted(own), at(11)),
      proposer.onAccepted(bert, accepted(own), at(11)),
      proposer.onAccepted(carl, accepted(version(ballot(1), 0)), at(11)),
      proposer.onAccepted('stranger' as PeerId, accepted(own), at(11)),
    ];
    expect(useless.map(({ type }) => type)).toEqual(useless.map(() => 'nothing'));
    expect(proposer.onAccepted(carl, accepted(own), at(12)).type).toBe('sealed');
  });

  it('even if the acks are late: a seal gives no lease, and a majority keeps what it has stored', () => {
    const proposer = leader();
    proposer.seal((last) => seal(last, next), at(10));
    proposer.onAccepted(anna, accepted(version(ballot(1), 1)), at(11));
    expect(proposer.onAccepted(bert, accepted(version(ballot(1), 1)), at(leaseMs * 3)).type).toBe('sealed');
  });

  it('not when only one elector has stored it: a later value without a seal wins', () => {
    const proposer = new Proposer(register, owner(bert), leaseMs);
    const own = ballot(9, bert);
    proposer.observeBallotNumber(8);
    proposer.prepare(at(0));
    proposer.onPromise(bert, promise(own, reported(version(ballot(2), 0), stateOf(bert))), at(1));
    proposer.onPromise(carl, promise(own, reported(version(ballot(1), 1))), at(1));
    for (const peer of [bert, carl]) proposer.onAccepted(peer, accepted(version(own, 0)), at(2));
    expect(proposer.isLeader(at(2))).toBe(true);
    expect(proposer.latestValue).toEqual(stateOf(bert));
  });
});

describe('M3, the next generation', () => {
  it('starts with the sealed value if nothing was accepted yet', () => {
    const initial = { ...sealed, generation: next, moved: null };
    const proposer = new Proposer({ ...register, generation: next.id, initial }, owner(anna), leaseMs);
    proposer.prepare(at(0));
    for (const peer of [anna, bert]) proposer.onPromise(peer, promise(ballot(1)), at(1));
    expect(proposer.latestValue).toEqual(initial);
    expect(proposer.latestValue).not.toEqual(initialState);
  });
});

describe('the next electorate', () => {
  const peers = 'abcdefg'.split('') as PeerId[];
  const nonce = '0'.repeat(16);

  it('keeps the electors that are up, and is filled up by hash', () => {
    const present = peers.slice(0, 5);
    const chosen = nextElectorate(present, peers.slice(1), nonce);
    expect(chosen).toHaveLength(5);
    expect(present.slice(1).every((peer) => chosen.includes(peer))).toBe(true);
  });

  it.each([
    [7, 5],
    [5, 5],
    [4, 3],
    [3, 3],
    [2, 2],
    [1, 1],
  ])('among %i live peers has %i electors', (there, size) => {
    expect(nextElectorate(peers.slice(0, 5), peers.slice(0, there), nonce)).toHaveLength(size);
  });

  it('is due if the current one has the wrong size or an elector that is gone', () => {
    const five = peers.slice(0, 5);
    expect(needsReconfiguration(five, five)).toBe(false);
    expect(needsReconfiguration(five, peers)).toBe(false);
    expect(needsReconfiguration(five.slice(0, 3), five)).toBe(true);
    expect(needsReconfiguration(five, peers.slice(1))).toBe(true);
  });
});
