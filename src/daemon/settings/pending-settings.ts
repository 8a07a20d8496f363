/** Finds the edits that the running peer does not apply yet, and the command that applies them. This file is pure. */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../../peer/home/config.ts';
import { flagNameOf, type Setting, type SettingName, settingRows, settings } from '../../peer/home/settings/table.ts';
import type { PendingSetting } from '../../view/text/pending-settings-text.ts';
import { resolveStartOptions, type StartFlags } from '../startup/start-options.ts';

/** What the running peer has started with. */
export interface PeerStart {
  readonly config: Config;
  readonly flags: StartFlags;
  /** The name that the peer has without a flag or a setting. */
  readonly savedName: string | null;
  /** Starts this peer anew, without the options that `peer restart` keeps. */
  readonly newStartCommand: string;
}

export function listPendingSettings(start: PeerStart, config: Config): readonly PendingSetting[] {
  const { flags, savedName, newStartCommand } = start;
  const { afterRestart = flags, afterNewStart = flags } = flags.savedOptions?.predictFlags(config) ?? {};
  // For example, "executor": "codex" contradicts the `--command` that a restart would keep.
  const restartFails = tryResolve(afterRestart, config, savedName) === null;
  return settingRows.flatMap(([setting, row]): PendingSetting | readonly [] => {
    if (row.isLive || isDeepStrictEqual(start.config[setting], config[setting])) return [];
    const wanted = resolveAlone(setting, afterNewStart, config, savedName);
    if (isDeepStrictEqual(wanted, resolveAlone(setting, flags, start.config, savedName))) return [];
    const flagWins = !isDeepStrictEqual(wanted, resolveAlone(setting, afterRestart, config, savedName));
    const flag = (flagWins && flagNameOf(row)) || null;
    return { setting, subject: null, flag, command: flagWins || restartFails ? newStartCommand : 'peer restart' };
  });
}

/** Each map has the text of the user's specialists, by their names. */
export const listPendingSpecialists = (
  started: ReadonlyMap<string, string>,
  current: ReadonlyMap<string, string>,
): readonly PendingSetting[] =>
  [...new Set([...started.keys(), ...current.keys()])]
    .filter((name) => started.get(name) !== current.get(name))
    .map((name) => ({ setting: 'specialist', subject: name, flag: null, command: 'peer restart' }));

const noFlags: StartFlags = { mdns: true, keepAwake: true, notify: true, logFormat: 'text' };

/**
 * Returns the options of a peer that has only this setting and its flag. Comparing them ignores an edit without an
 * effect, such as writing down the default, or the value of the flag.
 */
function resolveAlone(setting: SettingName, flags: StartFlags, config: Config, savedName: string | null) {
  const names: readonly string[] = setting.startsWith('executor') ? ['executor', 'executors'] : [setting];
  const key = flagKeyOf(settings[setting]);
  const ownFlags = Object.fromEntries(Object.entries(flags).filter(([name]) => name === key));
  const ownConfig = Object.fromEntries(Object.entries(config).filter(([name]) => names.includes(name)));
  // Some executors are refused without a command.
  return tryResolve({ ...noFlags, ...ownFlags }, { command: 'true', ...ownConfig }, savedName);
}

/** Returns null if no peer would start with these options. */
function tryResolve(...sources: Parameters<typeof resolveStartOptions>) {
  try {
    return resolveStartOptions(...sources);
  } catch {
    return null;
  }
}

/** `--no-keep-awake` → `keepAwake` */
const flagKeyOf = (row: Setting): string | undefined =>
  flagNameOf(row)
    ?.replace(/^--(?:no-)?/, '')
    .replaceAll(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
