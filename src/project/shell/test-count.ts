import { ecosystems } from '../../ecosystems/table.ts';

/** What a command's output says about the tests that it ran. */
export interface TestCount {
  /** The names of the ecosystems whose test runners have reported. */
  readonly ecosystems: readonly string[];
  /** Null if the runner names only packages, as `go test` does without `-v`. */
  readonly passed: number | null;
}

/** A passed test in the Test Anything Protocol. It counts only if no runner has printed a summary. */
const tapPattern = /^\s*ok (?!.*(?:# SKIP|# TODO|\[no tests to run\]))/i;

export class TestCounter {
  readonly #ecosystems = new Set<string>();
  #passed: number | null = null;
  #tapLineCount = 0;

  /** `line` has no control characters, and single spaces. */
  push(line: string): void {
    for (const { name, summaryLines = [], uncountedLine } of ecosystems) {
      if (uncountedLine?.test(line)) this.#ecosystems.add(name);
      const match = summaryLines.map((pattern) => pattern.exec(line)).find((one) => one !== null);
      if (match === undefined) continue;
      const { tests = '0', one, ...others } = match.groups ?? {};
      const notPassed = Object.values(others).reduce((sum, count) => sum + Number(count ?? 0), 0);
      this.#passed = (this.#passed ?? 0) + (one === undefined ? Number(tests) - notPassed : 1);
      this.#ecosystems.add(name);
    }
    if (tapPattern.test(line)) this.#tapLineCount += 1;
  }

  /** Returns null if the output has no known form. */
  end(): TestCount | null {
    if (this.#ecosystems.size === 0)
      return this.#tapLineCount === 0 ? null : { ecosystems: [], passed: this.#tapLineCount };
    return { ecosystems: [...this.#ecosystems], passed: this.#passed === null ? null : Math.max(0, this.#passed) };
  }
}
