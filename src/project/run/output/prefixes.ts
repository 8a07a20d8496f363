/** What the tools of a monorepo put before each line of a package's output. */
const prefixPatterns = [
  // Turborepo: `@acme/ui:test: `. A compiler's `a.c:12: ` has a number there.
  /^[\w@./-]+(?::[a-z][\w-]*)+:(?: |$)/,
  // pnpm and Bun: `packages/ui test: `
  /^[\w@./-]+ [\w:-]*(?:test|lint|check|build)[\w:-]*:(?: |$)/,
  // Lerna and Nx: `@acme/ui: `
  /^@[\w.-]+\/[\w.-]+:(?: |$)/,
  // Yarn: `[ui]: `. concurrently and npm-run-all: `[test:unit] `. Maven's `[ERROR]` is in capitals.
  /^(?:➤ YN0000: )?\[[a-z\d@][\w@./:-]* ?\]:?(?: |$)/,
  // Docker Compose: `web-1 | `
  /^[\w.-]+[-_]\d+ \|(?: |$)/,
];

/** Any other prefix shows when the package manager prints a script: `ui: > jest`, or pnpm's `packages/ui unit$ jest`. */
const announcementPattern = /^([\w.-]+): [>$] |^([\w@./-]+ [\w:-]+)\$ /;

/** Gives the lines of one command's output as the test runner or the linter has printed them. */
export class PrefixStripper {
  readonly #announced = new Set<string>();

  /** `line` has no control characters, and single spaces. */
  strip(line: string): string {
    if (!/[:$|\]]/.test(line)) return line;
    const announcement = announcementPattern.exec(line);
    if (announcement !== null) this.#announced.add(`${announcement[1] ?? announcement[2]}: `);
    const start = line.slice(0, line.indexOf(': ') + 2);
    const prefix = this.#announced.has(start) ? start : prefixPatterns.find((pattern) => pattern.test(line));
    // One such tool may run another.
    return prefix === undefined ? line : this.strip(line.replace(prefix, ''));
  }
}
