/** What the results of a piece of work, also those of its earlier commits, have against a merge. */
import { isRowOf } from '../../protocol/checks.ts';
import { isRecheck, parsePullKey } from '../../protocol/values/task-key.ts';
import { classifyResult, harmlessResults, isChangeBlamed } from '../../protocol/watching/merging.ts';
import { type Head, hasRunChecks, holdCauseOf } from '../head.ts';
import type { TaskJson } from '../task-json.ts';

/** The steps of a piece of work, oldest first, and its newest commit. */
interface History {
  readonly steps: readonly TaskJson[];
  readonly head: Head | null;
}

const listSinceVerified = ({ steps }: History): readonly TaskJson[] =>
  steps.slice(steps.findLastIndex(({ result }) => result?.verified) + 1);

/** Whether the test results block the merge. An earlier commit's failure blocks until a later result shows a fix. */
export function isHeld(work: History | null): boolean {
  if (holdCauseOf(work?.head?.checkedBy) !== null) return true;
  if (work === null || work.head?.verdict === 'passed') return false;
  return listSinceVerified(work).some((step) => blamesChange(step) && !isFixedOnHead(step, work));
}

const blamesChange = (step: TaskJson): boolean => isChangeBlamed(classifyResult(step.result));

/** Whether each check that failed in `step` passes on the head. Only a check without tests, such as lint, qualifies. */
function isFixedOnHead(step: TaskJson, { head, steps }: History): boolean {
  const failed = step.result?.checks?.filter(({ result }) => result === 'failed') ?? [];
  if (classifyResult(step.result) !== 'failed' || step.result?.failedTests !== undefined || failed.length === 0)
    return false;
  if (mayOmitFailures(step)) return false;
  const { checks = [], omittedChecks, isUpdateBuilt } = head?.checkedBy?.result ?? {};
  // A command that failed earlier may be missing from `checks`. Either it is an install command, which is listed only
  // when it fails, or an agent has deleted the check. So a missing command counts as fixed only if the build has passed
  // (so the install worked) and no agent has pushed (so no agent deleted the check).
  const hasInstalled = isUpdateBuilt === true && steps.filter(hasRunChecks).every(isRecheck);
  // A command may also be missing because a result had no room for it, or for its whole name.
  const isAbridged = omittedChecks !== undefined || [...failed, ...checks].some(({ command }) => /^$|…/.test(command));
  return failed.every(({ command }) => {
    const onHead = checks.filter((check) => isRowOf(check, command));
    return onHead.length === 0
      ? hasInstalled && !isAbridged
      : onHead.every(({ result, tests }) => result === 'passed' && !tests);
  });
}

/** A result that is short of room lists a harmless check only after all that have failed. */
const mayOmitFailures = ({ result }: TaskJson): boolean =>
  result?.omittedChecks !== undefined && !result.checks?.some((check) => harmlessResults.includes(check.result));

export const removedTestsOf = (step: TaskJson | null | undefined): number => step?.result?.removedTests ?? 0;

/** Whether a test may have been removed because it had failed, in the mesh's checks or in CI. */
export function mayHideFailure(work: History): boolean {
  return listSinceVerified(work)
    .filter(hasRunChecks)
    .some((step, index, steps) => {
      const hasFailed = step.result?.verified === false && blamesChange(step) && !isFixedOnHead(step, work);
      const isRepair = parsePullKey(step.key)?.event.kind === 'checks';
      return hasFailed || (isRepair && removedTestsOf(step) > removedTestsOf(steps[index - 1]));
    });
}
