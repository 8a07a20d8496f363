import type { SchemaIssue } from './json-file.ts';
import { nearest } from './nearest.ts';

/** In characters: enough of a value to recognise it. */
const longestValue = 60;

/**
 * Says what is wrong in config.json, in the same words as for the flags of `peer start`. `expected` describes each
 * setting, and under `name.*` the items of its list or object.
 */
export function configTrouble(issue: SchemaIssue, raw: unknown, expected: Readonly<Record<string, string>>): string {
  const names = Object.keys(expected).filter((name) => !name.endsWith('.*'));
  if (issue.code === 'unrecognized_keys' && issue.path.length === 0) return unknownSetting(issue.keys[0] ?? '', names);
  const [name, key] = issue.path.map(String);
  if (name === undefined) return 'expected an object of settings such as {"capacity": 2}';
  const what = (key === undefined ? undefined : expected[`${name}.*`]) ?? expected[name] ?? issue.message;
  return `${placeText(issue.path)}: ${valueText(issue.path, raw)} is not valid: expected ${what}`;
}

const unknownSetting = (key: string, names: readonly string[]): string =>
  `${clippedJson(key)} is not a known setting (did you mean ${JSON.stringify(nearest(key, names))}?)`;

export const ignoredText = (path: string, names: readonly string[]): string =>
  `${path}: this version does not know ${names.map(clippedJson).join(', ')}, and ignores it; update issue-mesh, or remove the line`;

/** Names the setting. An item of a list is identified by its value instead of its index. */
const placeText = (path: SchemaIssue['path']): string =>
  path
    .filter((key) => typeof key === 'string')
    .map(clippedJson)
    .join(', ');

function valueText(path: SchemaIssue['path'], raw: unknown): string {
  let value = raw;
  for (const key of path) value = Object(value)[key];
  // People write `NAME=value` where only the name belongs.
  return clippedJson(path[0] === 'passEnv' && typeof value === 'string' ? value.replace(/=.*/s, '=…') : value);
}

/** Always one line, since JSON escapes line breaks. */
function clippedJson(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length <= longestValue ? text : `${text.slice(0, longestValue - 1)}…`;
}
