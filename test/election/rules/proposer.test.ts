import { describe, expect, it } from 'vitest';
import { Proposer } from '../../../src/election/proposer.ts';
import { initialState } from '../../../src/protocol/state.ts';
import type { Now, PeerId } from '../../../src/protocol/values/ids.ts';
import {
  accepted,
  anna,
  at,
  ballot,
  bert,
  carl,
  electors,
  generation,
  leaseMs,
  owner,
  promise,
  register,
  stateOf,
  task,
  version,
} from './support.ts';

const proposerOf = (incarnation = 1): Proposer => new Proposer(register, owner(anna, incarnation), leaseMs);

/** Prepared at 0, promised by two electors, accepted by two at `ackedAt`. */
function leader(ackedAt: Now = at(10)): Proposer {
  const proposer = proposerOf();
  proposer.prepare(at(0));
  proposer.onPromise(anna, promise(ballot(1)), at(1));
  proposer.onPromise(bert, promise(ballot(1)), at(2));
  proposer.onAccepted(anna, accepted(version(ballot(1), 0)), ackedAt);
  proposer.onAccepted(bert, accepted(version(ballot(1), 0)), ackedAt);
  return proposer;
}

describe('P1, prepare', () => {
  it('chooses a ballot above any that it has seen, with its own incarnation', () => {
    const proposer = proposerOf(3);
    proposer.observeBallotNumber(6);
    const sent = proposer.prepare(at(0));
    expect(sent.map(({ to }) => to)).toEqual(electors);
    expect(sent[0]?.message).toMatchObject({ type: 'prepare', ballot: ballot(7, anna, 3) });
  });

  it('writes nothing with a lower ballot after it has started a new one, since it no longer leads', () => {
    const proposer = leader();
    proposer.prepare(at(20));
    expect(proposer.isLeader(at(21))).toBe(false);
    expect(() => proposer.write((last) => last, at(21))).toThrow('without its lease');
  });

  it('counts its lease from before the messages were sent, not from the acks', () => {
    const proposer = leader(at(leaseMs - 1));
    expect(proposer.isLeader(at(leaseMs - 1))).toBe(true);
    expect(proposer.isLeader(at(leaseMs))).toBe(false);
  });
});

describe('P2, counting', () => {
  it('counts electors, not messages', () => {
    const proposer = proposerOf();
    proposer.prepare(at(0));
    proposer.onPromise(bert, promise(ballot(1)), at(1));
    expect(proposer.onPromise(bert, promise(ballot(1)), at(2)).type).toBe('nothing');
    expect(proposer.onPromise(carl, promise(ballot(1)), at(3)).type).toBe('send');
  });

  it('accepts promises only from electors, with a free lease, and for exactly this ballot and incarnation', () => {
    const proposer = proposerOf(2);
    proposer.prepare(at(0));
    const mine = ballot(1, anna, 2);
    proposer.onPromise(bert, promise(mine), at(1));
    const useless = [
      proposer.onPromise(carl, promise(ballot(1, anna, 1)), at(2)),
      proposer.onPromise('stranger' as typeof anna, promise(mine), at(2)),
      proposer.onPromise(carl, promise(mine, null, owner(bert)), at(2)),
      proposer.onPromise(carl, promise(mine, null, owner(anna, 1)), at(2)),
    ];
    expect(useless.map(({ type }) => type)).toEqual(useless.map(() => 'nothing'));
    expect(proposer.onPromise(carl, promise(mine, null, owner(anna, 2)), at(2)).type).toBe('send');
  });
});

