import { createHash, hash } from 'node:crypto';
import { posix } from 'node:path';
import { EvidenceLimits } from '../../../base/evidence-limits.ts';
import { listTestNames, testNamePattern } from '../../failure-lines.ts';
import type { FailureSummary } from '../../results.ts';
import { matchesAny } from './matches-any.ts';

/**
 * Patterns for a line that reports one failure. Test runners, compilers and linters share no machine-readable format.
 */
const isFailureLine = matchesAny([
  // TAP, Go, unittest, pytest, jest, vitest, Maven, node:test, ava, Bun
  /^\s*(?:not ok\b(?!.*# TODO)|(?:--- )?FAIL(?:ED)?\b|SUBFAILED\b|ERROR\b|\[ERROR\]|[✖✗✘×●] (?!failing tests:|Console$)|\(fail\))/,
  // mocha, PHPUnit, ExUnit, RSpec, minitest, .NET
  /^\s*(?:\d+\) \S|rspec \.\/|Failed \S+ \[|\w+#test_)/,
  // cargo, Gradle
  /\sFAILED$/,
  // ctest, which appends a test's labels; cargo-nextest
  /^\d+ - .+ \((?!Skipped|Disabled)[A-Z][A-Za-z _]+\)|^(?:TIMEOUT|SIG[A-Z]+) \[ ?[\d.]+s\] /,
  // pytest, pytest-xdist and unittest with `-v`, long before their summary
  /^\S+::\S.* FAILED \[ ?\d+%\]$|^\[gw\d+\] \[ ?\d+%\] FAILED |\) \.\.\. FAIL$/,
  // pytest's heading of a failed test. `_ _ _` only divides its traceback.
  /^_+ (?!_ )\S.* _+$/,
  // compilers, ESLint
  /\berror(?:\[\w+\]| [A-Z]+\d+)?: |^\s*\d+:\d+\s+error\s/,
  // linters of Python and Go; rustfmt, Prettier, Black and Ruff
  /^[\w./-]+\.\w+:\d+:(?!(?:\d+:)? (?:note|warning))|^(?:Diff in|\[warn\]|[wW]ould reformat:?) \S+\.\w+/,
]);

/** The exact forms in which runners report a test. A passing test may log a word such as `FAILED` too. */
const isFailedTestLine = matchesAny([
  /^(?:not ok\b(?!.*# (?:TODO|SKIP))|--- FAIL: |[✖✗✘×●] (?!Console$|\d+ problems? )|\(fail\)|\d+\) |Failed \S+ \[)/,
  /^FAIL (?:\S+ )?\S+\.[cm]?[jt]sx?\b|^FAIL: \w+ \(|^(?:\[gw\d+\] \[ ?\d+%\] )?FAILED \S+::|^SUBFAILED\b.* \S+::/,
  / \.\.\. FAIL(?:ED)?$|^\S+(?:::| > )\S.* FAILED(?: \[ ?\d+%\])?$/,
]);

/** The summaries of unittest and Cargo name no failure, and their words change with their numbers. */
const summaryPattern = /^FAILED \((?:failures|errors)=\d|^error: \d+ targets? failed:$/;

/** The name of a passed test may have any words, such as `prints error: no cart`. */
const passedTestPattern = /^\s*[✓✔√] /;

const locationPattern =
  /^[\w./-]+\.\w+(?::\d+:|\(\d+,\d+\))|^(?:--> \S+|\d+:\d+ error |Diff in|\[warn\] |[wW]ould reformat)|:\[\d+,\d+\]/;
/** A linter that searches the whole checkout also finds the installed packages, which CI keeps elsewhere. */
const installedFilePattern = /^(?:\.\/)?\.venv\//;

/** Tests have servers on loopback. Only the path of a Python index shows that such an address is a registry. */
const remoteUrlPattern =
  /https?:\/\/(?!localhost|127\.|\[::1)|HTTPSConnectionPool|\/simple\/[\w.-]+\/|^(?:npm (?:error|ERR!)|curl:) /;
/** A 404 is not among them: the change may have named a package that does not exist. */
const brokenConnectionPattern =
  /\b(?:E(?:CONNRESET|CONNREFUSED|TIMEDOUT|AI_AGAIN|50[234])|EOF|(?:50[234]|429)(?![.:/\d])|dial tcp|connection (?:reset|refused)|timed out|timeout|Could not resolve host|Max retries exceeded|error sending request)\b/i;

/** Next.js names neither the URL nor the cause in its error. It rejects an unknown font before any request. */
const failedFontPattern = /Failed to fetch `[^`]+` from Google Fonts/;

/** After its last retry, pip says only that it has found no version. */
const lastRetryPattern = /Retrying \(Retry\(total=0,.* after connection broken/;
const hostPattern = /(?:https?:\/\/(?:[^\s/@]+@)?|host=')([\w.-]+(?::\d+)?)/;

const durationPattern = /[([]?\b\d+(?:[.,]\d+)? ?(?:ms|s|sec|seconds?)\b[)\]]?|duration_ms:? [\d.]+|\d\d:\d\d:\d\d/g;
const progressPattern = /\[(?: ?\d+%|gw\d+)\]/g;
/** A path in the clone has lost its leading folders by now. */
const tempPathPattern = /(?:\/|(?<![\w.-]))tmp\/\S+/g;
const relativeTempPathPattern = /(?<![\w./-])(?:[\w.-]+\/)*tmp\/\S+/g;

/** A number that is not part of a word such as `ipv6`, or an address or a hash. */
const numberPattern = /\b(?:0x[\da-f]+|[\da-f]{7,}\b|\d+)|\d{4,}/g;

/**
 * A change shifts line numbers and the numbers of tests. Those in a name stay: `returns 404` is not `returns 500`. So does
 * the file of a relative temporary path, as in `test_ignored[tmp/a.log]`. The folders above that file may be random.
 */
function toKey(line: string, bare: string): string {
  const name = testNamePattern.exec(bare)?.[0];
  if (name === undefined) return line.replaceAll(numberPattern, '0');
  const numbersInName = testNamePattern.exec(normalize(bare))?.[0].match(/(?<![\w:])\d{1,3}\b/g) ?? [];
  const pathsInName = name.match(relativeTempPathPattern) ?? [];
  const withFiles = [line, ...pathsInName.map((path) => posix.basename(path))].join(' ');
  return [withFiles.replaceAll(numberPattern, '0'), ...numbersInName].join(' ');
}

/** A year or an id, also in `test_year_2024`. A line number and a fraction are none, and neither is a part of a hash. */
const longNumberPattern = /(?<![\d:.])\d{4,}/g;
const hashPattern = /\b0x[\da-f]+|\b(?=\d*[a-f])[\da-f]{7,}\b/g;

const listLongNumbers = (bare: string): readonly string[] =>
  listTestNames([normalize(bare)]).flatMap((name) => name.replaceAll(hashPattern, '').match(longNumberPattern) ?? []);

const normalize = (line: string): string =>
  line.replaceAll(durationPattern, '').replaceAll(progressPattern, '').replaceAll(tempPathPattern, '').trim();

export class FailureCollector {
  readonly #lines = new Map<string, string[]>();
  readonly #failedTestKeys = new Set<string>();
  readonly #numberedLines = new Map<string, string>();
  readonly #hash = createHash('sha256');
  readonly #bareLines = new Map<string, string>();
  /** Beyond the limit, lines are only counted. */
  failureLineCount = 0;
  #unhashed = '';
  #hasLocation = false;
  #hasFailedDownload = false;
  #failedHost: string | undefined;
  #hasRetried = false;
  /** The start of the line of the last Rust test. */
  #rustTest: string | undefined;

  /**
   * `line` has no control characters, and single spaces. `bare` is the same without a monorepo tool's prefix. Both are
   * only the start of a long line, and `whole` is then all of it. Of what a
   * passed test seems to have printed, only a runner's exact report counts: another runner may print at the same time.
   */
  push(line: string, bare: string, isFromPassedTest: boolean, whole = line): 'passed' | 'failure' | 'other' {
    // With `--nocapture`, a Rust test's output separates its name from its result.
    if (bare === 'FAILED' && this.#rustTest !== undefined) {
      const joined = `${this.#rustTest} FAILED`;
      return this.push(
        line.replace(/FAILED$/, () => joined),
        joined,
        false,
      );
    }
    this.#rustTest = /^test \S+(?: - should panic)? \.\.\./.exec(bare)?.[0] ?? this.#rustTest;
    // What looks like a prefix may be the tool's own word, as in Prettier's `[warn] a.js`.
    const holds = (test: (text: string) => boolean): boolean => test(bare) || (bare !== line && test(line));
    const matches = (pattern: RegExp): boolean => holds((text) => pattern.test(text));
    if (matches(installedFilePattern)) return 'other';
    // Go reports it at the line of the import. A warning or a retry is not the end of a download.
    const isBroken = (matches(remoteUrlPattern) && brokenConnectionPattern.test(line)) || failedFontPattern.test(line);
    const isLastRetry = lastRetryPattern.test(line);
    this.#hasRetried ||= isLastRetry;
    this.#hasFailedDownload ||= this.#hasRetried && line.includes('(from versions: none)');
    if (isBroken || isLastRetry) this.#failedHost ??= hostPattern.exec(line)?.[1];
    if (isBroken && !/\bwarn|retrying/i.test(line)) {
      this.#hasFailedDownload = true;
      if (!/^\s*(?:not ok|(?:--- )?FAIL|[✖✗✘×●])/.test(bare)) return 'other';
    }
    this.#hasLocation ||= matches(locationPattern);
    const normalized = normalize(whole);
    this.#addToDigest(normalized);
    if (passedTestPattern.test(bare)) return 'passed';
    if (!holds(isFailureLine) || summaryPattern.test(bare)) return 'other';
    const namesFailedTest = holds(isFailedTestLine);
    if (isFromPassedTest && !namesFailedTest) return 'other';
    this.failureLineCount += 1;
    if (this.failureLineCount > EvidenceLimits.failureLines.max) return 'failure';
    const wholeKey = toKey(normalized, bare);
    const key = whole === line ? wholeKey : hash('sha256', wholeKey);
    this.#addToDigest(key);
    const linesForKey = this.#lines.get(key) ?? [];
    linesForKey.push(line);
    if (bare !== line) this.#bareLines.set(line, bare);
    this.#lines.set(key, linesForKey);
    if (namesFailedTest) this.#failedTestKeys.add(key);
    const numbers = listLongNumbers(bare);
    if (numbers.length > 0) this.#numberedLines.set([key, ...numbers].join(' '), line);
    return 'failure';
  }

  /** One update for each line would cost more than the hashing. */
  #addToDigest(line: string): void {
    this.#unhashed += `${line}\n`;
    if (this.#unhashed.length < 64 * 1024) return;
    this.#hash.update(this.#unhashed);
    this.#unhashed = '';
  }

  has(key: string): boolean {
    return this.#lines.has(key);
  }

  end(): Omit<FailureSummary, 'errors' | 'unloadedFiles' | 'missingProgram'> {
    return {
      failureLines: this.#lines,
      ...(this.#bareLines.size > 0 && { bareLines: this.#bareLines }),
      ...(this.#numberedLines.size > 0 && { numberedLines: this.#numberedLines }),
      failedTestKeys: [...this.#failedTestKeys],
      digest: this.#hash.update(this.#unhashed).digest('hex'),
      hasLocation: this.#hasLocation,
      hasFailedDownload: this.#hasFailedDownload,
      failedHost: this.#failedHost,
    };
  }
}
