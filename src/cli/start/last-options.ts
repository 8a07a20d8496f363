import { Command } from 'commander';
import { quoted } from '../../base/console-text.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { StartFlags } from '../../daemon/start-options.ts';
import type { Config } from '../../peer/home/config.ts';
import { readIfIntact, writeAtomically } from '../../peer/home/files.ts';
import type { Home } from '../../peer/home/home.ts';

/** An option as it was typed: its flag, and its value if it takes one. */
export type Typed = readonly [flag: string] | readonly [flag: string, value: string];

/** Options of one start only. The name is in a file of its own, because the peer may have to change it. */
const once = ['--name', '--log-format', '--check', '--background', '--defaults'];

/** Collects the options of a command as they are typed. Repeated ones occur several times. */
export function typedOptions(command: Command): readonly Typed[] {
  const typed: Typed[] = [];
  for (const option of command.options) {
    const flag = option.long ?? '';
    command.on(`option:${option.name()}`, (value?: string | null) => {
      typed.push(value == null ? [flag] : [flag, value]);
    });
  }
  return typed;
}

/**
 * The flags for this start: those that are typed now, then those of the last start that neither a typed one nor
 * config.json replaces.
 */
export async function withLastOptions(home: Home, start: Command, typed: readonly Typed[]): Promise<StartFlags> {
  const last = typed.some(([flag]) => flag === '--defaults') ? [] : await readLast(home, start);
  const { loadConfig } = await import('../../peer/home/config.ts');
  // The checks of the start name all mistakes, also those in config.json.
  const isReplaced = replacedBy(typed, last.length === 0 ? {} : await loadConfig(home).catch(() => ({})));
  const again = last.filter(([flag]) => !isReplaced(flag));
  const kept = [...again, ...typed.filter(([flag]) => !once.includes(flag))];
  return {
    ...parsed(start, [...again, ...typed]),
    last: {
      again: again.map(([flag, value]) => (value === undefined ? flag : `${flag} ${shown(value)}`)).join(' '),
      keep: () => writeAtomically(home.lastOptions, `${JSON.stringify(kept, null, 2)}\n`),
    },
  };
}

const shown = (value: string): string => (/^[\w./:,@%+-]+$/.test(value) ? value : quoted(value));

/** An older program may have kept options that this one does not know, and the other way round. They are left out. */
async function readLast({ lastOptions }: Home, start: Command): Promise<readonly Typed[]> {
  const read = parseJson((await readIfIntact(lastOptions)) ?? '[]');
  return (Array.isArray(read) ? read : []).filter((one): one is Typed => isTyped(one) && isValid(start, one));
}

const isTyped = (one: unknown): boolean =>
  Array.isArray(one) && (one.length === 1 || one.length === 2) && one.every((word) => typeof word === 'string');

function isValid(start: Command, one: Typed): boolean {
  try {
    parsed(start, [one]);
    return true;
  } catch {
    return false;
  }
}

/** `--flag=value`, because a value may begin with a dash. */
const parsed = (start: Command, options: readonly Typed[]): StartFlags =>
  start.options
    .reduce((command, option) => command.addOption(option), new Command().exitOverride().configureOutput(silent))
    .parse(
      options.map((words) => words.join('=')),
      { from: 'user' },
    )
    .opts<StartFlags>();

const silent = { writeErr: () => {}, writeOut: () => {} };

/** Each of these belongs to the other: to name an agent or its command replaces both. */
const agent: readonly string[] = ['--executor', '--command'];

/** The settings of config.json that say the same as a flag, if they are not called like it. */
const settings: Readonly<Record<string, readonly (keyof Config)[]>> = {
  '--executor': ['executor', 'executors', 'command'],
  '--command': ['executor', 'executors', 'command'],
  '--peer': ['peers'],
  '--no-notify': ['notify', 'desktopNotifications'],
};

function replacedBy(typed: readonly Typed[], config: Config): (flag: string) => boolean {
  const given = new Set(typed.map(([flag]) => flag));
  const set: readonly string[] = Object.keys(config);
  return (flag) =>
    (agent.includes(flag) ? agent.some((one) => given.has(one)) : given.has(flag)) ||
    (settings[flag] ?? [settingOf(flag)]).some((name) => set.includes(name));
}

/** `--daily-budget-usd` → `dailyBudgetUsd`, `--no-mdns` → `mdns` */
const settingOf = (flag: string): string =>
  flag.replace(/^--(?:no-)?/, '').replaceAll(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
