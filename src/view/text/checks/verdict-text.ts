import { addsNoFailure, classifyResult, hasOldFailures } from '../../../protocol/watching/merging.ts';
import { type Head, hasWaitedInVain, holdCauseOf, isBad, removesTests, settingsNotesOf } from '../../concerns/head.ts';
import { shownResultOf } from '../../report/shown-result.ts';
import { needsFix, type Work } from '../../work.ts';
import { untestedText } from '../task-text.ts';
import type { Tone } from '../tone.ts';
import { noNewFailuresText, passText } from './check-text.ts';
import { testProblemText } from './test-problem-text.ts';
import { awaitedPcsText, objectionsText } from './wait-text.ts';

/** A result stays true when the base branch moves, but only for the two commits that it was about. */
export const verdictText = (head: Head): string =>
  head.isOld && !isBad(head) && head.objections.length === 0
    ? `${findingText(head)} (checked with an older base)`
    : findingText(head);

/** Each merge moves the base branch, and the mesh checks again before its own merge. So that is no cause for alarm. */
export function verdictToneOf(work: Work): Tone {
  const { head } = work;
  if (needsFix(work)) return 'act';
  if (head?.verdict !== 'passed' || isBad(head)) return 'warn';
  return head.isOld ? 'plain' : 'good';
}

/** Names work that needs a fix as its pull request does: it is "Not ready" only if the change or its CI is at fault. */
export const fixLabelOf = (work: Work): 'Not ready' | 'Not verified' =>
  needsFix(work) && holdCauseOf(work.head?.checkedBy) !== 'change' ? 'Not verified' : 'Not ready';

export const notVerifiedText = 'not verified';

/** Says why the head is not verified, if its result has a reason. */
export function findUnverifiedReason({ checkedBy }: Head): string | undefined {
  const { testProblem, untestedFile } = shownResultOf(checkedBy) ?? {};
  return testProblem ? testProblemText(testProblem) : untestedFile && untestedText(untestedFile);
}

/** Whether the head's own result has nothing against a merge, but an objection is open. */
const isContested = (head: Head): boolean => head.verdict === 'unverified' && head.objections.length > 0;

export function findingText(head: Head): string {
  const { verdict, checkedBy } = head;
  const result = checkedBy?.result;
  if (hasWaitedInVain(head)) return objectionsText(head.objections);
  if (head.wait) return `waits for ${awaitedPcsText(settingsNotesOf(head))} to test it`;
  if (removesTests(head)) return 'it removes tests';
  if (isContested(head)) return objectionsText(head.objections);
  if (classifyResult(result) === 'skipped') return 'its own tests were skipped';
  if (verdict === 'passed') return `its ${passText(shownResultOf(checkedBy)?.checks)}`;
  if (verdict !== 'failed') return { unverified: notVerifiedText, unchecked: 'not checked by the mesh' }[verdict];
  if (addsNoFailure(result ?? {})) return noNewFailuresText(result?.oldFailures);
  // Tests that have not started do not fail.
  if (result?.testProblem && !hasOldFailures(result)) return notVerifiedText;
  const place = result?.pullRequest?.checks === 'passed' ? ' in the mesh' : '';
  return `its checks fail${result?.testProblem ? ', with and without the change' : place}`;
}
