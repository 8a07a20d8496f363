/** Lines that state an error, the most telling kind first. */
const errorPatterns = [
  // pytest marks them, because its tracebacks also quote source code.
  /(?<=^E )(?:[\w.]+: |assert ).*/,
  /^thread .* panicked at .*/,
  // An exception, or the error of a compiler or another tool
  /^.*(?:Error|Exception|\berror(?:\[\w+\]| [A-Z]+\d+)?)(?: \[\w+\])?: \S.*/,
  // A message of a Go test
  /^[\w./-]+\.go:\d+: \S.*/,
];

const maxErrors = 20;

/** Collects the error messages of one command, to show them to people. They are never compared. */
export class ErrorCollector {
  /** For each pattern, the distinct errors before and after the first failure. Tests that pass may log errors too. */
  readonly #found = errorPatterns.map((pattern) => ({ pattern, before: new Set<string>(), after: new Set<string>() }));
  #hasFailure = false;
  #panicLine = '';

  /** `line` has no control characters and no prefix, and single spaces. */
  push(line: string, isFailure: boolean): void {
    this.#hasFailure ||= isFailure;
    // Rust prints the message of a panic on the next line.
    const text = this.#panicLine + line;
    this.#panicLine = / panicked at \S+:$/.test(line) ? `${line} ` : '';
    if (this.#panicLine !== '') return;
    for (const { pattern, before, after } of this.#found) {
      const [errors, error] = [this.#hasFailure ? after : before, pattern.exec(text)?.[0]];
      if (error !== undefined && errors.size < maxErrors) errors.add(error);
    }
  }

  end(): readonly string[] {
    return [...(this.#found.flatMap(({ before, after }) => [after, before]).find(({ size }) => size > 0) ?? [])];
  }
}
