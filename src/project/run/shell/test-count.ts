import { ecosystems } from '../../../ecosystems/table.ts';

/** What a command's output says about the tests that it ran. */
export interface TestCount {
  /** The names of the ecosystems whose test runners have reported. */
  readonly ecosystems: readonly string[];
  /** Null if the runner names only packages, as `go test` does without `-v`. */
  readonly passed: number | null;
  /** Undefined if a runner does not tell, and no other has skipped a test. */
  readonly skipped?: number | undefined;
  /** Absent unless a runner has reported failures. */
  readonly failed?: number;
}

/** A passed test in the Test Anything Protocol. It counts only if no runner has printed a summary. */
const tapPattern = /^\s*ok (?!.*(?:# SKIP|# TODO|\[no tests to run\]))/i;

/** A skipped test in TAP, or in node:test's own format. Its summary leaves out a suite that is skipped as a whole. */
const skipMarkPattern = /^\s*(?:ok .*# SKIP|﹣ .* # )/i;

const tapFailurePattern = /^not ok\b(?!.*# (?:SKIP|TODO))/i;

interface Tally {
  readonly passed: number;
  readonly skipped: number;
  readonly failed: number;
}

const noTests: Tally = { passed: 0, skipped: 0, failed: 0 };
const plus = (tally: Tally, { passed = 0, skipped = 0, failed = 0 }: Partial<Tally>): Tally => ({
  passed: tally.passed + passed,
  skipped: tally.skipped + skipped,
  failed: tally.failed + failed,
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

function countMarks(marks: string): Tally {
  const count = (pattern: RegExp): number => marks.match(pattern)?.length ?? 0;
  return { passed: count(/\./g), skipped: count(/[sx]/g), failed: count(/[FE]/g) };
}

export class TestCounter {
  readonly #ecosystems = new Set<string>();
  readonly #countedEcosystems = new Set<string>();
  readonly #progress = new Map<string, Tally>();
  #total = noTests;
  #tap = noTests;

  /** `line` has no control characters and no prefix, and single spaces. */
  push(line: string): void {
    for (const { name, summaryLines = [], skipLines = [], failLines = [], progressLine, uncountedLine } of ecosystems) {
      if (uncountedLine?.test(line)) this.#ecosystems.add(name);
      const marks = progressLine?.exec(line)?.[1];
      if (marks !== undefined) this.#progress.set(name, plus(this.#progress.get(name) ?? noTests, countMarks(marks)));
      this.#total = plus(this.#total, {
        skipped: sumOf(readGroups(skipLines, line)),
        failed: sumOf(readGroups(failLines, line)),
      });
      const summary = readGroups(summaryLines, line);
      if (summary === null) continue;
      const { tests = 0, failed = 0, errors = 0, ...others } = summary;
      const skipped = sumOf(others);
      this.add(name, { passed: tests - failed - errors - skipped, skipped, failed: failed + errors });
    }
    this.#tap = plus(this.#tap, {
      passed: Number(tapPattern.test(line)),
      skipped: Number(skipMarkPattern.test(line)),
      failed: Number(tapFailurePattern.test(line)),
    });
  }

  add(ecosystem: string, tally: Partial<Tally>): void {
    this.#total = plus(this.#total, tally);
    this.#ecosystems.add(ecosystem);
    this.#countedEcosystems.add(ecosystem);
  }

  /** Returns null if the output has no known form. */
  end(): TestCount | null {
    for (const [name, tally] of this.#progress) if (!this.#countedEcosystems.has(name)) this.add(name, tally);
    const isTap = this.#ecosystems.size === 0;
    const { passed, failed } = isTap ? this.#tap : this.#total;
    if (isTap && passed + failed + this.#tap.skipped === 0) return null;
    const skipped = Math.max(this.#total.skipped, this.#tap.skipped);
    const haveAllCounted = this.#countedEcosystems.size === this.#ecosystems.size;
    return {
      ecosystems: [...this.#ecosystems],
      passed: isTap || this.#countedEcosystems.size > 0 ? Math.max(0, passed) : null,
      skipped: haveAllCounted || skipped > 0 ? skipped : undefined,
      ...(failed > 0 && { failed }),
    };
  }
}
