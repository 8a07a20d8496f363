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
 * Which program `peer` runs with this state folder. Programs are named by the hash of their package. The installed
 * program reads this file, however old it is: fields may be added but never changed.
 */
export interface ProgramChoice {
  /** The installed program that made this choice. Any other was installed later, so it is what the person wants. */
  readonly installed: string;
  /** Null: the installed program. */
  readonly current: string | null;
  /** A program that is yet to start for the first time. Older installed programs count their tries in `starts`. */
  readonly trial: { readonly program: string; readonly starts: number } | null;
  /** On the first day of `current`: the program to go back to, and until when, in milliseconds since 1970. */
  readonly probation?: { readonly previous: string | null; readonly until: number } | null;
  /** The last program that has failed. */
  readonly failed: string | null;
}

const probationMs = 24 * 3_600_000;

type Programs = Pick<Home, 'programs'>;

const fileOf = ({ programs }: Programs): string => join(programs, 'choice.json');

/** Where the `peer` program of a package is. */
export const cliOf = ({ programs }: Programs, program: string): string =>
  join(programs, program, 'package', 'dist', 'cli.js');

/** Whether this is not the installed `cli.js`, but one of a state folder. */
export const isAdded = (cli: string): boolean =>
  /\/programs\/[0-9a-f]{64}(?:\.new)?\/package\/dist\/cli\.js$/.test(cli);

/** Changes with every build. `cli` is the path of its `cli.js`, which names files by their content. */
export const idOf = (cli: string): string =>
  createHash('sha256')
    .update(readFileSync(cli))
    .update(readFileSync(join(dirname(cli), '..', 'package.json')))
    .digest('hex');

/** The choice that applies to this installed program. */
export function readChoice(home: Programs, installed: string): ProgramChoice {
  const none = { installed, current: null, trial: null, failed: null };
  const known = { ...none, ...Object(readJson(fileOf(home))) };
  return known.installed === installed ? known : none;
}

export const writeChoice = (home: Programs, choice: ProgramChoice): void => writeJson(fileOf(home), choice);

export const ifUnpacked = (home: Programs, program: string | null): string | null =>
  typeof program === 'string' && existsSync(cliOf(home, program)) ? program : null;

export const programToStart = (home: Programs, { trial, current }: ProgramChoice): string | null =>
  ifUnpacked(home, trial?.program ?? null) ?? ifUnpacked(home, current);

/** A program is on trial until it is ready for the first time, and then on probation for a day. */
export function stageOf(
  choice: ProgramChoice,
  program: string | null,
  nowMs: number,
): 'trial' | 'probation' | 'proven' {
  if (program === null) return 'proven';
  if (program === choice.trial?.program) return 'trial';
  return program === choice.current && nowMs < (choice.probation?.until ?? 0) ? 'probation' : 'proven';
}

/** The program on trial is ready. */
export const promoted = (choice: ProgramChoice, nowMs: number): ProgramChoice => ({
  ...choice,
  current: choice.trial?.program ?? null,
  trial: null,
  probation: { previous: choice.current, until: nowMs + probationMs },
  failed: null,
});

/** The program on trial or on probation has failed. */
export const rolledBack = (choice: ProgramChoice, failed: string | null): ProgramChoice =>
  failed === choice.trial?.program
    ? { ...choice, trial: null, failed }
    : { ...choice, current: choice.probation?.previous ?? null, probation: null, failed };

/** Undefined if the file is missing or damaged. */
export function readJson(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}

/** Atomic and durable. It is synchronous, so that nothing comes between reading a file and writing it. */
export function writeJson(file: string, value: unknown): void {
  const temporary = `${file}.${process.pid}.new`;
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  writeFileSync(temporary, `${JSON.stringify(value, null, 2)}\n`, { mode: 0o600, flush: true });
  renameSync(temporary, file);
  const folder = openSync(dirname(file), 'r');
  fsyncSync(folder);
  closeSync(folder);
}
