import { createHash } from 'node:crypto';

/** The output of a failed run, normalized for comparison with another run. */
export interface FailureSummary {
  /** The failure lines as they were printed, grouped by their normalized text. */
  readonly failureLines: ReadonlyMap<string, readonly string[]>;
  /** Hash of the whole output, with durations and temporary paths removed. */
  readonly digest: string;
  /** Whether the output points to a line of the sources, as that of a compiler or linter does. */
  readonly hasLocation: boolean;
}

/**
 * Patterns for a line that reports one failure. Test runners, compilers and linters share no machine-readable format.
 */
const failurePatterns = [
  // TAP, Go, unittest, pytest, jest, vitest, Maven, node:test, ava, Bun
  /^\s*(?:not ok\b|(?:--- )?FAIL(?:ED)?\b|ERROR\b|\[ERROR\]|[✖✗✘×●] |\(fail\))/,
  // mocha, PHPUnit, ExUnit, RSpec, minitest, .NET
  /^\s*(?:\d+\) \S|rspec \.\/|Failed \S+ \[|\w+#test_)/,
  // cargo, Gradle, ctest
  /\sFAILED$|\((?:Failed|SEGFAULT|Timeout)\)$/,
  // compilers, ESLint
  /\berror(?:\[\w+\]| [A-Z]+\d+)?: |^\s*\d+:\d+\s+error\s/,
  // linters of Python and Go; rustfmt, Prettier, Black and Ruff
  /^[\w./-]+\.\w+:\d+:(?!(?:\d+:)? (?:note|warning))|^(?:Diff in|\[warn\]|[wW]ould reformat:?) \S+\.\w+/,
];

const locationPattern =
  /^[\w./-]+\.\w+(?::\d+:|\(\d+,\d+\))|^(?:--> \S+|\d+:\d+ error |Diff in|\[warn\] |[wW]ould reformat)|:\[\d+,\d+\]/;
/** A linter that searches the whole checkout also finds the installed packages, which CI keeps elsewhere. */
const installedFilePattern = /^(?:\.\/)?\.venv\//;

const durationPattern = /[([]?\b\d+(?:[.,]\d+)? ?(?:ms|s|sec|seconds?)\b[)\]]?|duration_ms:? [\d.]+|\d\d:\d\d:\d\d/g;
const tempPathPattern = /\/tmp\/\S+/g;
const maxFailureLines = 5_000;

export class FailureCollector {
  readonly #lines = new Map<string, string[]>();
  readonly #hash = createHash('sha256');
  #failureLineCount = 0;
  #hasLocation = false;

  /** `line` has no control characters, and single spaces. */
  push(line: string): void {
    if (installedFilePattern.test(line)) return;
    this.#hasLocation ||= locationPattern.test(line);
    const normalized = line.replaceAll(durationPattern, '').replaceAll(tempPathPattern, '').trim();
    this.#hash.update(`${normalized}\n`);
    if (this.#failureLineCount >= maxFailureLines || !failurePatterns.some((pattern) => pattern.test(line))) return;
    this.#failureLineCount += 1;
    // Replace all numbers with 0, because a code change shifts line numbers and test numbers.
    const key = normalized.replaceAll(/\d+/g, '0');
    const linesForKey = this.#lines.get(key) ?? [];
    linesForKey.push(line);
    this.#lines.set(key, linesForKey);
  }

  end(): FailureSummary {
    return { failureLines: this.#lines, digest: this.#hash.digest('hex'), hasLocation: this.#hasLocation };
  }
}

/**
 * `same`: the change added no failure. `worse`: the change added the failure lines in `added`. `unclear`: the outputs
 * differ, but that with the change has no recognizable failure line.
 */
export type FailureComparison =
  | { readonly type: 'same' | 'unclear' }
  | { readonly type: 'worse'; readonly added: readonly string[] };

export function compareFailures(runWithChange: FailureSummary, runOnBase: FailureSummary): FailureComparison {
  if (runWithChange.digest === runOnBase.digest) return { type: 'same' };
  if (runWithChange.failureLines.size === 0) return { type: 'unclear' };
  const added = [...runWithChange.failureLines].flatMap(([key, lines]) => {
    const baseLines = runOnBase.failureLines.get(key) ?? [];
    return lines.length > baseLines.length ? lines.filter((line) => !baseLines.includes(line)) : [];
  });
  return added.length === 0 ? { type: 'same' } : { type: 'worse', added };
}
