import { removesMore } from '../../protocol/tally.ts';
import { isRecheck, parsePullKey } from '../../protocol/values/task-key.ts';
import { classifyResult, isChangeBlamed } from '../../protocol/watching/merging.ts';
import type { TaskJson } from '../task-json.ts';
import { isFixedBy, isFixedDespiteSkips } from './fixed-checks.ts';
import { type Head, hasRunChecks, holdCauseOf } from './head.ts';

/** The steps of a piece of work, oldest first, and its newest commit. */
interface History {
  readonly steps: readonly TaskJson[];
  readonly head: Head | null;
}

/** The steps whose failures no later pass has answered. */
const listSinceVerified = ({ steps }: History): readonly TaskJson[] =>
  steps
    .slice(steps.findLastIndex(({ result }) => result?.verified) + 1)
    .filter((step, index, open) => !open.slice(index + 1).some((later) => isFixedDespiteSkips(step, later)));

/** Whether the test results block the merge. An earlier commit's failure blocks until a later result shows a fix. */
export function isHeld(work: History | null): boolean {
  if (holdCauseOf(work?.head?.checkedBy) !== null) return true;
  if (work === null || work.head?.checkedBy?.result?.verified) return false;
  return listSinceVerified(work).some((step) => blamesChange(step) && !isFixedOnHead(step, work));
}

const blamesChange = (step: TaskJson): boolean => isChangeBlamed(classifyResult(step.result));

const isFixedOnHead = (step: TaskJson, { head, steps }: History): boolean =>
  isFixedBy(step, head?.checkedBy ?? null, steps.filter(hasRunChecks));

/** Whether the last commit of an agent has had old failures. Otherwise, only a recheck has found that the base branch is broken. */
export const wasPublishedWithOldFailures = (steps: readonly TaskJson[]): boolean =>
  holdCauseOf(steps.findLast((step) => hasRunChecks(step) && !isRecheck(step))) === 'base';

export const removedTestsOf = (step: TaskJson | null | undefined): number => step?.result?.removedTests ?? 0;

/** Whether a test may have been removed because it had failed, in the mesh's checks or in CI. */
export function mayHideFailure(work: History): boolean {
  // The pass of another PC says nothing about the test that has failed.
  if (work.head?.objections.some(({ type, step }) => type === 'rejection' && !isFixedOnHead(step, work))) return true;
  return listSinceVerified(work)
    .filter(hasRunChecks)
    .some((step, index, steps) => {
      const hasFailed = step.result?.verified === false && blamesChange(step) && !isFixedOnHead(step, work);
      const isRepair = parsePullKey(step.key)?.event.kind === 'checks';
      return hasFailed || (isRepair && removesMore(removedTestsOf(steps[index - 1]), removedTestsOf(step)));
    });
}
