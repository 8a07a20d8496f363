/** Reads the names of tests and the first errors from the lines of a failed command. `judge/failures.ts` compares two commands. */
import { oneLine } from '../base/lines.ts';
import { memoize } from '../base/memoize.ts';
import { ecosystems } from '../ecosystems/table.ts';
import type { CommandFailure } from './results.ts';

/** Where a line is known to hold a test's name. ESLint's `✖ 3 problems` does not. */
export const testNamePattern =
  /(?<=^(?:not ok \d+|--- FAIL:|[✖✗✘×●]|\(fail\)|\d+\)|FAIL \S+ >) )(?!\d+ problems? ).*|(?<=^(?:FAILED|ERROR|SUBFAILED\b.*?) )\S+::\S+/;

/** Jest marks these like failed tests. */
const headings = ['Console', 'Test suite failed to run'];

/** Returns the name of the first test that these failure lines report. */
export const findTestName = (lines: readonly string[]): string | undefined =>
  lines
    .values()
    .map((line) => testNamePattern.exec(line)?.[0].replaceAll(/^- | \(?[\d.]+ ?m?s\)?$/g, ''))
    .find((name) => name && !headings.includes(name));

const otherNamePatterns = ecosystems.flatMap(({ failedTestNames = [] }) => failedTestNames);

/** Returns the names of the tests that these failure lines report, each once. */
export const listTestNames = memoize((lines: readonly string[]): readonly string[] => {
  const names = lines.flatMap((line) => findTestName([line]) ?? []);
  if (names.length > 0) return [...new Set(names)];
  return [...new Set(lines.flatMap((line) => otherNamePatterns.flatMap((one) => one.exec(line) ?? [])))];
});

/** The planner judges each failure dozens of times, and a failure may have 200,000 lines. So each pass is memoized. */
export const failureLinesOf = memoize(({ summary }: CommandFailure): readonly string[] => [
  ...new Set([...summary.failureLines.values()].flat()),
]);

const bareLineListsOf = memoize(({ summary }: CommandFailure) =>
  memoize((lines: readonly string[]) => lines.map((line) => summary.bareLines?.get(line) ?? line)),
);

/** Returns failure lines as the test runner has printed them, without a monorepo tool's prefix. */
export const bareLinesOf = (failure: CommandFailure, lines = failureLinesOf(failure)): readonly string[] =>
  bareLineListsOf(failure)(lines);

/**
 * Whether a test has run and failed, even if the output has no count. Go's `FAIL pkg [setup failed]` means that no test
 * of the package has run.
 */
export const namesFailedTest = memoize((failure: CommandFailure): boolean => {
  if (failure.stage !== 'test') return false;
  const lines = bareLinesOf(failure);
  const isPlainFailure = (line: string): boolean => /^FAIL(?:ED)?:? \S/.test(line) && !/\[\w+ failed\]$/.test(line);
  return findTestName(lines) !== undefined || lines.some(isPlainFailure);
});

/** Returns the keys of the failure lines with which a runner reports a test as soon as it fails. */
export function listFailedTestKeys({ stage, summary }: CommandFailure): readonly string[] {
  if (stage !== 'test' && stage !== 'check') return [];
  return summary.failedTestKeys ?? [];
}

/** Output without a known form of error usually ends with it. The last lines of `make` and npm only repeat the exit code. */
export function listErrors(failure: CommandFailure): readonly string[] {
  const { summary, tail } = failure;
  const lastLine = tail
    .split('\n')
    .findLast((line) => /\w/.test(line) && !/^make\b.*\*\*\*|^npm (?:error|ERR!|notice)/.test(line));
  const errors = summary.errors.length > 0 ? summary.errors : [failureLinesOf(failure)[0] ?? lastLine ?? []].flat();
  return errors.map((error) => oneLine(error, 300));
}

/** Node and Jest print the compared values below their message, which says little without them. */
export function describeFirstError(failure: CommandFailure): string | undefined {
  const [error] = listErrors(failure);
  if (error === undefined || !/:$|expect\(received\)/.test(error)) return error;
  const lines = failure.tail.split('\n').map(collapseSpaces);
  // In TAP, the message stands below its label.
  const start = lines.findIndex((line) => line.endsWith(error.replace(/^error: /, '')));
  const below = start === -1 ? [] : lines.slice(start + 1);
  const end = below.findIndex((line) => /^(?:at |code: |>? ?\d+ \|)/.test(line));
  const values = below.slice(0, Math.max(0, end)).filter((line) => line !== '' && line !== '+ actual - expected');
  return oneLine([error, ...values].join(' '), 300);
}

const collapseSpaces = (text: string): string => text.replaceAll(/\s+/g, ' ').trim();

/** The last lines of a failed build are often only the consequences of its first error. */
export function withFirstError(
  {
    summary: {
      errors: [first],
    },
  }: CommandFailure,
  excerpt: string,
): string {
  // The message of an error may have been joined to its location, so only its end is looked for.
  const isShown = first === undefined || collapseSpaces(excerpt).includes(first.split(' ').slice(-3).join(' '));
  return isShown ? excerpt : `${first}\n…\n${excerpt}`;
}

const oldLinesOf = memoize((failure: CommandFailure) =>
  memoize((added: readonly string[]) => {
    const addedLines = new Set(added);
    return { addedLines, oldLines: new Set(failureLinesOf(failure).filter((line) => !addedLines.has(line))) };
  }),
);

/** Leaves out the failures that are not `added`, each with the indented lines below it. They would bury the new ones. */
export function withoutOldFailures(failure: CommandFailure, output: string, added: readonly string[]): string {
  const { addedLines, oldLines } = oldLinesOf(failure)(added);
  let oldIndent = Infinity;
  const kept = output.split('\n').filter((line) => {
    const [text, indent] = [collapseSpaces(line), line.search(/\S/)];
    if (oldLines.has(text)) oldIndent = Math.min(indent, oldIndent);
    else if (addedLines.has(text) || (text !== '' && indent <= oldIndent)) oldIndent = Infinity;
    return oldIndent === Infinity;
  });
  return kept.join('\n').trim();
}
