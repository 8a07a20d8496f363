import { CommanderError } from 'commander';
import type { RepositoryError } from '../agents/intake/errors.ts';
import { sanitizeLine } from '../base/console-text.ts';
import { CliError, type ExitCode, ExitCodes, messageOf } from '../base/exit.ts';
import { unwrapSuppressedError } from '../base/files/dispose-stack.ts';
import { clip } from '../base/lines.ts';
import { codeOf } from '../base/retry.ts';
import { TextError } from '../base/user-input/text-file.ts';
import { ForgeError } from '../forge/errors.ts';
import type { GitError } from '../git/git.ts';
import { ControlError, type ControlErrorCode } from '../peer/control/errors.ts';
import { HomeError } from '../peer/home/errors.ts';
import { NetworkError } from '../peer/network/errors.ts';
import { StoreError } from '../peer/store/store.ts';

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

export const diskFullCodes: readonly unknown[] = ['ENOSPC', 'EDQUOT', 'EFBIG'];

/** Maps any error to a message and an exit code. `command` is the name of the failed command. */
export function toExitReport(thrown: unknown, command: string, args: readonly string[] = []): ExitReport {
  const error = unwrapSuppressedError(thrown);
  if (error instanceof CommanderError) return commanderExitReport(error, command, args);
  if (error instanceof CliError) return { exitCode: error.exitCode, message: joinLines(error.message) };
  if (error instanceof ControlError)
    return { exitCode: controlErrorExitCodes[error.code], message: joinLines(error.message) };
  if (setupErrors.some((type) => error instanceof type) || hasErrorName(error, 'RepositoryError')) {
    return { exitCode: ExitCodes.usage, message: joinLines(messageOf(error)) };
  }
  if (hasErrorName(error, 'GitError')) return { exitCode: ExitCodes.failed, message: joinLines(messageOf(error)) };
  if (diskFullCodes.includes(codeOf(error)))
    return {
      exitCode: ExitCodes.failed,
      message: `the disk is full (${joinLines(messageOf(error))}): free some space`,
    };
  return {
    exitCode: ExitCodes.failed,
    message: `unexpected error: ${joinLines(messageOf(error))}. For details, run the command again with LOG_LEVEL=debug.`,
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
function commanderExitReport(error: CommanderError, command: string, args: readonly string[]): ExitReport {
  if (error.exitCode === 0) return { exitCode: ExitCodes.done, message: null };
  // `peer service` without a subcommand has already printed its help.
  if (error.code === 'commander.help') return { exitCode: ExitCodes.usage, message: null };
  return { exitCode: ExitCodes.usage, message: joinLines(formatUsageError(error, command, args)) };
}

const joinLines = (text: string): string => text.trim().replaceAll(/\s*\n\s*/g, ' ');

/** Formats a commander error as a one-line usage message. Pure. */
function formatUsageError({ code, message }: CommanderError, command: string, args: readonly string[]): string {
  const help = `see \`${`peer ${command}`.trim()} --help\``;
  const text = message.replace(/^error: /, '');
  const groups = patternsByErrorCode[code]?.exec(text)?.groups ?? null;
  const listHint = code === 'commander.excessArguments' ? suggestCommas(args) : null;
  if (listHint !== null) return listHint;
  if (groups === null) return `${text.trim().replace(/\.$/, '')}: ${help}`;
  const { flags = '', name = '', value = '', expected = '' } = groups;
  // `-c, --capacity <n>` → `--capacity`
  const subject = flags === '' ? argumentLabelOf(name) : (/--[\w-]+/.exec(flags)?.[0] ?? flags);
  switch (code) {
    case 'commander.invalidArgument':
      // `expected` is the error message of a value parser in values.ts.
      return `${subject} '${clip(sanitizeLine(value), 60)}' is not valid: ${expected}`;
    case 'commander.optionMissingArgument':
      return `${subject} needs a value, ${/<.+>/.exec(flags)?.[0] ?? ''}: ${help}`;
    case 'commander.missingArgument':
      return `${subject} is missing: ${help}`;
    default:
      if (command === 'watch' && value.includes('/'))
        return `pass the repository with --repo: \`peer watch --repo ${clip(sanitizeLine(value), 60)}\``;
      if (command === 'pause' && /^\d\w*$/.test(value))
        return `give the duration with --for: \`peer pause --for ${clip(value, 60)}\``;
      return `too many arguments (${clip(sanitizeLine(value), 60)}), expected ${expected === '0' ? 'none' : expected}: ${help}`;
  }
}

/** Recognizes a list with spaces, such as `--specialties backend frontend`. */
function suggestCommas(args: readonly string[]): string | null {
  const [, flag, list] =
    /(--specialties|--requires|--executor)[ =](\w[\w,-]*(?: \w[\w,-]*)+)(?: |$)/.exec(args.join(' ')) ?? [];
  return list === undefined
    ? null
    : `separate the values with commas: \`${flag} ${clip(list.replaceAll(/[, ]+/g, ','), 200)}\``;
}

const patternsByErrorCode: Readonly<Record<string, RegExp>> = {
  'commander.invalidArgument':
    /^(?:option '(?<flags>.+?)' argument|command-argument value) '(?<value>.*?)' is invalid(?: for argument '(?<name>\w+)')?\. (?<expected>.+)$/s,
  'commander.optionMissingArgument': /^option '(?<flags>.+)' argument missing$/,
  'commander.missingArgument': /^missing required argument '(?<name>\w+)'$/,
  'commander.excessArguments': /Expected (?<expected>\d+) arguments? but got \d+: (?<value>.+)\.$/s,
};

/** Display names of positional arguments in error messages. */
const argumentLabels: Readonly<Record<string, string>> = { id: 'the task id', text: 'the answer' };
const argumentLabelOf = (argument: string): string => argumentLabels[argument] ?? argument;
