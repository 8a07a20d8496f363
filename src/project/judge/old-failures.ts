/** Collects what a person needs to know about tests that fail without the change too. None of it decides anything. */
import { oneLine } from '../../base/lines.ts';
import { type CommandFailure, findStep, listSteps, type StepResult } from '../results.ts';
import { failureLinesOf, findTestName } from './failures.ts';
import { type SuiteInput, type SuiteJudgement, stepsOf, sumCounts } from './suite.ts';
import type { FailureReport, Verdict } from './verdict.ts';

/** The agent of `peer doctor --fix` gets this many. People see fewer. */
const maxNames = 200;

/** cargo, unittest, Gradle, Maven, .NET, and the headings of pytest, whose summary a project may switch off. */
const otherNamePatterns = [
  /(?<=^test ).+(?= \.\.\. FAILED$)/,
  /(?<=^(?:FAIL|ERROR): )\w+ \(\S+\)/,
  /^\S+ > .+(?= FAILED$)/,
  /(?<=^\[ERROR\] (?!Tests run:))\S+(?= .*<<< )/,
  /(?<=^Failed )\S+(?= \[)/,
  /(?<=^_+ ).+(?= _+$)/,
];

function listFailedTests(step: StepResult | undefined): readonly string[] {
  const lines = step?.type === 'failed' ? failureLinesOf(step.failure) : [];
  const names = lines.flatMap((line) => findTestName([line]) ?? []);
  return names.length > 0 ? names : lines.flatMap((line) => otherNamePatterns.flatMap((one) => one.exec(line) ?? []));
}

/** Output without a known form of error usually ends with it. The last line of `make` only repeats the exit code. */
function listErrors(failure: CommandFailure): readonly string[] {
  const { summary, tail } = failure;
  const lastLine = tail.split('\n').findLast((line) => /\w/.test(line) && !/^make\b.*\*\*\*/.test(line));
  const errors = summary.errors.length > 0 ? summary.errors : [failureLinesOf(failure)[0] ?? lastLine ?? []].flat();
  return errors.map((error) => oneLine(error, 300));
}

/** `named` is the failure that the verdict names. It may be that of a step before the tests. */
export function collectOldFailures(
  suites: readonly SuiteJudgement[],
  named: FailureReport,
  { change, start }: SuiteInput,
): NonNullable<Verdict['oldFailures']> {
  const steps = [...new Set(suites.flatMap(({ way }) => stepsOf(way, change)))];
  const counts = steps.map(({ tests }) => tests);
  const names = new Set(
    steps.flatMap((step) => {
      const before = new Set(listFailedTests(findStep(start, step.id)));
      return listFailedTests(step).filter((name) => before.has(name));
    }),
  );
  const namedSteps = listSteps(change).filter(
    (step) => step.type === 'failed' && step.failure.command === named.command && step.folder === named.folder,
  );
  // If some tests pass, the step that failed before them may have nothing to do with their errors.
  const haveTestsPassed = counts.some((count) => count?.passed);
  const errors = [...(haveTestsPassed ? [] : namedSteps.slice(0, 1)), ...steps].flatMap((step) =>
    step.type === 'failed' ? listErrors(step.failure) : [],
  );
  return {
    passed: sumCounts(counts, 'passed'),
    failed: sumCounts(counts, 'failed'),
    names: [...names].slice(0, maxNames),
    omittedNames: Math.max(0, names.size - maxNames),
    errors: [...new Set(errors)],
  };
}
