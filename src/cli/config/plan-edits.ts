/** Turns what a person has typed into edits of config.json. This file is pure. */

import { usageError } from '../../base/exit.ts';
import { clip } from '../../base/lines.ts';
import { configSetCommand } from '../../base/user-input/config-command.ts';
import { parseJsonc } from '../../base/user-input/json.ts';
import { type JsonPath, nestUnder } from '../../base/user-input/json-edit.ts';
import { configSchema } from '../../peer/home/config.ts';
import type { ConfigEdit, RawConfig } from '../../peer/home/config-edit.ts';
import { maskSecret } from '../../peer/home/settings/secret-values.ts';
import { type Setting, settings } from '../../peer/home/settings/table.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import type { SettingKey } from './arguments.ts';

export interface SettingTarget extends SettingKey {
  /** Set for a setting per repository. */
  readonly repository: string | null;
  /** The names under which a value for that repository applies. Those of a folder include its origin's. */
  readonly names: RepositoryNames | null;
  /** Whether a key of the file stands for that repository, for example as a URL. */
  readonly isRepository: (key: string) => boolean;
  /** Whether such a key is a name from before a rename. */
  readonly isFormerName: (key: string) => boolean;
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns the value in the form that every release reads. @throws CliError with an example. */
export function parseValue({ name, field, repository }: SettingTarget, text: string, cwd: string): unknown {
  const setting: Setting = settings[name];
  const type = setting.type.entry ?? setting.type;
  const { fromText = type.normalize ?? ((typed: unknown) => typed) } = type;
  const json = /^\s*[{[]/.test(text) ? parseJsonc(text) : null;
  const candidates = [
    ...(json !== null && 'value' in json ? [type.normalize?.(json.value) ?? json.value] : []),
    fromText(text.trim(), cwd),
  ];
  const inner = [repository ?? field ?? []].flat();
  const value = candidates.find((one) => configSchema.safeParse(nestUnder([name, ...inner], one)).success);
  if (value !== undefined) return value;
  const key = field === null ? name : `${name}.${field}`;
  const shown = JSON.stringify(clip(String(maskSecret(name, text)), 60));
  const expected = (field !== null && type.expectedItem) || type.expected;
  const command = type.example && configSetCommand(name, type.example, repository === null ? {} : { repository });
  throw usageError(
    `${shown} is not valid for ${key}: expected ${expected}${command ? `. Example: \`${command}\`` : ''}`,
  );
}

/** Returns the places in the file that hold the target's value. A repository may stand under several spellings. */
function findPaths({ name, field, repository, isRepository }: SettingTarget, config: RawConfig): readonly JsonPath[] {
  const stored = config[name];
  if (repository === null && field === null) return stored === undefined ? [] : [[name]];
  const keys = Object.keys(isObject(stored) ? stored : {});
  return keys.filter((key) => (repository === null ? key === field : isRepository(key))).map((key) => [name, key]);
}

export function planUnset(target: SettingTarget, config: RawConfig): readonly ConfigEdit[] {
  const paths = findPaths(target, config);
  const isAll = paths.length > 0 && paths.length === Object.keys(Object(config[target.name])).length;
  return (isAll ? [[target.name]] : paths).map((path) => ({ path, value: undefined }));
}

export function planSet(
  target: SettingTarget,
  value: unknown,
  adds: boolean,
  config: RawConfig,
): readonly ConfigEdit[] {
  const { name, field, repository } = target;
  const paths = findPaths(target, config);
  // A former name may be given to another repository, so the value moves to the current one.
  const [current] = paths.filter(([, key]) => !target.isFormerName(String(key)));
  const path = current ?? [name, ...[repository ?? field ?? []].flat()];
  const others = paths.filter((one) => one !== current);
  const removals = others.map((other) => ({ path: other, value: undefined }));
  if (!adds) return [{ path, value }, ...removals];
  if (isObject(value)) {
    const [, formerKey] = (current === undefined && others[0]) || [];
    if (formerKey === undefined)
      return Object.entries(value).map(([key, one]) => ({ path: [...path, key], value: one }));
    return [{ path, value: { ...Object(config[name])[formerKey], ...value } }, ...removals];
  }
  if (!Array.isArray(value)) throw usageError(`--add extends a list, and ${name} is not one: leave out --add`);
  const { type, default: defaultValue = [] }: Setting = settings[name];
  const stored = config[name];
  const items = [type.normalize?.(stored) ?? stored ?? defaultValue].flat();
  const added = value.filter((item) => !items.includes(item));
  // Single items leave the list's comments and lines as they are.
  if (Array.isArray(stored)) return added.map((item, index) => ({ path: [name, stored.length + index], value: item }));
  return added.length === 0 ? [] : [{ path, value: [...items, ...added] }];
}
