/** Collects what a person needs to know about tests that fail without the change too. None of it decides anything. */

import { clip } from '../../base/lines.ts';
import { areEqual } from '../../protocol/tally.ts';
import { bareLinesOf, listErrors, listTestNames } from '../failure-lines.ts';
import { findStep, listSteps, type Results, type StepResult, skippedScriptsWarning, stepsOf } from '../results.ts';
import { compareSteps, totalsOf } from '../tally.ts';
import { findNewlyBlockedHost } from './blocked-hosts.ts';
import type { SuiteInput, SuiteJudgement } from './suite.ts';
import type { FailureReport, Verdict } from './verdict.ts';

/** The agent of `peer doctor --fix` gets this many. People see fewer. */
const maxNames = 200;

const listFailedTests = (step: StepResult | undefined): readonly string[] =>
  step?.type === 'failed'
    ? [...(step.failure.summary.unloadedFiles ?? []), ...listTestNames(bareLinesOf(step.failure))]
    : [];

export const listFailingOnBoth = (steps: readonly StepResult[], start: Results): readonly string[] => [
  ...new Set(
    steps.flatMap((step) => {
      const before = new Set(listFailedTests(findStep(start, step.id)));
      return listFailedTests(step).filter((name) => before.has(name));
    }),
  ),
];

/** Two commands may run the same tests, as `pytest` and a `make test` that calls it. One sign of that can be chance. */
function haveSameTests(a: StepResult, b: StepResult): boolean {
  const failedNames = new Set(listFailedTests(a));
  const signs = [
    a.folder === b.folder,
    a.tests !== null && areEqual(compareSteps(a, b)) && compareSteps(a, b).failed === 'same',
    listFailedTests(b).some((name) => failedNames.has(name)),
  ];
  return signs.filter(Boolean).length >= 2;
}

/**
 * People see only the first error, so it also quotes the install's warning. Most such scripts only print a message, so
 * the warning is worth nothing unless tests fail.
 */
function withSkippedScripts(errors: readonly string[], results: Results): string[] {
  const packages = new Set(Object.values(results).flatMap(({ skippedScripts = [] }) => skippedScripts));
  if (packages.size === 0) return [...errors];
  const [first, ...others] = errors;
  const warning = `npm warn ${skippedScriptsWarning}: ${[...packages].join(', ')}`;
  return [first === undefined ? warning : `${clip(first, 150)} (${warning})`, ...others];
}

/** `named` is the failure that the verdict names. It may be that of a step before the tests. */
export function collectOldFailures(
  suites: readonly SuiteJudgement[],
  named: FailureReport,
  input: SuiteInput,
): NonNullable<Verdict['oldFailures']> {
  const { change, start } = input;
  const strategies = suites.map(({ strategy }) => stepsOf(strategy, change));
  const steps = [...new Set(strategies.flat())];
  // The steps of one strategy are different tests, such as shards.
  const isRepeat = (step: StepResult): boolean =>
    strategies
      .slice(
        0,
        strategies.findIndex((strategy) => strategy.includes(step)),
      )
      .some((strategy) => strategy.some((other) => haveSameTests(other, step)));
  // Tests that lack a new download count as not run, whatever they print.
  const lacksDownload = (step: StepResult) => step.type === 'failed' && findNewlyBlockedHost(step, input);
  const { passed, failed } = totalsOf(steps.filter((step) => !isRepeat(step) && !lacksDownload(step)));
  const names = listFailingOnBoth(steps, start);
  const namedSteps = listSteps(change).filter(
    (step) => step.type === 'failed' && step.failure.command === named.command && step.folder === named.folder,
  );
  // If some tests pass, the step that failed before them may have nothing to do with their errors.
  const errors = [...(passed ? [] : namedSteps.slice(0, 1)), ...steps].flatMap((step) =>
    step.type === 'failed' ? listErrors(step.failure) : [],
  );
  return {
    passed,
    failed,
    names: names.slice(0, maxNames),
    omittedNames: Math.max(0, names.length - maxNames),
    errors: withSkippedScripts([...new Set(errors)], change),
  };
}
