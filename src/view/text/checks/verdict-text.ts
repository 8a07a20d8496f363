import { type Head, isBad, removesTests } from '../../head.ts';
import type { Tone } from '../tone.ts';
import { passText } from './check-text.ts';

/** A result stays true when the base branch moves, but only for the two commits that it was about. */
export const verdictText = (head: Head): string =>
  head.isOld && !isBad(head) ? `${findingText(head)} (checked with an older base)` : findingText(head);

export function verdictToneOf(head: Head): Tone {
  if (isBad(head)) return 'act';
  return head.verdict === 'passed' && !head.isOld ? 'good' : 'warn';
}

export function findingText(head: Head): string {
  const { verdict, checkedBy } = head;
  const result = checkedBy?.result;
  if (removesTests(head)) return 'it removes tests';
  if (verdict === 'passed') return `its ${passText(result?.checks)}`;
  if (verdict !== 'failed') return { unverified: 'not verified', unchecked: 'not checked by the mesh' }[verdict];
  const place = result?.pullRequest?.checks === 'passed' ? ' in the mesh' : '';
  return `its checks fail${result?.testProblem ? ', with and without the change' : place}`;
}
