import { createHash } from 'node:crypto';

/** The output of a failed run, normalized for comparison with another run. */
export interface FailureSummary {
  /** The failure lines as they were printed, grouped by their normalized text. */
  readonly failureLines: ReadonlyMap<string, readonly string[]>;
  /** Hash of the whole output, with durations and temporary paths removed. */
  readonly digest: string;
  /** Whether the output points to a line of the sources, as that of a compiler or linter does. */
  readonly hasLocation: boolean;
  /** Whether a connection to another host has broken, or that host was out of order. */
  readonly hasFailedDownload?: boolean;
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

const remoteUrlPattern = /https?:\/\/(?!localhost|127\.|\[::1)|HTTPSConnectionPool|^(?:npm (?:error|ERR!)|curl:) /;
/** A 404 is not among them: the change may have named a package that does not exist. */
const brokenConnectionPattern =
  /\b(?:E(?:CONNRESET|CONNREFUSED|TIMEDOUT|AI_AGAIN|50[234])|EOF|(?:50[234]|429)(?![.:/\d])|dial tcp|connection (?:reset|refused)|timed out|timeout|Could not resolve host|Max retries exceeded|error sending request)\b/i;

const durationPattern = /[([]?\b\d+(?:[.,]\d+)? ?(?:ms|s|sec|seconds?)\b[)\]]?|duration_ms:? [\d.]+|\d\d:\d\d:\d\d/g;
const tempPathPattern = /\/tmp\/\S+/g;
const maxFailureLines = 5_000;

export class FailureCollector {
  readonly #lines = new Map<string, string[]>();
  readonly #hash = createHash('sha256');
  #failureLineCount = 0;
  #hasLocation = false;
  #hasFailedDownload = false;

  /** `line` has no control characters, and single spaces. */
  push(line: string): void {
    if (installedFilePattern.test(line)) return;
    // Go reports it at the line of the import. A warning or a retry is not the end of a download.
    if (remoteUrlPattern.test(line) && brokenConnectionPattern.test(line) && !/\bwarn|retrying/i.test(line)) {
      this.#hasFailedDownload = true;
      if (!/^\s*(?:not ok|(?:--- )?FAIL|[✖✗✘×●])/.test(line)) return;
    }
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
    return {
      failureLines: this.#lines,
      digest: this.#hash.digest('hex'),
      hasLocation: this.#hasLocation,
      hasFailedDownload: this.#hasFailedDownload,
    };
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
