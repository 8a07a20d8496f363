import { isDeepStrictEqual } from 'node:util';
import { isMapping, Unknown, type Values } from './expression.ts';
import type { WorkflowJob } from './workflow.ts';

/** GitHub allows 256 entries. `exclude` may have removed many more. */
const maxCombinations = 2048;

/** Returns the entries of a matrix. Released versions come first, the newest first: a PC most likely has those. */
export function expandMatrix(matrix: unknown): readonly Values[] {
  if (!isMapping(matrix)) return [{ '*': matrix }];
  const { include, exclude, ...axes } = matrix;
  let combinations: Values[] = Object.keys(axes).length === 0 ? [] : [{}];
  for (const [key, axis] of Object.entries(axes)) {
    const values: readonly unknown[] = Array.isArray(axis) ? axis : [axis];
    if (combinations.length * values.length > maxCombinations) throw new Error('the matrix is too large');
    combinations = combinations.flatMap((entry) => values.map((value) => ({ ...entry, [key]: value })));
  }
  combinations = combinations.filter((entry) => !mappingsOf(exclude).some((excluded) => contains(entry, excluded)));
  const added: Values[] = include instanceof Unknown ? [{ '*': include }] : [];
  for (const extra of mappingsOf(include)) {
    const onAxes = Object.fromEntries(Object.entries(extra).filter(([key]) => key in axes));
    if (!combinations.some((entry) => contains(entry, onAxes))) added.push(extra);
    combinations = combinations.map((entry) => (contains(entry, onAxes) ? { ...entry, ...extra } : entry));
  }
  const isUnusual = (entry: Values): number => Number(unusualPattern.test(describeEntry(entry)));
  return [...combinations, ...added].toSorted(
    (a, b) => isUnusual(a) - isUnusual(b) || collator.compare(describeEntry(b), describeEntry(a)),
  );
}

const collator = new Intl.Collator('en', { numeric: true });
const unusualPattern = /nightly|beta|pypy|musl|(?<!x86_64)-unknown-|\d(?:t|-dev|-ea)\b/;

const mappingsOf = (list: unknown): readonly Values[] => (Array.isArray(list) ? list.filter(isMapping) : []);

const contains = (value: unknown, part: unknown): boolean =>
  isMapping(value) && isMapping(part)
    ? Object.entries(part).every(([key, item]) => contains(value[key], item))
    : isDeepStrictEqual(value, part);

export const listValues = (entry: Values): readonly string[] =>
  Object.values(entry)
    .flatMap((value) => (isMapping(value) ? listValues(value) : value instanceof Unknown ? '' : String(value ?? '')))
    .filter((text) => text !== '');

/** The known values of an entry, such as `ubuntu-latest, 22`. */
export const describeEntry = (entry: Values): string => listValues(entry).join(', ');

/** Matches `3.12`, `pypy311`, `stable` and `i686-unknown-linux-gnu`, but not the shard `1/4`. */
const versionPattern =
  /\w+-\w+-linux-\w+|(?:pypy-?|py)?\d[\d.]*(?:[xt]|-dev|-ea)?(?![\d.]*\/\d)|\b(?:stable|beta|nightly)\b/g;

/** What a job checks, apart from what it installs and from the versions that it names. */
export const listChecks = ({ steps }: WorkflowJob): readonly string[] =>
  steps
    .flatMap((step) =>
      step.type === 'ci-only'
        ? [step.reason === 'action' ? step.subject : step.reason]
        : step.script
            .split('\n')
            .filter((line) => !/\b(?:install|npm rm|rustup|GITHUB_ENV)\b/.test(line))
            .map((line) => JSON.stringify([line, step.folder, step.env])),
    )
    .map((check) => check.replace(versionPattern, ''));
