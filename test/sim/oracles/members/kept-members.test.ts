import { expect, it } from 'vitest';
import { KeptMembers } from './kept-members.ts';

it.each([
  ['ada', 'a founder', [], 1],
  ['eva', 'invited by the removed PC, and listed', ['+eva'], 1],
  ['eva', 'invited by the removed PC, and not listed', [], 0],
  ['bea', 'removed', [], 0],
  ['fay', 'a PC that only had the key', [], 0],
])('I23 judges %s, which ends with another list: %s', (outsider, _, listed, count) => {
  const found: string[] = [];
  const oracle = new KeptMembers(['ada', 'bea'], (text) => found.push(text));
  oracle.invited('bea', 'cid');
  oracle.invited('bea', 'eva');
  oracle.removed('bea', ['+cid', '-bea', ...listed]);
  oracle.settled(new Map(['ada', 'bea', 'cid', 'eva', 'fay'].map((pc) => [pc, pc === outsider ? 'other' : 'same'])));
  expect(found).toHaveLength(count);
});
