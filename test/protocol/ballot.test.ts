import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type Ballot,
  compareBallots,
  compareNullableVersions,
  compareVersions,
  describeVersion,
  isSameBallot,
  isSameOwner,
  isSameVersion,
  ownerOf,
  type Version,
} from '../../src/protocol/coordination/ballot.ts';
import type { PeerId } from '../../src/protocol/values/ids.ts';

const ballotOf = (number: number, name = 'Ada', incarnation = 1): Ballot => ({
  number,
  peer: `12D3KooW${name}` as PeerId,
  incarnation,
});

/** Few values, so that equal ones occur. */
const few = fc.nat(2);
const ballots = fc
  .record({ number: few, name: fc.constantFrom('Ada', 'Bob', 'ada'), incarnation: few })
  .map(({ number, name, incarnation }) => ballotOf(number, name, incarnation));
const versions = fc.record({ ballot: ballots, seq: few });
const maybeVersions = fc.option(versions, { nil: null });

async function isTotalOrder<T>(values: fc.Arbitrary<T>, compare: (a: T, b: T) => number): Promise<void> {
  await fc.assert(
    fc.property(values, values, values, (a, b, c) => {
      expect(Math.sign(compare(a, b)) + Math.sign(compare(b, a))).toBe(0);
      expect(compare(a, b) === 0).toBe(JSON.stringify(a) === JSON.stringify(b));
      if (compare(a, b) <= 0 && compare(b, c) <= 0) expect(compare(a, c)).toBeLessThanOrEqual(0);
    }),
    { numRuns: 2_000 },
  );
}

describe('ballots', () => {
  it('are in a total order', () => isTotalOrder(ballots, compareBallots));

  it('are ordered by number, then peer, then incarnation', () => {
    const ascending = [ballotOf(1, 'Bob', 9), ballotOf(2, 'Ada', 1), ballotOf(2, 'Ada', 2), ballotOf(2, 'Bob', 0)];
    expect(ascending.toReversed().sort(compareBallots)).toEqual(ascending);
    expect(compareBallots(ballotOf(9), ballotOf(10))).toBeLessThan(0);
  });

  it('are equal only if all three fields are', () => {
    expect(isSameBallot(ballotOf(1), ballotOf(1))).toBe(true);
    for (const other of [ballotOf(2), ballotOf(1, 'Bob'), ballotOf(1, 'Ada', 2)]) {
      expect(isSameBallot(ballotOf(1), other)).toBe(false);
    }
  });
});

describe('owners', () => {
  it('consist of a peer and an incarnation, regardless of the number', () => {
    expect(isSameOwner(ballotOf(1), ballotOf(2))).toBe(true);
    expect(isSameOwner(ballotOf(1), ballotOf(1, 'Ada', 2))).toBe(false);
    expect(isSameOwner(ballotOf(1), ballotOf(1, 'Bob'))).toBe(false);
    expect(ownerOf(ballotOf(7))).toEqual({ peer: '12D3KooWAda', incarnation: 1 });
  });
});

describe('versions', () => {
  const versionOf = (round: number, seq: number): Version => ({ ballot: ballotOf(round), seq });

  it('are in a total order', () => isTotalOrder(versions, compareVersions));

  it('are ordered by ballot, then seq', () => {
    const ascending = [versionOf(1, 9), versionOf(2, 0), versionOf(2, 2), versionOf(2, 10)];
    expect(ascending.toReversed().sort(compareVersions)).toEqual(ascending);
    expect(isSameVersion(versionOf(1, 2), versionOf(1, 2))).toBe(true);
    expect(isSameVersion(versionOf(1, 2), versionOf(1, 3))).toBe(false);
  });

  it('keep that order next to null, which sorts first', async () => {
    await isTotalOrder(maybeVersions, compareNullableVersions);
    await fc.assert(
      fc.property(versions, versions, (a, b) => {
        expect(compareNullableVersions(null, a)).toBeLessThan(0);
        expect(compareNullableVersions(a, b)).toBe(compareVersions(a, b));
      }),
    );
    expect(compareNullableVersions(null, null)).toBe(0);
  });

  it('can be distinguished in a log', () => {
    expect(describeVersion(versionOf(3, 4))).toBe('3.WAda.1#4');
  });
});
