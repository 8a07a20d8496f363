/** The headline of a piece of work's newest commit. It adds what other PCs have found to the commit's own result. */
import { hasConcern } from '../../concerns/concerns.ts';
import { type Head, hasWaitedInVain, isBad, settingsNotesOf } from '../../concerns/head.ts';
import { maxVainTries, type Objection } from '../../concerns/objections.ts';
import { shownResultOf } from '../../report/shown-result.ts';
import { findMergeReason, findRepairState, isMerging, needsFix, type Work } from '../../work.ts';
import type { Tone } from '../tone.ts';
import { type Headline, headlineOfResult, headlineText, type ResultState, turnOf } from './headline.ts';
import { awaitedPcsText, objectionsText } from './wait-text.ts';

export const stateOfObjections = (objections: readonly Pick<Objection, 'type'>[]): ResultState =>
  objections.some(({ type }) => type === 'rejection') ? 'unconfirmed' : 'waiting';

export const awaitedTestText = (head: Head): string => `waits for ${awaitedPcsText(settingsNotesOf(head))} to test it`;

export function headlineOfHead(head: Head): Headline {
  const { verdict, checkedBy, objections, wait } = head;
  const result = shownResultOf(checkedBy);
  if (result === null) return { state: 'unchecked', fact: 'the mesh has not tested this commit' };
  if (wait && !hasWaitedInVain(head)) return { state: 'waiting', fact: `it ${awaitedTestText(head)}` };
  if (head.isContested) return { state: stateOfObjections(objections), fact: objectionsText(objections) };
  const own = headlineOfResult({ ...result, mustPass: checkedBy?.hasVerifyCommand });
  const ci = result.pullRequest?.checks;
  const differsFromCi = own.state === 'failed' ? ci === 'passed' : verdict === 'passed' && ci === 'failed';
  return differsFromCi ? { ...own, fact: `${own.fact} in the mesh` } : own;
}

/** A result stays true when the base branch moves, but only for the two commits that it was about. */
export function verdictText(head: Head): string {
  const text = headlineText(headlineOfHead(head));
  return head.isOld && !isBad(head) && head.objections.length === 0 ? `${text} (checked with an older base)` : text;
}

export function turnOfHead(head: Head, concerns: Work['concerns']): string | null {
  if (head.objections.some(({ vainTries }) => vainTries >= maxVainTries) && !isBad(head))
    return 'The checks give no result on that PC, so fix the cause there.';
  return turnOf(headlineOfHead(head), hasConcern(concerns, 'tests-failed'));
}

/** Says what a person should do before a merge. Null if that is only the review, or if it is the mesh's turn. */
export function findOwnersTurn(work: Work): string | null {
  const { head, waitsFor, concerns } = work;
  const isIdle = (waitsFor === 'review' || waitsFor === 'fix') && !isMerging(work) && findRepairState(work) === null;
  return head && isIdle ? turnOfHead(head, concerns) : null;
}

/** Each merge moves the base branch, and the mesh checks again before its own merge. So that is no cause for alarm. */
export function verdictToneOf(work: Work): Tone {
  const { head } = work;
  if (needsFix(work)) return 'act';
  if (head?.verdict !== 'passed' || isBad(head)) return 'warn';
  return head.isOld ? 'plain' : 'good';
}

/** Work that needs a fix without a failing result of the mesh has failed in CI. */
export const fixHeadlineOf = (work: Work): Headline =>
  work.head && needsFix(work) ? headlineOfHead(work.head) : { state: 'failed', fact: 'CI fails' };

/** The mesh has made the draft because of the result, so marking it as ready would not help. */
export const isHeldAsDraft = (work: Work): boolean =>
  (isBad(work.head) || work.head?.wait !== undefined) && findMergeReason(work) === 'draft';

/** Whether nothing blocks the merge, but the owner should do something first. "Merge it" would then be the wrong advice. */
export const isOnlyUpToOwner = (work: Work): boolean => findOwnersTurn(work) !== null && findMergeReason(work) === null;
