import { expect, test } from 'vitest';
import { inReviewOrder } from '../../src/git/workspace/review-order.ts';

test('the source comes first, then tests, documents, change logs and lock files', () => {
  const order = [
    'package.json',
    'src/block.js',
    'src/a.test.js',
    'README.md',
    'CHANGELOG.md',
    'go.sum',
    'package-lock.json',
  ];
  expect(inReviewOrder(order.toSorted())).toEqual(order);
});
