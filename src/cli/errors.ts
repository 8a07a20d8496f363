import { CommanderError } from 'commander';
import type { RepositoryError } from '../agents/intake/errors.ts';
import { CliError, type ExitCode, ExitCodes, messageOf } from '../base/exit.ts';
import { firstError } from '../base/files/opened.ts';
import { TextError } from '../base/typed/text-file.ts';
import type { GitError } from '../git/git.ts';
import { ForgeError } from '../github/api/errors.ts';
import { ControlError, type ControlErrorCode } from '../peer/control/errors.ts';
import { HomeError } from '../peer/home/errors.ts';
import { NetworkError } from '../peer/network/errors.ts';
import { StoreError } from '../peer/store/store.ts';
import { usageLine } from './usage-line.ts';

export interface Exit {
  readonly exitCode: ExitCode;
  /** One line for stderr, or null if the message has been printed already. */
  readonly message: string | null;
}

/** Errors in the setup or the command line. Each message is one line that names the fix. */
const setupErrors = [HomeError, StoreError, NetworkError, ForgeError, TextError] as const;

/** Turns any error into a message and an exit code. `command` is the one that failed. */
export function exitOf(thrown: unknown, command: string): Exit {
  const error = firstError(thrown);
  if (error instanceof CommanderError) return commanderEnding(error, command);
  if (error instanceof CliError) return { exitCode: error.exitCode, message: oneLine(error.message) };
  if (error instanceof ControlError) return { exitCode: controlExit[error.code], message: oneLine(error.message) };
  if (setupErrors.some((type) => error instanceof type) || isNamed(error, 'RepositoryError')) {
    return { exitCode: ExitCodes.usage, message: oneLine(messageOf(error)) };
  }
  if (isNamed(error, 'GitError')) return { exitCode: ExitCodes.failed, message: oneLine(messageOf(error)) };
  return {
    exitCode: ExitCodes.failed,
    message: `unexpected: ${oneLine(messageOf(error))}; run it again with LOG_LEVEL=debug for details`,
  };
}

/** Compares names, not classes: importing the classes would load the code for git with every command. */
const isNamed = (error: unknown, name: GitError['name'] | RepositoryError['name']): boolean =>
  error instanceof Error && error.name === name;

const controlExit: Readonly<Record<ControlErrorCode, ExitCode>> = {
  'no-peer': ExitCodes.noPeer,
  broken: ExitCodes.noPeer,
  stopping: ExitCodes.noPeer,
  'not-found': ExitCodes.usage,
  ambiguous: ExitCodes.usage,
  conflict: ExitCodes.usage,
  'bad-request': ExitCodes.usage,
  'too-large': ExitCodes.usage,
  unauthorized: ExitCodes.usage,
  forbidden: ExitCodes.usage,
  'rate-limited': ExitCodes.usage,
  forge: ExitCodes.usage,
  'no-socket': ExitCodes.usage,
  malformed: ExitCodes.failed,
  internal: ExitCodes.failed,
};

/** Commander reports `--help` and `--version` as errors with exit code 0; they have printed their output. */
function commanderEnding(error: CommanderError, command: string): Exit {
  if (error.exitCode === 0) return { exitCode: ExitCodes.done, message: null };
  // `peer service` without a subcommand has printed its help.
  if (error.code === 'commander.help') return { exitCode: ExitCodes.usage, message: null };
  return { exitCode: ExitCodes.usage, message: oneLine(usageLine(error, command)) };
}

const oneLine = (text: string): string => text.trim().replaceAll(/\s*\n\s*/g, ' ');
