import { findClosestWord } from './closest-word.ts';
import type { SchemaIssue } from './json-file.ts';

/** Values in error messages are truncated to this many characters. */
const maxValueLength = 60;

/**
 * Formats a validation error in config.json. `expectedValues` maps each setting to a description of its valid values. A
 * key such as `labels.*` describes the items of that setting.
 */
export function formatConfigIssue(
  issue: SchemaIssue,
  rawConfig: unknown,
  expectedValues: Readonly<Record<string, string>>,
): string {
  const settingNames = Object.keys(expectedValues).filter((name) => !name.endsWith('.*'));
  if (issue.code === 'unrecognized_keys' && issue.path.length === 0)
    return formatUnknownSetting(issue.keys[0] ?? '', settingNames);
  const [name, key] = issue.path.map(String);
  if (name === undefined) return 'expected an object of settings such as {"capacity": 2}';
  const expectation =
    (key === undefined ? undefined : expectedValues[`${name}.*`]) ?? expectedValues[name] ?? issue.message;
  return `${formatPath(issue.path)}: ${formatValueAtPath(issue.path, rawConfig)} is not valid: expected ${expectation}`;
}

const formatUnknownSetting = (key: string, names: readonly string[]): string =>
  `${toTruncatedJson(key)} is not a known setting (did you mean ${JSON.stringify(findClosestWord(key, names))}?)`;

export const formatIgnoredSettings = (path: string, names: readonly string[]): string =>
  `${path}: this version does not know ${names.map(toTruncatedJson).join(', ')}, and ignores it; update issue-mesh, or remove the line`;

/** Formats the path of a setting. Omits list indexes, because the message shows the item's value. */
const formatPath = (path: SchemaIssue['path']): string =>
  path
    .filter((key) => typeof key === 'string')
    .map(toTruncatedJson)
    .join(', ');

function formatValueAtPath(path: SchemaIssue['path'], rawConfig: unknown): string {
  let value = rawConfig;
  for (const key of path) value = Object(value)[key];
  // Users may write `NAME=value` instead of `NAME`. Redact the value, which may be a secret.
  return toTruncatedJson(path[0] === 'passEnv' && typeof value === 'string' ? value.replace(/=.*/s, '=…') : value);
}

/** Formats a value as truncated single-line JSON. */
function toTruncatedJson(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length <= maxValueLength ? text : `${text.slice(0, maxValueLength - 1)}…`;
}
