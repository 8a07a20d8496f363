import { z } from 'zod';
import { findClosestWord } from '../../base/text/closest-word.ts';
import { parseJsonc } from '../../base/user-input/json.ts';
import { formatFileLocation } from '../../base/user-input/text-file.ts';
import { describeIgnoredSettings, formatConfigIssue } from './config-messages.ts';
import { readIfExists } from './files.ts';
import type { Home } from './home.ts';
import { type JsonFileSpec, parseJsonFile, type SchemaIssue } from './json-file.ts';
import { findSetting, type SettingName, settingNames, settingRows, type settings } from './settings/table.ts';
import type { Zod } from './settings/types.ts';

const zod: Zod = {
  array: z.array,
  boolean: z.boolean,
  enum: z.enum,
  int: z.int,
  literal: z.literal,
  number: z.number,
  record: z.record,
  strictObject: z.strictObject,
  string: z.string,
};

type Shape = { [Name in SettingName]: ReturnType<(typeof settings)[Name]['type']['schema']> };

/** The schema of config.json, which holds the user's defaults for `peer start`. */
export const configSchema = z
  .strictObject(Object.fromEntries(settingRows.map(([name, { type }]) => [name, type.schema(zod)])) as Shape)
  .partial();
export type Config = z.infer<typeof configSchema>;

function normalizeConfig(raw: unknown): unknown {
  if (typeof raw !== 'object' || raw === null || Array.isArray(raw)) return raw;
  // Treat `null` as unset.
  const entries = Object.entries(raw).filter(([, value]) => value !== null);
  return Object.fromEntries(
    entries.map(([name, value]) => [name, findSetting(name)?.type.normalize?.(value) ?? value]),
  );
}

const isUnknownSetting = (name: string): boolean => !settingNames.includes(name);

/**
 * Whether an unknown name resembles a known setting. `comment` resembles `command` but is not a typo: users put remarks
 * under that key.
 */
const isTypo = (name: string): boolean => name !== 'comment' && findClosestWord(name, settingNames) !== null;

/**
 * Reports unknown settings that resemble a known setting, because a misspelled budget must not be ignored. Other
 * unknown settings are allowed: they may belong to a newer release.
 */
function findTypos(value: unknown): readonly SchemaIssue[] {
  const keys = Object.keys(Object(value)).filter((name) => isUnknownSetting(name) && isTypo(name));
  return keys.length === 0 ? [] : [{ code: 'unrecognized_keys', keys, path: [], message: 'a typo' }];
}

const configFileSpec: JsonFileSpec<Config> = {
  code: 'bad-config',
  schema: configSchema.loose(),
  findExtraIssues: findTypos,
  maxErrors: 20,
  normalize: normalizeConfig,
  formatIssue: formatConfigIssue,
  fix: 'correct it, or remove the line',
};

/** @throws HomeError `bad-config`. */
export const parseConfig = (home: Home, text: string): Config => parseJsonFile(home.config, text, configFileSpec);

/**
 * Reads config.json. Returns an empty config if the file does not exist. Calls `warn` if a setting is ignored.
 * @throws HomeError `bad-config`.
 */
export async function loadConfig(home: Home, warn: (reason: string) => void = () => {}): Promise<Config> {
  const text = await readIfExists(home.config);
  if (text === null) return {};
  const entries = Object.entries(parseConfig(home, text));
  const ignoredNames = entries.map(([name]) => name).filter(isUnknownSetting);
  for (const warning of describeIgnoredSettings(home.config, ignoredNames)) warn(warning);
  return Object.fromEntries(entries.filter(([name]) => !isUnknownSetting(name)));
}

/** Returns a setting's location, such as `config.json:3`, for errors that appear only when the setting is used. */
export async function locateSetting({ config }: Home, path: readonly PropertyKey[]): Promise<string> {
  const parsed = parseJsonc((await readIfExists(config)) ?? '');
  return formatFileLocation(config, 'lineOf' in parsed ? parsed.lineOf(path) : null);
}
