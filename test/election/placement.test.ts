import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type BidInput,
  computeBid,
  type Decliner,
  decline,
  groupDeclines,
  type Requirement,
  rankBids,
  ScoreWeights,
  scoreOf,
} from '../../src/election/placement.ts';
import { declineGroupsSchema } from '../../src/protocol/causes.ts';
import {
  type Bid,
  type BidAnswer,
  bidAnswerSchema,
  type Decline,
  type ScoreParts,
} from '../../src/protocol/coordination/bids.ts';
import { type PeerId, wallMs } from '../../src/protocol/values/ids.ts';
import { Limits } from '../../src/protocol/values/limits.ts';
import { ada, bob, cyd, dan, fivePeers } from './peers.ts';

const bidderOf = (overrides: Partial<BidInput> = {}): BidInput => ({
  specialties: ['general'],
  capacity: 1,
  running: 0,
  warm: false,
  attemptsSucceeded: 0,
  attemptsEnded: 0,
  ...overrides,
});
const wants = (specialties: readonly string[], explicit = false): Requirement => ({ specialties, explicit });

function bidFor(requirement: Requirement, bidder: Partial<BidInput> = {}): Bid {
  const answer = computeBid(requirement, bidderOf(bidder));
  if (answer.type !== 'bid') throw new Error(answer.why.code);
  return answer;
}
const partsFor = (requirement: Requirement, bidder: Partial<BidInput> = {}): ScoreParts =>
  bidFor(requirement, bidder).parts;

const busy = decline({ code: 'busy', running: 1, capacity: 1 });
const scored = (score: number): Bid => ({ type: 'bid', score, parts: partsFor(wants([])) });
const ranked = (answers: readonly (readonly [PeerId, BidAnswer])[], tieBreak = 'task'): readonly PeerId[] =>
  rankBids(new Map(answers), tieBreak, new Set()).map(({ peer }) => peer);

describe('the score', () => {
  it('has weights that add up to 1', () => {
    expect(ScoreWeights).toEqual({ specialty: 0.55, freeSlots: 0.25, warm: 0.1, success: 0.1 });
    expect(scoreOf({ specialty: 1, freeSlots: 1, warm: 1, success: 1 })).toBe(1);
    expect(scoreOf({ specialty: 1, freeSlots: 0, warm: 0, success: 0 })).toBe(0.55);
    expect(scoreOf({ specialty: 0, freeSlots: 1, warm: 0, success: 0 })).toBe(0.25);
    expect(scoreOf({ specialty: 0, freeSlots: 0, warm: 1, success: 0 })).toBe(0.1);
    expect(scoreOf({ specialty: 0, freeSlots: 0, warm: 0, success: 1 })).toBe(0.1);
  });

  it('is the weighted sum of the parts in the bid', () => {
    const bid = bidFor(wants(['backend']), { specialties: ['backend'], capacity: 4, running: 1, warm: true });
    expect(bid.parts).toEqual({ specialty: 1, freeSlots: 0.75, warm: 1, success: 0.5 });
    expect(bid.score).toBe(0.8875);
  });

  it('grows with the share of the required specialties that the peer offers', () => {
    const has = { specialties: ['backend', 'general'] };
    expect(partsFor(wants(['backend', 'testing']), has).specialty).toBe(0.5);
    expect(partsFor(wants(['backend']), has).specialty).toBe(1);
  });

  it('prefers a specialist to a generalist, and a generalist to another specialist', () => {
    const [special, general, other] = [['backend'], ['general'], ['frontend']].map(
      (specialties) => bidFor(wants(['backend']), { specialties }).score,
    );
    expect(special).toBeGreaterThan(general ?? 1);
    expect(general).toBeGreaterThan(other ?? 1);
  });

  it('prefers a generalist if no specialty is required', () => {
    expect(partsFor(wants([])).specialty).toBe(1);
    expect(partsFor(wants([]), { specialties: ['backend'] }).specialty).toBe(0.5);
  });

  it('starts at one half for past success, and then follows the results', () => {
    expect(partsFor(wants([])).success).toBe(0.5);
    expect(partsFor(wants([]), { attemptsSucceeded: 8, attemptsEnded: 8 }).success).toBe(0.9);
    expect(partsFor(wants([]), { attemptsSucceeded: 0, attemptsEnded: 8 }).success).toBe(0.1);
  });

  it('is always between 0 and 1', () => {
    const names = fc.subarray(['general', 'backend', 'frontend', 'testing'], { minLength: 0 });
    const bidders = fc
      .record({
        capacity: fc.integer({ min: 1, max: 1_000 }),
        done: fc.nat(1_000),
        lost: fc.nat(1_000),
        warm: fc.boolean(),
      })
      .chain(({ capacity, done, lost, warm }) =>
        fc.record({
          specialties: names,
          capacity: fc.constant(capacity),
          running: fc.integer({ min: 0, max: capacity }),
          warm: fc.constant(warm),
          attemptsSucceeded: fc.constant(done),
          attemptsEnded: fc.constant(done + lost),
        }),
      );
    fc.assert(
      fc.property(names, fc.boolean(), bidders, (specialties, explicit, bidder) => {
        const answer = computeBid({ specialties, explicit }, bidder);
        expect(bidAnswerSchema.safeParse(answer).success).toBe(true);
        expect(answer).toEqual(computeBid({ specialties, explicit }, bidder));
      }),
    );
  });
});

