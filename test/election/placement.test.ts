import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decline, findDecline, type Requirement } from '../../src/election/placement/eligibility.ts';
import { type Decliner, groupDeclines, rankBids } from '../../src/election/placement/placement.ts';
import { createBid, type ScoreInput } from '../../src/election/placement/score.ts';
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

const bidderOf = (overrides: Partial<Parameters<typeof findDecline>[1]> = {}) => ({
  specialties: ['general'],
  capacity: 1,
  running: 0,
  ...overrides,
});
const wants = (specialties: readonly string[], explicit = false): Requirement => ({ specialties, explicit });

const bidFor = ({ specialties }: Requirement, pc: Partial<ScoreInput> = {}): Bid =>
  createBid(specialties, { isUnfit: false, specialties: ['general'], freeSlots: 1, idleCores: 4, warm: false, ...pc });
const partsFor = (requirement: Requirement, bidder: Partial<ScoreInput> = {}): ScoreParts =>
  bidFor(requirement, bidder).parts;

const busy = decline({ code: 'busy', running: 1, capacity: 1 });
const scored = (score: number): Bid => ({ type: 'bid', score, parts: partsFor(wants([])) });
const ranked = (answers: readonly (readonly [PeerId, BidAnswer])[], tieBreak = 'task'): readonly PeerId[] =>
  rankBids(new Map(answers), tieBreak, new Set()).map(({ peer }) => peer);

describe('the score', () => {
  const worst: ScoreInput = { isUnfit: true, specialties: ['frontend'], freeSlots: 1, idleCores: 0, warm: false };
  const best: ScoreInput = { isUnfit: false, specialties: ['backend'], freeSlots: 1_000, idleCores: 1_000, warm: true };
  const criteria = ['isUnfit', 'specialties', 'freeSlots', 'idleCores', 'warm'] as const;
  const smallestStep = { isUnfit: false, specialties: ['general'], freeSlots: 2, idleCores: 1, warm: true };

  it.each(criteria)('lets the smallest lead in %s outweigh all later criteria', (criterion) => {
    const later = Object.fromEntries(criteria.slice(criteria.indexOf(criterion) + 1).map((name) => [name, best[name]]));
    const winner = bidFor(wants(['backend']), { ...worst, [criterion]: smallestStep[criterion] });
    expect(winner.score).toBeGreaterThan(bidFor(wants(['backend']), { ...worst, ...later }).score);
  });

  it('stays strictly between 0 and 1, which are kept for earlier work', () => {
    expect(bidFor(wants(['backend']), worst).score).toBeGreaterThan(0);
    expect(bidFor(wants(['backend']), best).score).toBeLessThan(1);
  });

  it('counts free slots, and not their share, up to eight', () => {
    expect([1, 4, 8, 9].map((freeSlots) => partsFor(wants([]), { freeSlots }).freeSlots * 8)).toEqual([1, 4, 8, 8]);
  });

  it('counts idle cores in powers of two, so that a little load changes nothing', () => {
    const levels = [0, 0.4, 1, 2, 6, 7.9, 8, 11, 16].map((idleCores) => partsFor(wants([]), { idleCores }).idleCores);
    expect(levels).toEqual([0, 0, 1, 2, 4, 4, 4, 4, 5].map((level) => level / 8));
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

  it('is always a bid that the previous release accepts', async () => {
    const specialties = fc.subarray(['general', 'backend', 'frontend', 'testing']);
    const pcs = fc.record({
      isUnfit: fc.boolean(),
      specialties,
      freeSlots: fc.integer({ min: 1, max: 1_000 }),
      idleCores: fc.double({ min: 0, max: 1_000, noNaN: true }),
      warm: fc.boolean(),
    });
    await fc.assert(
      fc.property(specialties, pcs, (required, pc) => {
        const bid = createBid(required, pc);
        expect(bidAnswerSchema.safeParse(bid).success).toBe(true);
        expect(Object.keys(bid.parts)).toEqual(expect.arrayContaining(['specialty', 'freeSlots', 'warm']));
      }),
    );
  });
});

describe('a requirement', () => {
  it('is a condition if a person set it, and a decline lists all missing specialties', () => {
    const answer = findDecline(
      wants(['backend', 'testing', 'devops'], true),
      bidderOf({ specialties: ['backend'] }),
      null,
    );
    expect(answer).toEqual(decline({ code: 'requires', missing: ['testing', 'devops'] }));
    expect(findDecline(wants(['backend'], true), bidderOf({ specialties: ['backend', 'testing'] }), null)).toBeNull();
  });

  it('only affects the score if it was inferred: a lone backend peer takes a testing task', () => {
    expect(findDecline(wants(['testing']), bidderOf({ specialties: ['backend'] }), null)).toBeNull();
    const answer = bidFor(wants(['testing']), { specialties: ['backend'] });
    expect(answer.parts.specialty).toBe(0);
    expect(ranked([[ada, answer]])).toEqual([ada]);
  });

  it('is reported before the load: a peer that can never take the task does not say that it is busy', () => {
    const answer = findDecline(wants(['testing'], true), bidderOf({ running: 1 }), null);
    expect(answer).toMatchObject({ type: 'decline', why: { code: 'requires' } });
  });

  it('is reported before an obstacle that a person could remove, which would not help this task', () => {
    const rejected = decline({ code: 'login-rejected', login: 'api-key', said: '401' });
    expect(findDecline(wants(['testing'], true), bidderOf(), rejected)).toMatchObject({ why: { code: 'requires' } });
    expect(findDecline(wants(['general'], true), bidderOf(), rejected)).toEqual(rejected);
  });
});

describe('a full peer', () => {
  it.each([
    [1, 1],
    [3, 2],
  ])('that runs %i attempts with a capacity of %i declines as busy', (running, capacity) => {
    expect(findDecline(wants([]), bidderOf({ running, capacity }), null)).toEqual(
      decline({ code: 'busy', running, capacity }),
    );
  });

  it('that has a capacity of 0 gives this as the reason, and not that it is busy', () => {
    expect(findDecline(wants([]), bidderOf({ capacity: 0 }), null)).toEqual(decline({ code: 'no-capacity' }));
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

  it('does not depend on the order of the answers', async () => {
    const answersArbitrary = fc.uniqueArray(
      fc.tuple(fc.constantFrom(...fivePeers), fc.constantFrom(0.2, 0.5, 0.8).map(scored)),
      { selector: ([peer]) => peer },
    );
    await fc.assert(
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
