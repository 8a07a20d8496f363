import type { LineOrigin } from './runner-blocks.ts';

/** Lines that state an error, the most telling kind first. */
const errorPatterns = [
  // A version of Node that `engines` forbids, as Yarn 1, pnpm and npm report it
  /The engine "\w+" is incompatible .*|^Expected version: .* Got: .*|(?<=^npm (?:error|ERR!) notsup )Required: .* Actual: .*/,
  // A package that npm, pnpm, Yarn, pip or uv cannot find
  /^(?:404 .*'\S+@\S+' |notarget No matching version|(?:Missing|Invalid): .*lock file|\S+ is not in the npm registry).*/,
  /^(?:error Couldn't find |➤ YN00(?:35|82): |ERROR: No matching distribution|╰─▶ Because ).*/,
  // A missing system library. The error around it only says that some module did not load.
  /(?<!\S)\S+: (?:cannot open shared object file.*|version \S+ not found)|Library not loaded: \S+/,
  // pytest marks them, because its tracebacks also quote source code.
  /(?<=^E )(?:[\w.]+: |assert ).*/,
  /^(?:thread .* panicked|CMake Error) at .*/,
  // An exception, or the error of a compiler or another tool
  /^.*(?:Error|Exception|\berror(?:\[\w+\]| [A-Z]+\d+)?)(?: \[\w+\])?: \S.*/,
  // A message of a Go test
  /^[\w./-]+\.go:\d+: \S.*/,
  // Other errors of pnpm, npm, Yarn, uv and pip. Their last lines are advice.
  /^(?:ERR_PNPM_\w+ |4\d\d \w[\w ]* - GET |ERESOLVE |error [A-Z]|× Failed to |ERROR: [A-Z]).*/,
  // Another version of a tool. Its last lines are its usage.
  /^.*\b(?:(?:unknown|unrecognized|invalid|illegal|bad|no such) (?:option|flag|argument|command)|flag provided but not).*/i,
];

/** Rust and CMake print the message of an error on the line after its location. pnpm and npm give each version a line. */
const locationLinePattern =
  / panicked at \S+:$|^CMake Error at .*:$|^Expected version: |^npm (?:error|ERR!) notsup Required: |^error: [|>]-?$/;
/** TAP puts a message of several lines into a YAML block scalar. */
const blockIndicatorPattern = / [|>]-?$/;
/** unittest says this before the traceback that has the cause. */
const wrapperPattern = /^ImportError: Failed to import test module/;

/** The default format of Python's `logging` resembles the heading of a failed test. */
const logRecordPattern = /^ERROR:[\w.]+:/;

/** Jest and Vitest quote the source around an error, as in `> 12 | throw new Error('a')`. */
const sourceLinePattern = /^(?:> )?\d+ ?\|/;

const npmPrefixPattern = /^npm (?:error|ERR!)(?: |$)/;
/** What npm says around each of its errors. */
const npmFramePattern =
  /^(?:$|code |path |command |errno |syscall |workspace |location |Lifecycle script |A complete log |\S+-debug[\w-]*\.log$)/;

/** Each of `errorPatterns` needs one of these words. Searching for them is many times quicker. */
const errorWordPattern =
  /err|exception|: |^(?:E |4\d\d |ERESOLVE|[➤╰×])|engine|notarget|registry|panicked|option|flag|argument|command/i;

const maxErrors = 20;

/** Collects the error messages of one command, to show them to people. They are never compared. */
export class ErrorCollector {
  /**
   * For each pattern, the distinct errors in the blocks of failed tests, and the others before and after the first
   * failure. Not every runner shows which test has printed a line, and tests that pass may log errors too.
   */
  readonly #found = errorPatterns.map((pattern) => ({
    pattern,
    inFailedTest: new Set<string>(),
    before: new Set<string>(),
    after: new Set<string>(),
  }));
  /** The messages of failed tests that have no known form, such as Jest's `expect(received).toBe(expected)`. */
  readonly #messages = new Set<string>();
  #hasFailure = false;
  /** Another package's line may stand between a failed test's location and its message. */
  readonly #locationLines = { failed: '', unknown: '' };
  /** The first line of npm's own error. */
  #npmError: string | undefined;
  /** The dependency that npm's error is about, and whether its install script has failed. */
  #dependency: string | undefined;
  #hasScriptFailed = false;

  /** `line` has no control characters and no prefix, and single spaces. */
  push(line: string, isFailure: boolean, origin: Exclude<LineOrigin, 'passed'>): void {
    this.#hasFailure ||= isFailure && !logRecordPattern.test(line);
    const source = origin === 'unknown' ? origin : 'failed';
    const text = this.#locationLines[source] + this.#readNpmLine(line);
    const isLocation = locationLinePattern.test(line);
    this.#locationLines[source] = isLocation ? `${line.replace(blockIndicatorPattern, '')} ` : '';
    if (isLocation || wrapperPattern.test(line) || sourceLinePattern.test(line)) return;
    if (origin === 'message' && this.#messages.size < maxErrors) this.#messages.add(text);
    if (!errorWordPattern.test(text)) return;
    for (const { pattern, inFailedTest, before, after } of this.#found) {
      const elsewhere = this.#hasFailure ? after : before;
      const errors = origin === 'unknown' ? elsewhere : inFailedTest;
      // No later kind can be shown in place of a full list.
      if (errors.size >= maxErrors) return;
      const error = pattern.exec(text)?.[0];
      if (error !== undefined) errors.add(error);
    }
  }

  /** Returns the line without npm's prefix. */
  #readNpmLine(line: string): string {
    if (!npmPrefixPattern.test(line)) return line;
    const text = line.replace(npmPrefixPattern, '');
    this.#dependency = /^path .*node_modules\/((?:@[^/]+\/)?[^/]+)$/.exec(text)?.[1] ?? this.#dependency;
    this.#hasScriptFailed ||= text === 'command failed' && this.#dependency !== undefined;
    if (!npmFramePattern.test(text)) this.#npmError ??= text;
    return text;
  }

  end(): readonly string[] {
    const found = [
      ...this.#found.map(({ inFailedTest }) => inFailedTest),
      this.#messages,
      ...this.#found.flatMap(({ before, after }) => [after, before]),
    ].find(({ size }) => size > 0);
    const errors = [...(found ?? (this.#npmError === undefined ? [] : [this.#npmError]))];
    if (!this.#hasScriptFailed) return errors;
    const [first, ...others] = errors;
    return [`The install script of ${this.#dependency} failed${first === undefined ? '' : `: ${first}`}`, ...others];
  }
}
