import { addsNoFailure, hasOldFailures } from '../../../protocol/merging.ts';
import { type Head, isBad, removesTests, settingsNotesOf } from '../../head.ts';
import { shownResultOf } from '../../report/shown-result.ts';
import { needsFix, type Work } from '../../work.ts';
import type { Tone } from '../tone.ts';
import { passText } from './check-text.ts';
import { awaitedPcsText } from './wait-text.ts';

/** A result stays true when the base branch moves, but only for the two commits that it was about. */
export const verdictText = (head: Head): string =>
  head.isOld && !isBad(head) && !head.wait ? `${findingText(head)} (checked with an older base)` : findingText(head);

/** Each merge moves the base branch, and the mesh checks again before its own merge. So that is no cause for alarm. */
export function verdictToneOf(work: Work): Tone {
  const { head } = work;
  if (needsFix(work)) return 'act';
  if (head?.verdict !== 'passed' || isBad(head)) return 'warn';
  return head.isOld ? 'plain' : 'good';
}

export function findingText(head: Head): string {
  const { verdict, checkedBy } = head;
  const result = checkedBy?.result;
  if (head.wait) return `waits for ${awaitedPcsText(settingsNotesOf(head))} to test it`;
  if (removesTests(head)) return 'it removes tests';
  if (verdict === 'passed') return `its ${passText(shownResultOf(checkedBy)?.checks)}`;
  if (verdict !== 'failed') return { unverified: 'not verified', unchecked: 'not checked by the mesh' }[verdict];
  if (addsNoFailure(result ?? {})) return 'some tests already fail';
  // Tests that have not started do not fail.
  if (result?.testProblem && !hasOldFailures(result)) return 'not verified';
  const place = result?.pullRequest?.checks === 'passed' ? ' in the mesh' : '';
  return `its checks fail${result?.testProblem ? ', with and without the change' : place}`;
}
