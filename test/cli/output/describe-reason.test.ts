import { expect, test } from 'vitest';
import { describeExplanation } from '../../../src/cli/output/describe-reason.ts';
import type { Explanation } from '../../../src/view/reason.ts';

const finished: Explanation = {
  repository: 'acme/widgets',
  number: 7,
  title: 'Round the sum',
  isPull: false,
  isOpen: true,
  labels: ['peer'],
  watchLabel: 'peer',
  isPolled: true,
  reason: { type: 'finished' },
  refused: [],
};

test('a reopened issue with its label says that nothing will start, and names `/peer`', () => {
  expect(describeExplanation(finished, true, null)).toMatch(/Nothing will start.*label `peer`.*\n.*comment `\/peer`/);
});

test('a closed issue adds nothing to the description of its task', () => {
  expect(describeExplanation({ ...finished, isOpen: false }, true, null)).not.toMatch(/why|next/);
});