describe('P3, accept', () => {
  it('continues with the value of the highest reported version, whoever wrote it', () => {
    const proposer = proposerOf();
    proposer.observeBallotNumber(8);
    proposer.prepare(at(0));
    const low = version(ballot(5, bert), 9);
    const high = version(ballot(6, carl), 0);
    proposer.onPromise(bert, promise(ballot(9), { version: high, valueVersion: high, value: stateOf(carl) }), at(1));
    const event = proposer.onPromise(
      carl,
      promise(ballot(9), { version: low, valueVersion: low, value: stateOf(bert) }),
      at(2),
    );
    if (event.type !== 'send') throw new Error(event.type);
    expect(event.messages.map(({ to }) => to)).toEqual(electors);
    expect(event.messages[0]?.message).toMatchObject({ version: version(ballot(9), 0), value: stateOf(carl) });
  });

  it('starts with the initial state if nothing was accepted', () => {
    expect(leader().committed?.value).toEqual(initialState);
  });

  it('sends nothing once its deadline has passed', () => {
    const proposer = proposerOf();
    proposer.prepare(at(0));
    proposer.onPromise(bert, promise(ballot(1)), at(1));
    expect(proposer.onPromise(carl, promise(ballot(1)), at(leaseMs)).type).toBe('nothing');
  });
});

describe('P4, leading', () => {
  it('needs acks of exactly this version from a majority of different electors', () => {
    const proposer = proposerOf();
    proposer.prepare(at(0));
    proposer.onPromise(anna, promise(ballot(1)), at(1));
    proposer.onPromise(bert, promise(ballot(1)), at(1));
    const own = accepted(version(ballot(1), 0));
    proposer.onAccepted(bert, own, at(2));
    proposer.onAccepted(bert, own, at(2));
    proposer.onAccepted(carl, accepted(version(ballot(1), 1)), at(2));
    proposer.onAccepted(carl, accepted(version(ballot(1, anna, 2), 0)), at(2));
    proposer.onAccepted('stranger' as typeof anna, own, at(2));
    expect(proposer.isLeader(at(2))).toBe(false);
    expect(proposer.onAccepted(carl, own, at(3))).toMatchObject({ type: 'committed', isNewLeader: true });
    expect(proposer.isLeader(at(3))).toBe(true);
  });

  it('does not start with acks that arrive too late', () => {
    expect(leader(at(leaseMs)).isLeader(at(leaseMs))).toBe(false);
  });

  it('ends at the stored deadline, whether or not a timer has fired', () => {
    const proposer = leader();
    expect(proposer.isLeader(at(leaseMs - 1))).toBe(true);
    expect(proposer.isLeader(at(leaseMs))).toBe(false);
  });

  it('ends when the wall clock has moved by D_P, even if the monotonic clock stood still, and never later', () => {
    const proposer = leader();
    expect(proposer.isLeader(at(100, leaseMs))).toBe(false);
    expect(proposer.isLeader(at(100, -leaseMs))).toBe(false);
    expect(proposer.isLeader(at(leaseMs, 0))).toBe(false);
  });
});