describe('a requirement', () => {
  it('is a condition if a person set it, and a decline lists all missing specialties', () => {
    const answer = computeBid(wants(['backend', 'testing', 'devops'], true), bidderOf({ specialties: ['backend'] }));
    expect(answer).toEqual(decline({ code: 'requires', missing: ['testing', 'devops'] }));
    expect(bidFor(wants(['backend'], true), { specialties: ['backend', 'testing'] }).score).toBeGreaterThan(0.55);
  });

  it('only affects the score if it was inferred: a lone backend peer takes a testing task', () => {
    const answer = bidFor(wants(['testing']), { specialties: ['backend'] });
    expect(answer.parts.specialty).toBe(0);
    expect(ranked([[ada, answer]])).toEqual([ada]);
  });

  it('is reported before the load: a peer that can never take the task does not say that it is busy', () => {
    const answer = computeBid(wants(['testing'], true), bidderOf({ running: 1 }));
    expect(answer).toMatchObject({ type: 'decline', why: { code: 'requires' } });
  });

  it('is reported before an obstacle that a person could remove, which would not help this task', () => {
    const rejected = decline({ code: 'login-rejected', login: 'api-key', said: '401' });
    expect(computeBid(wants(['testing'], true), bidderOf(), rejected)).toMatchObject({ why: { code: 'requires' } });
    expect(computeBid(wants(['general'], true), bidderOf(), rejected)).toEqual(rejected);
  });
});

describe('a full peer', () => {
  it.each([
    [1, 1],
    [3, 2],
  ])('that runs %i attempts with a capacity of %i declines as busy', (running, capacity) => {
    expect(computeBid(wants([]), bidderOf({ running, capacity }))).toEqual(
      decline({ code: 'busy', running, capacity }),
    );
  });

  it('that has a capacity of 0 gives this as the reason, and not that it is busy', () => {
    expect(computeBid(wants([]), bidderOf({ capacity: 0 }))).toEqual(decline({ code: 'no-capacity' }));
  });
});

describe('the order of bids', () => {
  it('follows the score, and leaves out peers that decline', () => {
    expect(
      ranked([
        [ada, scored(0.4)],
        [bob, busy],
        [cyd, scored(0.9)],
        [dan, scored(0.6)],
      ]),
    ).toEqual([cyd, dan, ada]);
  });

  it('is decided by a hash for equal scores: the same on every peer, but different for each task', () => {
    const answers = fivePeers.map((peer) => [peer, scored(0.5)] as const);
    expect(ranked(answers.toReversed())).toEqual(ranked(answers));
    const firsts = new Set(Array.from({ length: 50 }, (_, index) => ranked(answers, `task ${index}`)[0]));
    expect(firsts.size).toBe(5);
  });

  it('does not depend on the order of the answers', () => {
    const answersArbitrary = fc.uniqueArray(
      fc.tuple(fc.constantFrom(...fivePeers), fc.constantFrom(0.2, 0.5, 0.8).map(scored)),
      { selector: ([peer]) => peer },
    );
    fc.assert(
      fc.property(answersArbitrary, fc.string(), (answers, tieBreak) => {
        expect(ranked(answers.toReversed(), tieBreak)).toEqual(ranked(answers, tieBreak));
      }),
    );
  });
});

describe('the list of reasons why a task waits', () => {
  const lacks = (...missing: readonly string[]): Decline => decline({ code: 'requires', missing: [...missing] });
  const limited = (said: string, minute: number): Decline =>
    decline({ code: 'usage-limit', said }, wallMs(Date.UTC(2026, 10, 2, 14, minute)));
  const named = (declines: Readonly<Record<string, Decline>>): readonly Decliner[] =>
    Object.entries(declines).map(([name, one]) => ({ name, decline: one }));

  it('is grouped by cause, starting with the peers that lack the fewest specialties, in a stable order', () => {
    const decliners = named({ cyd: lacks('rust', 'backend'), bob: lacks('rust'), dan: busy, ada: busy });
    const groups = groupDeclines(decliners);
    expect(groups).toEqual([
      { why: busy.why, until: null, count: 2, names: ['ada', 'dan'] },
      { why: { code: 'requires', missing: ['rust'] }, until: null, count: 1, names: ['bob'] },
      { why: { code: 'requires', missing: ['rust', 'backend'] }, until: null, count: 1, names: ['cyd'] },
    ]);
    expect(groupDeclines(decliners.toReversed())).toEqual(groups);
  });

  it('has one entry for a usage limit, however the API words it, with the earliest reset', () => {
    const decliners = named({
      ada: limited('resets 3pm', 30),
      bob: limited('resets at 14:00', 0),
      cyd: limited('', 45),
    });
    const { why, until } = limited('resets at 14:00', 0);
    expect(groupDeclines(decliners)).toEqual([{ why, until, count: 3, names: ['ada', 'bob', 'cyd'] }]);
  });

  it('fits into a message for a mesh of any size', () => {
    const specialties = Array.from({ length: Limits.specialties }, (_, index) => `specialty-${index}`);
    const decliners = Array.from({ length: 200 }, (_, index) => ({
      name: `peer ${index}`,
      decline: lacks(...specialties.slice(index % Limits.specialties)),
    }));
    const groups = groupDeclines(decliners);
    expect(declineGroupsSchema.parse(groups)).toEqual(groups);
    expect(groups.reduce((sum, { count }) => sum + count, 0)).toBe(200);
    expect(groups.at(-1)).toMatchObject({ why: { code: 'other' }, names: [] });
  });

  it('is empty if no peer answered', () => {
    expect(groupDeclines([])).toEqual([]);
  });
});
