/** What a command's output says about the tests that it ran. */
export interface TestCount {
  /** The names of the ecosystems whose test runners have reported. */
  readonly ecosystems: readonly string[];
  /** Null if the runner names only packages, as `go test` does without `-v`. */
  readonly passed: number | null;
}

/**
 * The summary lines of test runners, which share no machine-readable format. The group `tests` counts tests, and each
 * other group counts those among them that did not pass.
 */
const summaryPatterns: Readonly<Record<string, readonly RegExp[]>> = {
  JavaScript: [
    // node:test and tape; mocha, ava and Bun; jest and vitest
    /[#ℹ] pass +(?<tests>\d+)$/,
    /(?:^|\s)(?<tests>\d+) (?:passing(?: \(|$)|tests? passed$|pass$)/,
    /\bTests:? +(?:\d+ \w+(?:,| \|) )*?(?:(?<tests>\d+) passed|\d+ (?:failed|skipped|todo)(?:, \d+ total| \(\d+\))$)/,
  ],
  Python: [
    // pytest; unittest, which reports the tests that did not pass on a second line
    /^[= ]*(?:\d+ \w+, )*?(?:(?<tests>\d+) passed.*|\d+ (?:failed|skipped|deselected)(?:, \d+ warnings?)?) in [\d.]+s/,
    /^Ran (?<tests>\d+) tests? in /,
    /^(?:OK|FAILED) \((?=\w+=)(?:failures=(?<failed>\d+))?[, ]*(?:errors=(?<errors>\d+))?[, ]*(?:skipped=(?<skipped>\d+))?/,
  ],
  Rust: [/(?:^test result: \w+\.|\d+ tests? run:) (?<tests>\d+) passed/],
  Go: [/^\s*--- (?:PASS: (?<one>)|SKIP: )/],
  Maven: [/Tests run: (?<tests>\d+), Failures: (?<failed>\d+), Errors: (?<errors>\d+), Skipped: (?<skipped>\d+)$/],
  CMake: [/^\d+% tests passed, (?<failed>\d+) tests? failed out of (?<tests>\d+)/],
  Ruby: [
    /^(?<tests>\d+) examples?, (?<failed>\d+) failures?(?:, (?<skipped>\d+) pending)?/,
    /^(?<tests>\d+) runs, \d+ assertions, (?<failed>\d+) failures, (?<errors>\d+) errors, (?<skipped>\d+) skips/,
  ],
  PHP: [/^OK \((?<tests>\d+) tests?,/, /^Tests: (?<tests>\d+), Assertions: \d+(?:.*Skipped: (?<skipped>\d+))?/],
  '.NET': [/! +- Failed: +\d+, Passed: +(?<tests>\d+)/],
};

/** Lines that show that tests have run, but not how many. */
const uncountedPatterns: Readonly<Record<string, RegExp>> = {
  Go: /^(?:ok|FAIL) +\S+ (?:\(cached\)|[\d.]+s)(?!.*\[no tests to run\])/,
  Gradle: /^(?:> Task )?\S*:test(?: FAILED| UP-TO-DATE| FROM-CACHE)?$/,
};

/** A passed test in the Test Anything Protocol. It counts only if no runner has printed a summary. */
const tapPattern = /^\s*ok (?!.*(?:# SKIP|# TODO|\[no tests to run\]))/i;

export class TestCounter {
  readonly #ecosystems = new Set<string>();
  #passed: number | null = null;
  #tapLineCount = 0;

  /** `line` has no control characters, and single spaces. */
  push(line: string): void {
    for (const [ecosystem, patterns] of Object.entries(summaryPatterns)) {
      const match = patterns.map((pattern) => pattern.exec(line)).find((one) => one !== null);
      if (match === undefined) continue;
      const { tests = '0', one, ...others } = match.groups ?? {};
      const notPassed = Object.values(others).reduce((sum, count) => sum + Number(count ?? 0), 0);
      this.#passed = (this.#passed ?? 0) + (one === undefined ? Number(tests) - notPassed : 1);
      this.#ecosystems.add(ecosystem);
    }
    for (const [ecosystem, pattern] of Object.entries(uncountedPatterns))
      if (pattern.test(line)) this.#ecosystems.add(ecosystem);
    if (tapPattern.test(line)) this.#tapLineCount += 1;
  }

  /** Returns null if the output has no known form. */
  end(): TestCount | null {
    if (this.#ecosystems.size === 0)
      return this.#tapLineCount === 0 ? null : { ecosystems: [], passed: this.#tapLineCount };
    return { ecosystems: [...this.#ecosystems], passed: this.#passed === null ? null : Math.max(0, this.#passed) };
  }
}
