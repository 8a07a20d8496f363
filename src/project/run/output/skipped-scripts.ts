import { skippedScriptsWarning } from '../../results.ts';

/** `npm warn install-scripts rates@1.0.0 (install: node build.js)`. */
const packagePattern = /^npm warn install-scripts (\S{1,100}?)(?:@[\w.+-]+)? \(/;

/**
 * Collects the dependencies whose install scripts npm 12 has skipped, although it exits with 0. npm 11 prints the same
 * list under another heading, and runs the scripts.
 */
export class SkippedScriptCollector {
  readonly packages = new Set<string>();
  #hasWarned = false;

  /** `line` has no control characters and no prefix, and single spaces. */
  push(line: string): void {
    this.#hasWarned ||= line.startsWith('npm warn') && line.includes(skippedScriptsWarning);
    const [, name] = (this.#hasWarned && packagePattern.exec(line)) || [];
    if (name !== undefined) this.packages.add(name);
  }
}
