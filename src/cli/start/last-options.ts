import { Command } from 'commander';
import { quoteIfNeeded } from '../../base/console-text.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import type { Config } from '../../peer/home/config.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import type { Home } from '../../peer/home/home.ts';
import { flagNameOf, type Setting, settingRows } from '../../peer/home/settings/table.ts';

/** An option from the command line: its flag, and its value if it takes one. */
export type RawOption = readonly [flag: string] | readonly [flag: string, value: string];

/**
 * Flags that apply to one start only and are not saved with the other options. `--name` is saved in a separate file,
 * because the peer may have to rename itself.
 */
const oneTimeFlags = ['--name', '--log-format', '--check', '--background', '--defaults'];

/**
 * Returns an initially empty array, to which each option is appended when Commander parses it. A repeated option
 * appears once per occurrence.
 */
export function collectRawOptions(command: Command): readonly RawOption[] {
  const rawOptions: RawOption[] = [];
  for (const option of command.options) {
    const flag = option.long ?? '';
    command.on(`option:${option.name()}`, (value?: string | null) => {
      rawOptions.push(value == null ? [flag] : [flag, value]);
    });
  }
  return rawOptions;
}

/**
 * Merges the command-line options with the options saved by the previous start. The command line and config.json take
 * precedence over saved options.
 */
export async function mergeWithSavedOptions(
  home: Home,
  startCommand: Command,
  rawOptions: readonly RawOption[],
): Promise<StartFlags> {
  const savedOptions = await readSavedOptions(home, startCommand);
  const { loadConfig } = await import('../../peer/home/config.ts');
  // Ignore an invalid config.json here: the startup checks report it together with all other problems.
  const config = savedOptions.length === 0 ? {} : await loadConfig(home).catch(() => ({}));
  const reusedOptions = listReusedOptions(savedOptions, rawOptions, config);
  const optionsToSave = [...reusedOptions, ...rawOptions.filter(([flag]) => !oneTimeFlags.includes(flag))];
  const predict = (given: readonly RawOption[], later: Config): StartFlags =>
    parseOptions(startCommand, [...listReusedOptions(optionsToSave, given, later), ...given]);
  return {
    ...parseOptions(startCommand, [...reusedOptions, ...rawOptions]),
    savedOptions: {
      reusedText: reusedOptions
        .map(([flag, value]) => (value === undefined ? flag : `${flag} ${quoteIfNeeded(value)}`))
        .join(' '),
      save: () => writeAtomically(home.lastOptions, `${JSON.stringify(optionsToSave, null, 2)}\n`),
      predictFlags: (later) => ({ afterRestart: predict(rawOptions, later), afterNewStart: predict([], later) }),
    },
  };
}

/**
 * Reads the previous start's options. Skips options that this version rejects, since another version may have saved
 * them.
 */
export async function readSavedOptions({ lastOptions }: Home, startCommand: Command): Promise<readonly RawOption[]> {
  const json = parseJson((await tryReadFile(lastOptions)) ?? '[]');
  return (Array.isArray(json) ? json : []).filter(
    (entry): entry is RawOption => isRawOption(entry) && isValidOption(startCommand, entry),
  );
}

const isRawOption = (value: unknown): boolean =>
  Array.isArray(value) && (value.length === 1 || value.length === 2) && value.every((word) => typeof word === 'string');

function isValidOption(startCommand: Command, option: RawOption): boolean {
  try {
    parseOptions(startCommand, [option]);
    return true;
  } catch {
    return false;
  }
}

/** Parses options into flags. Uses the `--flag=value` form, because a value may begin with a dash. */
const parseOptions = (startCommand: Command, options: readonly RawOption[]): StartFlags =>
  startCommand.options
    .reduce((command, option) => command.addOption(option), new Command().exitOverride().configureOutput(silentOutput))
    .parse(
      options.map((words) => words.join('=')),
      { from: 'user' },
    )
    .opts<StartFlags>();

const silentOutput = { writeErr: () => {}, writeOut: () => {} };

/** Flags that select the agent. Passing either flag discards the saved values of both. */
const agentFlags: readonly string[] = ['--executor', '--command'];

/** Returns the saved options that neither the command line nor config.json overrides. */
export function listReusedOptions(
  savedOptions: readonly RawOption[],
  rawOptions: readonly RawOption[],
  config: Config,
): readonly RawOption[] {
  const configuredFlags = settingRows.filter(([name]) => name in config).map(([, setting]) => flagNameOf(setting));
  const givenFlags = new Set([...rawOptions.map(([flag]) => flag), ...configuredFlags]);
  if (givenFlags.has('--defaults')) return [];
  return savedOptions.filter(
    ([flag]) => !(agentFlags.includes(flag) ? agentFlags : [flag]).some((one) => givenFlags.has(one)),
  );
}

export function addSettingFlags(command: Command, rows: readonly Setting[]): Command {
  for (const setting of rows) {
    const { type, flag, ifUnset = setting.default } = setting;
    if (flag === undefined || command.options.some(({ flags }) => flags === flag.usage)) continue;
    const parse = flag.parse ?? type.parseFlag;
    if (parse === undefined) command.option(flag.usage, flag.help);
    else command.option(flag.usage, ifUnset === undefined ? flag.help : `${flag.help} (default: ${ifUnset})`, parse);
  }
  return command;
}
