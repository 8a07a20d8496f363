import type { Ecosystem } from '../../../ecosystems/ecosystem.ts';
import { ecosystems, isTestFile } from '../../../ecosystems/table.ts';
import type { TestCount } from '../../results.ts';
import { matchesAny } from './matches-any.ts';

/** A passed test in the Test Anything Protocol. It counts only if no runner has printed a summary. */
const tapPattern = /^\s*ok (?!.*(?:# SKIP|# TODO|\[no tests to run\]))/i;

/** A skipped test or suite, in TAP or in node:test's own format. */
const skipMarkPattern = /^\s*(?:(?:not )?ok .*# SKIP|﹣ .* # )/i;
const todoMarkPattern = /^\s*(?:not )?ok .*# TODO/i;

/** This total of node:test leaves out a suite that is skipped as a whole. */
const skipTotalPattern = /^[#ℹ] skip(?:ped)? (\d+)$/;

/** The runners that have a `miscountedLine` print this total. QUnit marks skipped tests in the same way, and counts them right. */
const totalPattern = /^[#ℹ] tests \d+$/;

const tapFailurePattern = /^not ok\b(?!.*# (?:SKIP|TODO))/i;

const concernsRunner = matchesAny(
  ecosystems.flatMap((row) =>
    [
      row.summaryLines,
      row.skipLines,
      row.failLines,
      row.progressLine,
      row.uncountedLine,
      row.failedRunLine,
      row.failedFileLine,
      row.deselection?.countLine,
      row.deselection?.runLine,
      row.deselection?.shardLine,
      row.passMarksLine,
      row.silentFileLine,
      row.miscountedLine,
      row.passLine,
      row.nestedOutput?.start,
    ].flatMap((some) => some ?? []),
  ),
);

export interface Counted {
  readonly passed: number;
  readonly skipped: number;
  readonly failed: number;
}

const noTests: Counted = { passed: 0, skipped: 0, failed: 0 };
const plus = (counted: Counted, { passed = 0, skipped = 0, failed = 0 }: Partial<Counted>): Counted => ({
  passed: counted.passed + passed,
  skipped: counted.skipped + skipped,
  failed: counted.failed + failed,
});

/** Returns the numbers in the groups of the first pattern that matches. An empty group is one test. */
function readGroups(patterns: readonly RegExp[], line: string): Readonly<Record<string, number>> | null {
  const match = patterns.find((pattern) => pattern.test(line))?.exec(line);
  if (!match) return null;
  const groups = Object.entries(match.groups ?? {});
  return Object.fromEntries(groups.map(([name, text]) => [name, text === '' ? 1 : Number(text ?? 0)]));
}

const sumOf = (groups: Readonly<Record<string, number>> | null): number =>
  Object.values(groups ?? {}).reduce((sum, count) => sum + count, 0);

/** `u` is a failed subtest of pytest. */
function countMarks(marks: string): Counted {
  const count = (pattern: RegExp): number => marks.match(pattern)?.length ?? 0;
  return { passed: count(/\./g), skipped: count(/[sxX]/g), failed: count(/[FEu]/g) };
}

function toCounted(summary: Readonly<Record<string, number>>): Counted {
  const sumOfGroups = (pattern: RegExp): number =>
    Object.entries(summary).reduce((sum, [name, count]) => sum + (pattern.test(name) ? count : 0), 0);
  const [tests, failed] = [sumOfGroups(/^tests/), sumOfGroups(/^(?:failed|errors)/)];
  const skipped = sumOf(summary) - tests - failed;
  return { passed: tests - failed - skipped, skipped, failed };
}

const increment = (counts: Map<string, number>, name: string, by = 1) => counts.set(name, (counts.get(name) ?? 0) + by);

export class TestCounter {
  readonly #ecosystems = new Set<string>();
  readonly #countedEcosystems = new Set<string>();
  readonly #progress = new Map<string, Counted>();
  readonly #silentFiles: string[] = [];
  /** By ecosystem, how many lines have matched its `passLine`, and its `miscountedLine`. */
  readonly #passLines = new Map<string, number>();
  readonly #miscountedLines = new Map<string, number>();
  #hasTotal = false;
  /** Set while the output is that of a nested runner. */
  #nestedEnd: RegExp | undefined;
  #total = noTests;
  readonly #tap = { passed: 0, skipped: 0, failed: 0 };
  /** How many more lines mark a skip than the totals of skipped tests admit. */
  #unlistedSkips = 0;
  /** By ecosystem, the dots of its `passMarksLine`. */
  readonly #markedPasses = new Map<string, number>();
  readonly #deselection = { count: 0, runs: 0, isShard: false };
  #isLastSummaryRed = false;
  /** Set from a line about a failed file until the next line, which may have the count of the same run. */
  #followsFailedFile = false;
  #hasFailedFile = false;

  /** Whether the runner's final summary reports a failure. An earlier line may be that of a test which tests a runner. */
  get endsInFailure(): boolean {
    return this.#ecosystems.size === 0 ? this.#tap.failed > 0 || this.#hasFailedFile : this.#isLastSummaryRed;
  }

  /** `line` has no control characters and no prefix, and single spaces. */
  push(line: string): void {
    if (this.#nestedEnd?.test(line) === false) return;
    this.#nestedEnd = undefined;
    if (concernsRunner(line)) this.#readRunnerLine(line);
    else this.#followsFailedFile = false;
    this.#hasTotal ||= totalPattern.test(line);
    if (tapPattern.test(line)) this.#tap.passed += 1;
    const marksSkip = skipMarkPattern.test(line);
    if (marksSkip || todoMarkPattern.test(line)) this.#tap.skipped += 1;
    this.#unlistedSkips += Number(marksSkip) - Number(skipTotalPattern.exec(line)?.[1] ?? 0);
    if (tapFailurePattern.test(line)) this.#tap.failed += 1;
  }

  #readRunnerLine(line: string): void {
    for (const { name, summaryLines = [], skipLines = [], failLines = [], ...row } of ecosystems) {
      const { progressLine, uncountedLine, failedRunLine, silentFileLine, passLine, miscountedLine, nestedOutput } =
        row;
      if (nestedOutput?.start.test(line)) this.#nestedEnd = nestedOutput.end;
      if (passLine?.test(line)) increment(this.#passLines, name);
      if (miscountedLine?.test(line)) increment(this.#miscountedLines, name);
      // A group of tests may be named after the source file that it tests.
      const file = silentFileLine?.exec(line)?.[1];
      if (file !== undefined && isTestFile(file)) this.#silentFiles.push(file);
      if (row.deselection) this.#readDeselection(row.deselection, line);
      increment(this.#markedPasses, name, countMarks(row.passMarksLine?.exec(line)?.[1] ?? '').passed);
      if (uncountedLine?.test(line)) this.#ecosystems.add(name);
      const marks = progressLine?.exec(line)?.[1];
      if (marks !== undefined) this.#progress.set(name, plus(this.#progress.get(name) ?? noTests, countMarks(marks)));
      const failedInLine = sumOf(readGroups(failLines, line));
      this.#total = plus(this.#total, { skipped: sumOf(readGroups(skipLines, line)), failed: failedInLine });
      const summary = readGroups(summaryLines, line);
      const counted = toCounted(summary ?? {});
      if (summary) this.add(name, counted);
      if (failedRunLine?.test(line) ?? failedInLine + counted.failed > 0) this.#isLastSummaryRed = true;
      else if (failedRunLine === undefined && summary !== null && 'tests' in summary)
        this.#isLastSummaryRed = this.#followsFailedFile;
    }
    this.#followsFailedFile = ecosystems.some(({ failedFileLine }) => failedFileLine?.test(line));
    this.#hasFailedFile ||= this.#followsFailedFile;
    this.#isLastSummaryRed ||= this.#followsFailedFile;
  }

  #readDeselection({ countLine, runLine, shardLine }: NonNullable<Ecosystem['deselection']>, line: string): void {
    this.#deselection.count += Number(countLine.exec(line)?.[1] ?? 0);
    if (runLine.test(line)) this.#deselection.runs += 1;
    if (shardLine?.test(line)) this.#deselection.isShard = true;
  }

  /** For a runner that reports its result as data. */
  fail(): void {
    this.#isLastSummaryRed = true;
  }

  add(ecosystem: string, counted: Partial<Counted>): void {
    this.#total = plus(this.#total, counted);
    this.#ecosystems.add(ecosystem);
    this.#countedEcosystems.add(ecosystem);
  }

  /** The ecosystems whose tests have run, and have no count so far. */
  get uncountedEcosystems(): readonly string[] {
    return [...this.#ecosystems.difference(this.#countedEcosystems)];
  }

  /** Returns null if the output has no known form. */
  end(): TestCount | null {
    for (const [name, count] of this.#miscountedLines)
      if (this.#hasTotal && this.#countedEcosystems.has(name)) this.add(name, { passed: -count });
    for (const [name, passed] of this.#passLines)
      if (this.uncountedEcosystems.includes(name)) this.add(name, { passed });
    for (const [name, counted] of this.#progress) {
      if (this.#countedEcosystems.has(name)) continue;
      this.add(name, counted);
      this.#isLastSummaryRed ||= counted.failed > 0;
    }
    const isTap = this.#ecosystems.size === 0;
    const { passed, failed } = isTap ? this.#tap : this.#total;
    if (isTap && passed + failed + this.#tap.skipped === 0) return null;
    const skippedSuites = this.#hasTotal ? Math.max(0, this.#unlistedSkips) : 0;
    const skipped = Math.max(this.#total.skipped + skippedSuites, this.#tap.skipped);
    const leastPassed = Math.max(
      0,
      ...this.#countedEcosystems.values().map((name) => this.#markedPasses.get(name) ?? 0),
    );
    const { count: deselected, runs, isShard } = this.#deselection;
    const haveAllCounted = this.#countedEcosystems.size === this.#ecosystems.size;
    return {
      ecosystems: [...this.#ecosystems],
      passed: isTap || this.#countedEcosystems.size > 0 ? Math.max(leastPassed, passed) : null,
      skipped: haveAllCounted || skipped > 0 ? skipped : undefined,
      ...(runs === 1 && !isShard && { deselected }),
      ...(failed > 0 && { failed }),
      ...(this.#silentFiles.length > 0 && { silentFiles: this.#silentFiles }),
    };
  }
}
