import { ecosystems } from '../../ecosystems/table.ts';

/** What a command's output says about the tests that it ran. */
export interface TestCount {
  /** The names of the ecosystems whose test runners have reported. */
  readonly ecosystems: readonly string[];
  /** Null if the runner names only packages, as `go test` does without `-v`. */
  readonly passed: number | null;
  /** Undefined if a runner does not tell, and no other has skipped a test. */
  readonly skipped?: number | undefined;
}

/** A passed test in the Test Anything Protocol. It counts only if no runner has printed a summary. */
const tapPattern = /^\s*ok (?!.*(?:# SKIP|# TODO|\[no tests to run\]))/i;

/** A skipped test in TAP, or in node:test's own format. Its summary leaves out a suite that is skipped as a whole. */
const skipMarkPattern = /^\s*(?:ok .*# SKIP|﹣ .* # )/i;

const firstMatch = (patterns: readonly RegExp[], line: string) =>
  patterns.map((pattern) => pattern.exec(line)).find((match) => match !== null);

export class TestCounter {
  readonly #ecosystems = new Set<string>();
  readonly #countedEcosystems = new Set<string>();
  #passed = 0;
  #skipped = 0;
  #tapLineCount = 0;
  #skipMarkCount = 0;

  /** `line` has no control characters, and single spaces. */
  push(line: string): void {
    for (const { name, summaryLines = [], skipLines = [], uncountedLine } of ecosystems) {
      if (uncountedLine?.test(line)) this.#ecosystems.add(name);
      const skip = firstMatch(skipLines, line);
      if (skip !== undefined) this.#skipped += Number(skip.groups?.skipped ?? 1);
      const match = firstMatch(summaryLines, line);
      if (match === undefined) continue;
      const { tests = '0', one, ...others } = match.groups ?? {};
      const notPassed = Object.values(others).reduce((sum, count) => sum + Number(count ?? 0), 0);
      this.#passed += one === undefined ? Number(tests) - notPassed : 1;
      this.#skipped += Number(match.groups?.skipped ?? 0);
      this.#ecosystems.add(name);
      this.#countedEcosystems.add(name);
    }
    if (tapPattern.test(line)) this.#tapLineCount += 1;
    if (skipMarkPattern.test(line)) this.#skipMarkCount += 1;
  }

  /** Returns null if the output has no known form. */
  end(): TestCount | null {
    const skipped = Math.max(this.#skipped, this.#skipMarkCount);
    if (this.#ecosystems.size === 0)
      return this.#tapLineCount + this.#skipMarkCount === 0
        ? null
        : { ecosystems: [], passed: this.#tapLineCount, skipped };
    const haveAllCounted = this.#countedEcosystems.size === this.#ecosystems.size;
    return {
      ecosystems: [...this.#ecosystems],
      passed: this.#countedEcosystems.size === 0 ? null : Math.max(0, this.#passed),
      skipped: haveAllCounted || skipped > 0 ? skipped : undefined,
    };
  }
}
