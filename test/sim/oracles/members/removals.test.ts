import { expect, it } from 'vitest';
import { LastingRemovals } from './removals.ts';

/** What the oracle reports after ada has removed dan, and `then` has happened. */
function findings(then: (oracle: LastingRemovals) => void): readonly string[] {
  const found: string[] = [];
  const oracle = new LastingRemovals((text) => found.push(text));
  oracle.removed('ada', 'dan', ['+ada', '+bea', '-dan']);
  then(oracle);
  return found;
}

it('I21 is violated if a removed PC is a member again without a later invitation', () => {
  const showsDan = (oracle: LastingRemovals): void => oracle.shows('ada', ['+ada', '+bea', '+dan']);
  expect(findings(showsDan)).toContain('dan was removed, and is a member again for ada');
  const isInvited = (oracle: LastingRemovals): void => {
    oracle.invited('bea', 'dan');
    showsDan(oracle);
  };
  expect(findings(isInvited)).toEqual([]);
});

it.each([
  ['dan', 1],
  ['bea', 0],
])('I21 judges a new member by who has invited it: %s', (by, count) => {
  const found = findings((oracle) => {
    oracle.invited(by, 'eva');
    oracle.shows('ada', ['+ada', '+bea', '+eva', '-dan']);
  });
  expect(found).toHaveLength(count);
});
