import type { Decision } from './decisions.ts';

export interface Difference {
  /** Null on the side that lacks the decision. If neither is null, their times are far apart. */
  readonly before: Decision | null;
  readonly after: Decision | null;
}

/** A few polls. */
const maxShiftMs = 2 * 60_000;

export const timeOf = ({ before, after }: Difference): number =>
  Math.min(before?.atMs ?? Number.POSITIVE_INFINITY, after?.atMs ?? Number.POSITIVE_INFINITY);

/** Returns the differences, earliest first. Most of the later ones follow from the first. */
export function listDifferences(before: readonly Decision[], after: readonly Decision[]): readonly Difference[] {
  const keyOf = ({ kind, number, detail }: Decision): string => `${kind} ${number} ${detail}`;
  const unmatched = Map.groupBy(after, keyOf);
  const pairs: Difference[] = before.map((one) => ({ before: one, after: unmatched.get(keyOf(one))?.shift() ?? null }));
  const isSame = (pair: Difference): boolean =>
    pair.before !== null && pair.after !== null && Math.abs(pair.before.atMs - pair.after.atMs) <= maxShiftMs;
  return [...pairs, ...[...unmatched.values()].flat().map((one) => ({ before: null, after: one }))]
    .filter((pair) => !isSame(pair))
    .sort((a, b) => timeOf(a) - timeOf(b));
}