describe('P5, writing and renewing', () => {
  it('commits a write when a majority acknowledges its seq, and extends the lease from the time of sending', () => {
    const proposer = leader();
    const [sent] = proposer.write(() => stateOf(bert), at(1_000));
    expect(sent?.message).toMatchObject({ version: version(ballot(1), 1), value: stateOf(bert) });
    proposer.onAccepted(anna, accepted(version(ballot(1), 1)), at(1_010));
    expect(proposer.committed?.value).toEqual(initialState);
    proposer.onAccepted(bert, accepted(version(ballot(1), 1)), at(1_010));
    expect(proposer.committed?.value).toEqual(stateOf(bert));
    expect(proposer.isLeader(at(1_000 + leaseMs - 1))).toBe(true);
  });

  it('extends nothing with an unanswered write, since that has its own deadline', () => {
    const proposer = leader();
    proposer.renew(at(3_000));
    proposer.onAccepted(anna, accepted(version(ballot(1), 1)), at(3_010));
    expect(proposer.isLeader(at(leaseMs))).toBe(false);
  });

  it('keeps the first deadline of a version that is sent again', () => {
    const proposer = leader();
    proposer.renew(at(1_000));
    const own = version(ballot(1), 1);
    const need = {
      type: 'accept-reject',
      task,
      generation,
      version: own,
      reason: 'need-value',
      promised: null,
    } as const;
    const event = proposer.onAcceptReject(carl, need);
    if (event.type !== 'send') throw new Error(event.type);
    expect(event.messages).toHaveLength(1);
    expect(event.messages[0]).toMatchObject({ to: carl, message: { version: own, value: initialState } });
    proposer.onAccepted(anna, accepted(own), at(3_000));
    proposer.onAccepted(carl, accepted(own), at(3_000));
    expect(proposer.isLeader(at(1_000 + leaseMs - 1))).toBe(true);
    expect(proposer.isLeader(at(1_000 + leaseMs))).toBe(false);
  });

  it('starts a write from the last value sent, committed or not', () => {
    const proposer = leader();
    proposer.write(() => stateOf(bert), at(100));
    let base = initialState;
    const [sent] = proposer.write((last) => {
      base = last;
      return { ...last, failures: 1 };
    }, at(200));
    expect(base).toEqual(stateOf(bert));
    expect(sent?.message).toMatchObject({ version: version(ballot(1), 2) });
  });

  it('renews with versions only, and the acks of a renewal commit its value', () => {
    const proposer = leader();
    proposer.write(() => stateOf(bert), at(100));
    const [sent] = proposer.renew(at(200));
    expect(sent?.message).toMatchObject({
      version: version(ballot(1), 2),
      valueVersion: version(ballot(1), 1),
      value: null,
    });
    for (const elector of [anna, carl]) proposer.onAccepted(elector, accepted(version(ballot(1), 2)), at(210));
    expect(proposer.committed?.value).toEqual(stateOf(bert));
    expect(proposer.isWriting).toBe(false);
  });

  it('renews with a majority at a time, and with everybody after a renewal without one', () => {
    const proposer = leader();
    const renewedBy = (seq: number, answers: readonly PeerId[]): readonly PeerId[] => {
      const sent = proposer.renew(at(seq * 1_000)).map(({ to }) => to);
      for (const peer of answers) proposer.onAccepted(peer, accepted(version(ballot(1), seq)), at(seq * 1_000 + 1));
      return sent;
    };
    expect([renewedBy(1, [anna, carl]), renewedBy(2, [anna])]).toEqual([
      [anna, carl],
      [anna, bert],
    ]);
    expect(renewedBy(3, [anna, carl])).toEqual([anna, bert, carl]);
    expect(proposer.isLeader(at(3_000 + leaseMs - 1))).toBe(true);
  });

  it('drops the ballot when no majority is left, but not because of a minority bound to an earlier leader', () => {
    const proposer = leader();
    proposer.renew(at(1_000));
    const own = version(ballot(1), 1);
    const reject = {
      type: 'accept-reject',
      task,
      generation,
      version: own,
      reason: 'promised',
      promised: ballot(6, bert),
    } as const;
    expect(proposer.onAcceptReject(bert, reject).type).toBe('nothing');
    expect(proposer.onAcceptReject(bert, reject).type).toBe('nothing');
    expect(proposer.onAcceptReject(carl, reject).type).toBe('rejected');
    expect(proposer.isLeader(at(1_001))).toBe(false);
    expect(proposer.prepare(at(1_002))[0]?.message).toMatchObject({ ballot: ballot(7) });
  });
});

describe('P6, release', () => {
  it('stops leading before the release is sent, and never uses the ballot again', () => {
    const proposer = leader();
    const sent = proposer.release();
    expect(sent.map(({ message }) => message)).toEqual(
      electors.map(() => ({ type: 'release', task, generation, ballot: ballot(1) })),
    );
    expect(proposer.isLeader(at(20))).toBe(false);
    expect(() => proposer.write((last) => last, at(20))).toThrow('without its lease');
    proposer.onAccepted(carl, accepted(version(ballot(1), 0)), at(21));
    expect(proposer.isLeader(at(21))).toBe(false);
    expect(proposer.prepare(at(22))[0]?.message).toMatchObject({ ballot: ballot(2) });
  });
});
