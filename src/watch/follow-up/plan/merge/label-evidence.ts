/** No person looks at an update that the merge label approves, so such an update must meet more conditions. */
import type { MergeReason } from '../../../../view/merge-reason.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { PlanInput } from '../input.ts';
import { isVerdictCurrent } from '../recheck.ts';
import type { ApprovalState } from './approval.ts';

export function* findLabelObstacle(input: PlanInput & { approval(): Rule<ApprovalState> }): Rule<MergeReason | null> {
  const state = yield* input.approval();
  if (state.type !== 'given' || state.approval.type !== 'label') return null;
  return (yield* findRevertedUpdate(input)) ?? findMissingEvidence(input);
}

/** After a revert, a bot may propose the same update again. Only a person's label can approve that update. */
function* findRevertedUpdate({ mergeLabel }: PlanInput): Rule<MergeReason | null> {
  const pull = mergeLabel?.by?.isBot ? yield* facts.sameUpdate() : null;
  if (pull === 'retry') return { type: 'forge-pending' };
  if (pull === 'not-comparable') return { type: 'update-not-compared' };
  return pull === null ? null : { type: 'update-reverted', pull };
}

function findMissingEvidence({ work, baseTip }: PlanInput): MergeReason | null {
  const result = work?.head?.checkedBy?.result;
  if (!result || result.verified || isBuiltWithoutTests(result)) return null;
  // An outdated result gets a recheck, which may pass. If the project has no tests, a recheck cannot help.
  return isVerdictCurrent(work, baseTip) || lacksTests(result) ? { type: 'update-unverified' } : null;
}

type Result = NonNullable<TaskJson['result']>;

const lacksTests = ({ verified, testProblem }: Result): boolean =>
  verified === null && (testProblem?.code ?? 'no-tests') === 'no-tests';

/** In a project without tests, a passing build is enough, provided that no other check has failed. */
const isBuiltWithoutTests = ({ isUpdateBuilt, checks = [] }: Result): boolean =>
  isUpdateBuilt === true &&
  checks.every(({ result }) => ['passed', 'no-tests', 'ci-only', 'untouched'].includes(result));
