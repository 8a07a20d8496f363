import { CommanderError } from 'commander';
import type { RepositoryError } from '../agents/intake/errors.ts';
import { CliError, type ExitCode, ExitCodes, messageOf } from '../base/exit.ts';
import { unwrapSuppressedError } from '../base/files/dispose-stack.ts';
import { TextError } from '../base/user-input/text-file.ts';
import type { GitError } from '../git/git.ts';
import { ForgeError } from '../github/api/errors.ts';
import { ControlError, type ControlErrorCode } from '../peer/control/errors.ts';
import { HomeError } from '../peer/home/errors.ts';
import { NetworkError } from '../peer/network/errors.ts';
import { StoreError } from '../peer/store/store.ts';
import { formatUsageError } from './usage-line.ts';

export interface ExitReport {
  readonly exitCode: ExitCode;
  /** One line for stderr, or null if the message has been printed already. */
  readonly message: string | null;
}

/**
 * Error classes that indicate a problem with the user's setup or command line. Their one-line messages already say how
 * to fix it.
 */
const setupErrors = [HomeError, StoreError, NetworkError, ForgeError, TextError] as const;

/** Maps any error to a message and an exit code. `command` is the name of the failed command. */
export function toExitReport(thrown: unknown, command: string): ExitReport {
  const error = unwrapSuppressedError(thrown);
  if (error instanceof CommanderError) return commanderExitReport(error, command);
  if (error instanceof CliError) return { exitCode: error.exitCode, message: joinLines(error.message) };
  if (error instanceof ControlError)
    return { exitCode: controlErrorExitCodes[error.code], message: joinLines(error.message) };
  if (setupErrors.some((type) => error instanceof type) || hasErrorName(error, 'RepositoryError')) {
    return { exitCode: ExitCodes.usage, message: joinLines(messageOf(error)) };
  }
  if (hasErrorName(error, 'GitError')) return { exitCode: ExitCodes.failed, message: joinLines(messageOf(error)) };
  return {
    exitCode: ExitCodes.failed,
    message: `unexpected: ${joinLines(messageOf(error))}; run it again with LOG_LEVEL=debug for details`,
  };
}

/**
 * Identifies an error by name instead of `instanceof`. Importing these error classes would make every CLI command load
 * the git modules.
 */
const hasErrorName = (error: unknown, name: GitError['name'] | RepositoryError['name']): boolean =>
  error instanceof Error && error.name === name;

const controlErrorExitCodes: Readonly<Record<ControlErrorCode, ExitCode>> = {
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

/**
 * Maps an error of the Commander argument parser. Commander also throws after printing `--help` or `--version`, with
 * exit code 0.
 */
function commanderExitReport(error: CommanderError, command: string): ExitReport {
  if (error.exitCode === 0) return { exitCode: ExitCodes.done, message: null };
  // `peer service` without a subcommand has already printed its help.
  if (error.code === 'commander.help') return { exitCode: ExitCodes.usage, message: null };
  return { exitCode: ExitCodes.usage, message: joinLines(formatUsageError(error, command)) };
}

const joinLines = (text: string): string => text.trim().replaceAll(/\s*\n\s*/g, ' ');
