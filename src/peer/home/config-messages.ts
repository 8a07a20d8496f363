import { findClosestWord } from '../../base/text/closest-word.ts';
import type { SchemaIssue } from './json-file.ts';
import { maskSecret } from './settings/secret-values.ts';
import { budgetNamePattern, explainOtherPeriod, findSetting, settingNames } from './settings/table.ts';

const maxValueLength = 60;

export function formatConfigIssue(issue: SchemaIssue, rawConfig: unknown): string {
  if (issue.code === 'unrecognized_keys' && issue.path.length === 0) return formatUnknownSetting(issue.keys[0] ?? '');
  const [name, key] = issue.path.map(String);
  if (name === undefined) return 'expected an object of settings such as {"capacity": 2}';
  const { expected = issue.message, expectedItem = expected } = findSetting(name)?.type ?? {};
  const expectation = key === undefined ? expected : expectedItem;
  return `${formatPath(issue.path)}: ${formatValueAtPath(issue.path, rawConfig)} is not valid: expected ${expectation}`;
}

const formatUnknownSetting = (key: string): string =>
  `${toTruncatedJson(key)} is not a known setting (${explainOtherPeriod(key) ?? `did you mean ${JSON.stringify(findClosestWord(key, settingNames))}?`})`;

const budgetAdvice =
  'sets no budget, and is ignored; use "dailyBudgetUsd" to limit a day on this PC, or --budget-usd with `peer submit` or `peer watch` to limit each task';

/** Returns the warnings about settings that this version does not have. */
export function describeIgnoredSettings(path: string, names: readonly string[]): readonly string[] {
  const budgets = names
    .filter((name) => budgetNamePattern.test(name))
    .map(toTruncatedJson)
    .join(', ');
  const others = names
    .filter((name) => !budgetNamePattern.test(name))
    .map(toTruncatedJson)
    .join(', ');
  return [
    budgets && `${path}: ${budgets} ${budgetAdvice}`,
    others && `${path}: this version does not know ${others}, and ignores it; update issue-mesh, or remove the line`,
  ].filter(Boolean);
}

/** Formats the path of a setting. Omits list indexes, because the message shows the item's value. */
const formatPath = (path: SchemaIssue['path']): string =>
  path
    .filter((key) => typeof key === 'string')
    .map(toTruncatedJson)
    .join(', ');

function formatValueAtPath(path: SchemaIssue['path'], rawConfig: unknown): string {
  let value = rawConfig;
  for (const key of path) value = Object(value)[key];
  return toTruncatedJson(maskSecret(String(path[0]), value));
}

function toTruncatedJson(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length <= maxValueLength ? text : `${text.slice(0, maxValueLength - 1)}…`;
}
