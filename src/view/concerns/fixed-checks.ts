/** Whether a result that is not verified still shows that the checks which failed earlier have been fixed. */
import { isRowOf } from '../../protocol/checks.ts';
import type { CheckRow } from '../../protocol/result-details.ts';
import { compareCounts, countsOfRows, gainsAtLeast } from '../../protocol/tally.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { classifyResult, harmlessResults } from '../../protocol/watching/merging.ts';
import type { TaskJson } from '../task-json.ts';

export const listFailedRows = ({ result }: TaskJson): readonly CheckRow[] =>
  result?.checks?.filter(({ result }) => result === 'failed') ?? [];

/**
 * Whether each check that failed in `step` passes in `later`. Only a check without tests, such as lint, qualifies. `steps`
 * are all that have run the checks.
 */
export function isFixedBy(step: TaskJson, later: TaskJson | null, steps: readonly TaskJson[]): boolean {
  const failed = listFailedRows(step);
  if (classifyResult(step.result) !== 'failed' || step.result?.failedTests !== undefined || failed.length === 0)
    return false;
  if (mayOmitFailures(step)) return false;
  const { checks = [], isUpdateBuilt } = later?.result ?? {};
  // A command that failed earlier may be missing from `checks`. Either it is an install command, which is listed only
  // when it fails, or an agent has deleted the check. So a missing command counts as fixed only if the build has passed
  // (so the install worked) and no agent has pushed (so no agent deleted the check).
  const hasInstalled = isUpdateBuilt === true && steps.every(isRecheck);
  return failed.every(({ command }) => {
    const rows = checks.filter((check) => isRowOf(check, command));
    return rows.length === 0
      ? hasInstalled && !isAbridged(failed, later?.result ?? null)
      : rows.every(({ result, tests }) => result === 'passed' && !tests);
  });
}

/**
 * Whether `later` has skipped the change's own tests, and answers the failure in `step` as a pass would. The tests that have failed
 * must pass now, because they may be among the skipped or deselected ones.
 */
export function isFixedDespiteSkips({ result }: TaskJson, later: TaskJson): boolean {
  const { checks = [], failedTests } = result ?? {};
  const mayHideFailure = (row: CheckRow, laterRow: CheckRow): boolean => {
    if (row.command !== laterRow.command || (row.tests ?? row.skipped ?? failedTests) === undefined) return false;
    const tally = compareCounts(countsOfRows([row]), countsOfRows([laterRow]));
    const hasFailedTests = row.result === 'failed' && failedTests !== undefined;
    return tally.skipped === 'more' || (hasFailedTests && !gainsAtLeast(tally, failedTests.count));
  };
  return (
    classifyResult(later.result) === 'skipped' &&
    !later.result?.checks?.some((laterRow) => checks.some((row) => mayHideFailure(row, laterRow)))
  );
}

/** A result that is short of room lists a harmless check only after all that have failed. */
const mayOmitFailures = ({ result }: TaskJson): boolean =>
  result?.omittedChecks !== undefined && !result.checks?.some((check) => harmlessResults.includes(check.result));

/** Whether the checks that failed in `step` are fixed in a later result of the same PC, which waits for another command. */
export function isFixedBesideWait(step: TaskJson, { result }: TaskJson): boolean {
  const failed = listFailedRows(step);
  if (result === null || classifyResult(result) !== 'waiting' || mayOmitFailures(step) || failed.length === 0)
    return false;
  const { checks = [], removedTests } = result;
  // An install has a row only when it fails. Without the wait, this result would be a pass, which needs no row either.
  const hasPassed = checks.some((check) => check.result === 'passed') && removedTests === undefined;
  return failed.every(({ command }) => {
    const rows = checks.filter((row) => isRowOf(row, command));
    return rows.length === 0
      ? hasPassed && !isAbridged(failed, result)
      : rows.every((row) => row.result === 'passed' || row.result === 'fails-on-base');
  });
}

/** Whether a command may be missing because a result had no room for it, or for its whole name. */
const isAbridged = (failed: readonly CheckRow[], later: TaskJson['result']): boolean =>
  later?.omittedChecks !== undefined ||
  [...failed, ...(later?.checks ?? [])].some(({ command }) => /^$|…/.test(command));
