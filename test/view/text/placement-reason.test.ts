import { expect, test } from 'vitest';
import { createBid, generalistMatch } from '../../../src/election/placement/score.ts';
import type { BidJson } from '../../../src/view/task-json.ts';
import { bidText } from '../../../src/view/text/placement/auction-text.ts';
import { explainPlacement } from '../../../src/view/text/placement/placement-reason.ts';
import { alpha, beta } from '../../peer/control/fake-service.ts';
import { step } from '../steps.ts';

const best = { fit: 1, specialty: 1, freeSlots: 1, idleCores: 1, warm: 1 };
const bid = (peer: BidJson['peer'], score: number, parts: BidJson['parts']): BidJson => ({
  peer,
  score,
  parts,
  declined: null,
  decline: null,
});

test.each<[BidJson['parts'], string]>([
  [{ ...best, fit: 0, specialty: 0 }, "beta cannot run one of the repository's checks"],
  [{ ...best, specialty: 0, freeSlots: 0 }, 'the task needs no specialty, and it is a generalist'],
  [{ ...best, freeSlots: 0, idleCores: 0 }, 'it has more free slots'],
  [{ ...best, idleCores: 0, warm: 0 }, 'it has more idle cores'],
  [{ ...best, warm: 0 }, 'it already has a clone of the repository'],
  [{ specialty: 1, freeSlots: 1, warm: 1 }, 'its bid was higher than that of beta'],
])('the winner against %o is explained by the first criterion that differs', (parts, reason) => {
  const task = step('Fix it', 1, { requires: [], worker: alpha, bids: [bid(alpha, 0.9, best), bid(beta, 0.5, parts)] });
  expect(explainPlacement(task, (peer) => (peer === alpha ? 'alpha' : 'beta'))).toBe(`alpha: ${reason}`);
});

test.each([
  [generalistMatch, 'it is a generalist, and no backend specialist was available'],
  [1, 'it offers backend'],
])('a winner whose specialty matches by %d is explained with "%s"', (specialty, reason) => {
  const bids = [bid(alpha, 0.9, { ...best, specialty }), bid(beta, 0.5, { ...best, specialty: 0 })];
  const task = step('Fix it', 1, { requires: ['backend'], worker: alpha, bids });
  expect(explainPlacement(task, () => 'alpha')).toBe(`alpha: ${reason}`);
});

test.each<[readonly string[], Partial<Parameters<typeof createBid>[1]>, string]>([
  [['backend'], { specialties: ['backend'] }, 'offers backend, 1 free slot, about 4 idle cores'],
  [['backend'], { freeSlots: 9, idleCores: 0 }, 'is a generalist, 8 free slots or more, no idle core'],
  [['backend'], { specialties: ['devops'], idleCores: 1 }, 'does not offer backend, 1 free slot, about 1 idle core'],
  [
    [],
    { specialties: ['devops'], warm: true },
    'specializes in other work, 1 free slot, about 4 idle cores, has a clone',
  ],
])('a bid for %j by %o has counts, and not scores', (requires, pc, text) => {
  const usual = { isUnfit: false, specialties: ['general'], freeSlots: 1, idleCores: 4, warm: false };
  const { score, parts } = createBid(requires, { ...usual, ...pc });
  expect(bidText(bid(alpha, score, { ...parts }), requires)).toBe(text);
});
