import { ecosystems } from '../../../ecosystems/table.ts';
import type { FailureSummary } from '../../results.ts';
import { browserFaultPatterns, findBrowserFault } from './browser-faults.ts';
import { matchesAny } from './matches-any.ts';

/** How shells, `make`, `env`, Go and Node report a program that they cannot start. */
const missingProgramPatterns = [
  /(?:: (?:line )?\d+|\b(?:ba|da|z)?sh): ([\w.+-]+): (?:command )?not found$/,
  /^g?make(?:\[\d+\])?: ([\w.+-]+): (?:No such file or directory|Command not found)$/,
  /\benv: ['‘]?([\w.+-]+)['’]?: No such file or directory$/,
  /"([\w.+-]+)": executable file not found in \$PATH/,
  /\bspawn(?:Sync)? ([\w.+-]+) ENOENT\b/,
];

/** How Node, Jest, Vite, Python and Ruby report a package that is not installed. A relative path is the project's own file. */
const missingModulePattern =
  /(?:Cannot find (?:module|package)|Failed to resolve import) ['"](?:[^./'"]|[^'"]*node_modules\/)|\bNo module named |cannot load such file -- [^./]/;

/** Docker's CLI, its client for Python, and Testcontainers. */
const missingDockerPattern =
  /connect to the Docker (?:daemon|API)|DockerException: Error while fetching server API|No such file or directory: 'docker'|Could not find a (?:valid Docker environment|working container runtime)|rootless Docker not found/i;

/** vitest, pytest, and Go for a whole package. */
const unloadedFilePattern = /^(?:FAIL .*\[ (\S+) \]$|_+ ERROR collecting (\S+)|FAIL (\S+) \[(?:build|setup) failed\]$)/;

/** Jest and Bun print a file's name as a heading, and then one of the lines in `failedToLoadPattern`. */
const fileHeadingPattern = /^(?:FAIL (?:\S+ )?(\S+\.\w+)(?: \([^()]*\))?|(\S+\.[cm]?[jt]sx?):)$/;
const failedToLoadPattern = /^(?:● Test suite failed to run|# Unhandled error between tests)$/;

/** rustup names the toolchain that it lacks. It then cannot install that one, because its folder is read-only. */
const rustToolchainPattern =
  /^(?:info: syncing channel updates for|error: (?:override )?toolchain) '?([\d.]{3,12}|(?:stable|beta|nightly)(?:-[\d-]{10})?)/;
const rustupErrorPattern = /^error: (?:could not (?:create|download) |.*toolchain .* is not installed)/;

const compileErrorPatterns = ecosystems.flatMap(({ compileErrorLine }) => compileErrorLine ?? []);

const mayShowCause = matchesAny([
  ...missingProgramPatterns,
  ...compileErrorPatterns,
  ...browserFaultPatterns,
  missingModulePattern,
  missingDockerPattern,
  unloadedFilePattern,
  fileHeadingPattern,
  failedToLoadPattern,
  rustToolchainPattern,
  rustupErrorPattern,
]);

const findGroup = (pattern: RegExp, line: string): string | undefined => pattern.exec(line)?.slice(1).find(Boolean);

/**
 * Collects why tests have not run, to show it to people. Only a missing browser or toolchain decides a verdict, and only a
 * narrow run is judged by its unloaded files.
 */
export class CauseCollector {
  readonly #unloadedFiles = new Set<string>();
  readonly #browserFaults = new Set<string>();
  #currentFile: string | undefined;
  #missingProgram: string | null = null;
  #lacksModule = false;
  #hasCompileError = false;
  #rustToolchain: string | undefined;
  #missingRust: string | undefined;

  /** `line` has no control characters and no prefix, and single spaces. */
  push(line: string): void {
    if (!mayShowCause(line)) return;
    this.#currentFile = findGroup(fileHeadingPattern, line) ?? this.#currentFile;
    const file = failedToLoadPattern.test(line) ? this.#currentFile : findGroup(unloadedFilePattern, line);
    if (file !== undefined) this.#unloadedFiles.add(file);
    for (const pattern of missingProgramPatterns)
      this.#missingProgram = pattern.exec(line)?.[1] ?? this.#missingProgram;
    if (missingDockerPattern.test(line)) this.#missingProgram = 'docker';
    this.#lacksModule ||= missingModulePattern.test(line);
    this.#hasCompileError ||= compileErrorPatterns.some((pattern) => pattern.test(line));
    this.#rustToolchain = findGroup(rustToolchainPattern, line) ?? this.#rustToolchain;
    if (rustupErrorPattern.test(line)) this.#missingRust = this.#rustToolchain;
    const browserFault = findBrowserFault(line);
    if (browserFault) this.#browserFaults.add(browserFault);
  }

  end(): Pick<
    FailureSummary,
    'unloadedFiles' | 'missingProgram' | 'lacksModule' | 'hasCompileError' | 'missingRust' | 'browserFaults'
  > {
    return {
      unloadedFiles: [...this.#unloadedFiles],
      missingProgram: this.#missingProgram,
      ...(this.#lacksModule && { lacksModule: true }),
      ...(this.#hasCompileError && { hasCompileError: true }),
      missingRust: this.#missingRust,
      ...(this.#browserFaults.size > 0 && { browserFaults: [...this.#browserFaults] }),
    };
  }
}
