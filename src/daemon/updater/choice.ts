import { createHash } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Home } from '../../peer/home/home.ts';

/**
 * Selects the version of issue-mesh that `peer` runs with this state folder. A version is identified by its package
 * hash. Any older installed version may read this file, so fields may be added but never changed.
 */
export interface ProgramChoice {
  /**
   * Build id of the installed version that made this choice. A different installed version is newer and overrides the
   * choice.
   */
  readonly installed: string;
  /** The active version. Null means the installed version. */
  readonly current: string | null;
  /** A new version that has not become ready yet. Older installed versions count their start attempts in `starts`. */
  readonly trial: { readonly program: string; readonly starts: number } | null;
  /**
   * Set for the first day of `current`: the version to roll back to, and the end of the probation in epoch
   * milliseconds.
   */
  readonly probation?: { readonly previous: string | null; readonly until: number } | null;
  /** The version that failed most recently. */
  readonly failed: string | null;
}

const probationMs = 24 * 3_600_000;

type ProgramsFolder = Pick<Home, 'programs'>;

const choiceFile = ({ programs }: ProgramsFolder): string => join(programs, 'choice.json');

/** Returns the path of an unpacked version's `cli.js`. */
export const cliPathOf = ({ programs }: ProgramsFolder, program: string): string =>
  join(programs, program, 'package', 'dist', 'cli.js');

/** Whether `cli` belongs to a version that was unpacked into a state folder, rather than to the installed version. */
export const isUnpackedCli = (cli: string): boolean =>
  /\/programs\/[0-9a-f]{64}(?:\.new)?\/package\/dist\/cli\.js$/.test(cli);

/**
 * Returns an id that changes with every build. Hashing `cli.js` covers all code, because it refers to the other files
 * by content hash.
 */
export const buildIdOf = (cli: string): string =>
  createHash('sha256')
    .update(readFileSync(cli))
    .update(readFileSync(join(dirname(cli), '..', 'package.json')))
    .digest('hex');

/** Reads the saved choice. Returns the default if there is none, or if a different installed version saved it. */
export function readChoice(home: ProgramsFolder, installed: string): ProgramChoice {
  const defaults = { installed, current: null, trial: null, failed: null };
  const saved = { ...defaults, ...Object(readJson(choiceFile(home))) };
  return saved.installed === installed ? saved : defaults;
}

export const writeChoice = (home: ProgramsFolder, choice: ProgramChoice): void => writeJson(choiceFile(home), choice);

/** Returns `program` if its files exist, otherwise null. */
export const ifUnpacked = (home: ProgramsFolder, program: string | null): string | null =>
  typeof program === 'string' && existsSync(cliPathOf(home, program)) ? program : null;

export const programToStart = (home: ProgramsFolder, { trial, current }: ProgramChoice): string | null =>
  ifUnpacked(home, trial?.program ?? null) ?? ifUnpacked(home, current);

/** Returns a version's stage: `trial` until it first becomes ready, then `probation` for a day, then `proven`. */
export function stageOf(
  choice: ProgramChoice,
  program: string | null,
  nowMs: number,
): 'trial' | 'probation' | 'proven' {
  if (program === null) return 'proven';
  if (program === choice.trial?.program) return 'trial';
  return program === choice.current && nowMs < (choice.probation?.until ?? 0) ? 'probation' : 'proven';
}

/** Returns the choice after the trial version has become ready. */
export const promoteTrial = (choice: ProgramChoice, nowMs: number): ProgramChoice => ({
  ...choice,
  current: choice.trial?.program ?? null,
  trial: null,
  probation: { previous: choice.current, until: nowMs + probationMs },
  failed: null,
});

/** Returns the choice after a version on trial or on probation has failed. */
export const rollBack = (choice: ProgramChoice, failed: string | null): ProgramChoice =>
  failed === choice.trial?.program
    ? { ...choice, trial: null, failed }
    : { ...choice, current: choice.probation?.previous ?? null, probation: null, failed };

/** Returns undefined if the file is missing or corrupt. */
export function readJson(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}

/** Writes atomically and durably. Synchronous, so that no other code runs in the middle of a read-modify-write. */
export function writeJson(file: string, value: unknown): void {
  const temporary = `${file}.${process.pid}.new`;
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  writeFileSync(temporary, `${JSON.stringify(value, null, 2)}\n`, { mode: 0o600, flush: true });
  renameSync(temporary, file);
  const folder = openSync(dirname(file), 'r');
  fsyncSync(folder);
  closeSync(folder);
}
