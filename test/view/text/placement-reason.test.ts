import { expect, test } from 'vitest';
import type { BidJson } from '../../../src/view/task-json.ts';
import { explainPlacement } from '../../../src/view/text/placement/placement-reason.ts';
import { alpha, beta } from '../../peer/control/fake-service.ts';
import { step } from '../steps.ts';

const best = { fit: 1, specialty: 1, freeSlots: 1, idleCores: 1, warm: 1, success: 0.5 };
const bid = (peer: BidJson['peer'], score: number, parts: BidJson['parts']): BidJson => ({
  peer,
  score,
  parts,
  declined: null,
  decline: null,
});

test.each<[BidJson['parts'], string]>([
  [{ ...best, fit: 0, specialty: 0 }, "beta cannot run one of the repository's checks"],
  [{ ...best, specialty: 0, freeSlots: 0 }, 'its specialties match best'],
  [{ ...best, freeSlots: 0, idleCores: 0 }, 'it has more free slots'],
  [{ ...best, idleCores: 0, warm: 0 }, 'it has more idle cores'],
  [{ ...best, warm: 0 }, 'it already has a clone of the repository'],
  [{ specialty: 1, freeSlots: 1, warm: 1, success: 0 }, 'its bid was higher than that of beta'],
])('the winner against %o is explained by the first criterion that differs', (parts, reason) => {
  const task = step('Fix it', 1, { worker: alpha, bids: [bid(alpha, 0.9, best), bid(beta, 0.5, parts)] });
  expect(explainPlacement(task, (peer) => (peer === alpha ? 'alpha' : 'beta'))).toBe(`alpha: ${reason}`);
});
