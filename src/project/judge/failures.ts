import { memoize } from '../../base/memoize.ts';
import { failureLinesOf, withFirstError } from '../failure-lines.ts';
import type { CommandFailure, FailedStep, FailureSummary, StepResult } from '../results.ts';
import { compareSteps } from '../tally.ts';
import type { FailureReport } from './verdict.ts';

const maxEarlierLines = 20;

/** A table of coverage can push the failing test out of the end of the output. */
export function toFailureReport(failure: CommandFailure, stepFolder: string, tail = failure.tail): FailureReport {
  const { command, folder = stepFolder, exitDescription } = failure;
  const shownText = tail.replaceAll(/\s+/g, ' ');
  const earlierLines = failureLinesOf(failure)
    .values()
    .filter((line) => !shownText.includes(line))
    .take(maxEarlierLines)
    .toArray();
  const output = earlierLines.length === 0 ? tail : [...earlierLines, '…', tail].join('\n');
  return { command, folder, exitDescription, output: withFirstError(failure, output) };
}

/**
 * `same`: the change adds no failure. `unclear`: the outputs do not tell. `worse`: the change adds the lines in `added`,
 * which is empty if only the runner's count shows the new failures.
 */
type Difference = { readonly type: 'same' | 'unclear' } | { readonly type: 'worse'; readonly added: readonly string[] };

const differencesOf = memoize((now: FailureSummary) =>
  memoize((before: FailureSummary) => findDifference(now, before)),
);

export const compareSummaries = (now: FailureSummary, before: FailureSummary): Difference => differencesOf(now)(before);

function findDifference(now: FailureSummary, before: FailureSummary): Difference {
  if (now.digest === before.digest) return { type: 'same' };
  if (now.failureLines.size === 0) return { type: 'unclear' };
  const added = [...now.failureLines].flatMap(([key, lines]) => {
    const oldLines = before.failureLines.get(key) ?? [];
    if (lines.length <= oldLines.length) return [];
    const known = new Set(oldLines);
    return lines.filter((line) => !known.has(line));
  });
  const all = [...new Set([...added, ...listRenumberedLines(now, before)])];
  return all.length === 0 ? { type: 'same' } : { type: 'worse', added: all };
}

function listRenumberedLines(
  { numberedLines }: FailureSummary,
  { numberedLines: old }: FailureSummary,
): readonly string[] {
  return old ? [...(numberedLines ?? [])].flatMap(([key, line]) => (old.has(key) ? [] : line)) : [];
}

/** If two runs of one commit have other numbers in the names of their failed tests, those are ports or times. */
export function withoutRandomNumbers(retried: StepResult, first: StepResult | undefined): StepResult {
  if (retried.type !== 'failed' || first?.type !== 'failed') return retried;
  const { summary } = retried.failure;
  if (listRenumberedLines(summary, first.failure.summary).length === 0) return retried;
  return { ...retried, failure: { ...retried.failure, summary: { ...summary, numberedLines: undefined } } };
}

/**
 * Equal failures prove nothing about tests that did not run. A test program may have aborted earlier, or a linter before
 * it may have failed. So tests are comparable only if both runs say how far they came.
 */
export function compareFailures(step: FailedStep, before: FailedStep): Difference {
  const { stage, summary } = step.failure;
  if (stage !== before.failure.stage) return { type: 'unclear' };
  const difference = compareSummaries(summary, before.failure.summary);
  const { failed, confirmsPasses } = compareSteps(before, step);
  // A run that was stopped has not counted all its failures.
  const failsMoreTests = failed === 'more' && before.failure.exitCode !== null;
  if (difference.type !== 'worse' && failsMoreTests) return { type: 'worse', added: [] };
  if (difference.type !== 'same' || (stage !== 'test' && before.tests === null)) return difference;
  return step.tests !== null && confirmsPasses ? difference : { type: 'unclear' };
}
