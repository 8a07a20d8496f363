import { createHash } from 'node:crypto';
import { oneLine } from '../../base/lines.ts';

/** What a failed run has printed, in a form that can be compared with another run. */
export interface Failures {
  /** Each line that reports a failure, without what changes from run to run → the lines as they were printed. */
  readonly lines: ReadonlyMap<string, readonly string[]>;
  /** Of the whole output, without durations. */
  readonly digest: string;
}

/** How test runners, compilers and linters report one failure. They have no common format for programs. */
const reports = [
  // TAP, Go, unittest, pytest, jest, vitest, Maven, node:test, ava, Bun
  /^\s*(?:not ok\b|(?:--- )?FAIL(?:ED)?\b|ERROR\b|\[ERROR\]|[✖✗✘×●] |\(fail\))/,
  // mocha, PHPUnit, ExUnit, RSpec, minitest, .NET
  /^\s*(?:\d+\) \S|rspec \.\/|Failed \S+ \[|\w+#test_)/,
  // cargo, Gradle, ctest
  /\sFAILED$|\((?:Failed|SEGFAULT|Timeout)\)$/,
  // compilers, ESLint
  /\berror(?:\[\w+\]| [A-Z]+\d+)?: |^\s*\d+:\d+\s+error\s/,
];

const durations = /[([]?\b\d+(?:[.,]\d+)? ?(?:ms|s|sec|seconds?)\b[)\]]?|duration_ms:? [\d.]+|\d\d:\d\d:\d\d/g;
const temporaryPaths = /\/tmp\/\S+/g;
const mostLines = 5_000;

export class FailureCollector {
  readonly #lines = new Map<string, string[]>();
  readonly #hash = createHash('sha256');
  #count = 0;

  push(printed: string): void {
    const line = oneLine(printed, 500);
    const stable = line.replaceAll(durations, '').replaceAll(temporaryPaths, '').trim();
    this.#hash.update(`${stable}\n`);
    if (this.#count >= mostLines || !reports.some((pattern) => pattern.test(line))) return;
    this.#count += 1;
    // A change moves line numbers, and the numbers of tests.
    const key = stable.replaceAll(/\d+/g, '0');
    const same = this.#lines.get(key) ?? [];
    same.push(line);
    this.#lines.set(key, same);
  }

  end(): Failures {
    return { lines: this.#lines, digest: this.#hash.digest('hex') };
  }
}

export type Comparison =
  | { readonly type: 'same' | 'unclear' }
  | { readonly type: 'worse'; readonly added: readonly string[] };

/** Compares two failed runs of one command. */
export function compareFailures(change: Failures, base: Failures): Comparison {
  if (change.digest === base.digest) return { type: 'same' };
  if (change.lines.size === 0 || base.lines.size === 0) return { type: 'unclear' };
  const added = [...change.lines].flatMap(([key, lines]) => {
    const before = base.lines.get(key) ?? [];
    return lines.length > before.length ? lines.filter((line) => !before.includes(line)) : [];
  });
  return added.length === 0 ? { type: 'same' } : { type: 'worse', added };
}
