/** Nobody looks at an update that the merge label approves. So it needs more evidence than one that a person approves. */

import type { MergeReason } from '../../../../view/merge-reason.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { isVerdictCurrent } from '../recheck.ts';
import { type PlanInput, type PullQuery, queryIfStale } from '../state.ts';
import type { ApprovalState } from './approval.ts';
import { gitRetryMs } from './heads.ts';

export function findLabelObstacle(input: PlanInput, state: ApprovalState): MergeReason | PullQuery | null {
  if (state.type !== 'given' || state.approval.type !== 'label') return null;
  return findRevertedUpdate(input) ?? findMissingEvidence(input);
}

/** After a revert, a bot may propose the same update again. A person who adds the label wants that. */
function findRevertedUpdate(input: PlanInput): MergeReason | PullQuery | null {
  if (!input.mergeLabel?.by?.isBot) return null;
  const pull = input.cache.queryResults.sameUpdate?.value ?? null;
  const query = queryIfStale(input, 'sameUpdate', input.pull.head, pull === 'unknown' ? gitRetryMs : Infinity);
  if (query !== null || pull === null) return query;
  if (typeof pull === 'number') return { type: 'update-reverted', pull };
  return { type: pull === 'unknown' ? 'forge-pending' : 'update-not-compared' };
}

function findMissingEvidence({ work, baseTip }: PlanInput): MergeReason | null {
  const result = work?.head?.checkedBy?.result;
  if (!result || result.verified || isBuiltWithoutTests(result)) return null;
  // A recheck may get past a failure or a failed download. It is not worth a run after each merge to look for new tests.
  return isVerdictCurrent(work, baseTip) || lacksTests(result) ? { type: 'update-unverified' } : null;
}

type Result = NonNullable<TaskJson['result']>;

const lacksTests = ({ verified, testProblem }: Result): boolean =>
  verified === null && (testProblem?.code ?? 'no-tests') === 'no-tests';

/** Every other check that the mesh can run must have passed too. */
const isBuiltWithoutTests = ({ isUpdateBuilt, checks = [] }: Result): boolean =>
  isUpdateBuilt === true &&
  checks.every(({ result }) => ['passed', 'no-tests', 'ci-only', 'untouched'].includes(result));
