import { isDeepStrictEqual } from 'node:util';
import { isMapping, Unknown, type Values } from './expression.ts';

/** GitHub allows 256 entries. `exclude` may have removed many more. */
const maxCombinations = 2048;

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
  return [...combinations, ...added];
}

const mappingsOf = (list: unknown): readonly Values[] => (Array.isArray(list) ? list.filter(isMapping) : []);

const contains = (value: unknown, part: unknown): boolean =>
  isMapping(value) && isMapping(part)
    ? Object.entries(part).every(([key, item]) => contains(value[key], item))
    : isDeepStrictEqual(value, part);

const listValues = (entry: Values): readonly string[] =>
  Object.values(entry)
    .flatMap((value) => (isMapping(value) ? listValues(value) : value instanceof Unknown ? '' : String(value ?? '')))
    .filter((text) => text !== '');

/** The known values of an entry, such as `ubuntu-latest, 22`. */
export const describeEntry = (entry: Values): string => listValues(entry).join(', ');
