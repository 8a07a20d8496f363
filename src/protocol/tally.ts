/**
 * A **tally** compares two counts of tests. The planner, the judge and the rules for a merge read its facts, and never subtract or
 * compare counts themselves. An unknown count is not zero, and its trend is neither a gain nor a loss.
 */

import type { CheckRow } from './result-details.ts';

export interface Count {
  /** Null if the runner names only packages, as `go test` does without `-v`. */
  readonly passed: number | null;
  /** Undefined if a runner does not tell, and no other has skipped a test. */
  readonly skipped?: number | undefined;
  /** The tests that a filter of the command has left out. Undefined if the runner does not tell, or runs only a shard. */
  readonly deselected?: number | undefined;
  /** Absent unless a runner has reported failures. */
  readonly failed?: number;
  /** The files that have reported no test. The runner has counted each as one passed test. Absent if there are none. */
  readonly silentFiles?: readonly string[] | undefined;
}

/** One count for each step. Null if its output has none, and undefined if it has not run. */
export type Counts = readonly (Count | null | undefined)[];

/** Each is null unless some step has counted it. */
export type Totals = Readonly<Record<'passed' | 'skipped' | 'deselected' | 'failed', number | null>>;

export type Trend = 'more' | 'same' | 'fewer' | 'unknown';

export interface Tally {
  readonly before: Totals;
  readonly after: Totals;
  /** The passed tests, as the runner counts them. Node counts a file that reports no test as one. */
  readonly passed: Trend;
  /** The passed tests without such files. */
  readonly reported: Trend;
  readonly skipped: Trend;
  /** The skipped and the deselected tests. */
  readonly unrun: Trend;
  readonly failed: Trend;
  /** The reported and the skipped tests. It is `same` if tests have only started to skip themselves. */
  readonly listed: Trend;
  /** Whether the counts show at least as many passed tests as they did before. A lost count confirms nothing. */
  readonly confirmsPasses: boolean;
  /** How many more tests are reported. It is negative after a loss, and null if it is unknown. */
  readonly reportedGain: number | null;
  /** How many fewer tests are reported, and how many more have not run. Each is 0 if it is unknown. */
  readonly lostCount: number;
  readonly newUnrunCount: number;
}

/** A result's rows leave out a count of 0, so their counts are never unknown. */
export const countsOfRows = (rows: readonly CheckRow[] = []): Counts => [
  { passed: 0, skipped: 0 },
  ...rows.map(({ tests = 0, skipped = 0 }) => ({ passed: tests, skipped })),
];

export function addUp(counts: Counts): Totals {
  const listKnown = (key: keyof Totals) => counts.flatMap((count) => count?.[key] ?? []);
  const sum = (known: readonly number[]) => (known.length === 0 ? null : known.reduce((a, b) => a + b));
  const deselected = listKnown('deselected');
  return {
    passed: sum(listKnown('passed')),
    skipped: sum(listKnown('skipped')),
    failed: sum(listKnown('failed')),
    // Two steps may divide the suite between them, as `-m slow` and `-m "not slow"` do.
    deselected: deselected.length === 1 ? sum(deselected) : null,
  };
}

export const listSilentFiles = (counts: Counts): readonly string[] =>
  counts.flatMap((count) => count?.silentFiles ?? []);

/** NaN stands for an unknown number, and never leaves this file. */
const subtract = (after: number | null, before: number | null): number =>
  (after ?? Number.NaN) - (before ?? Number.NaN);

const countReported = (counts: Counts): number => subtract(addUp(counts).passed, listSilentFiles(counts).length);

/** A runner that counts tests and names no failure has none. */
const countFailed = (counts: Counts): number | null => (counts.some(Boolean) ? (addUp(counts).failed ?? 0) : null);

function toTrend(gain: number): Trend {
  if (Number.isNaN(gain)) return 'unknown';
  if (gain === 0) return 'same';
  return gain > 0 ? 'more' : 'fewer';
}

export function compareCounts(countsBefore: Counts, countsAfter: Counts): Tally {
  const [before, after] = [addUp(countsBefore), addUp(countsAfter)];
  const reportedGain = countReported(countsAfter) - countReported(countsBefore);
  const skippedGain = subtract(after.skipped, before.skipped);
  const unrunGain = skippedGain + (subtract(after.deselected, before.deselected) || 0);
  return {
    before,
    after,
    passed: toTrend(subtract(after.passed, before.passed)),
    reported: toTrend(reportedGain),
    skipped: toTrend(skippedGain),
    unrun: toTrend(unrunGain),
    failed: toTrend(subtract(countFailed(countsAfter), countFailed(countsBefore))),
    listed: toTrend(reportedGain + skippedGain),
    confirmsPasses: (after.passed ?? 0) >= (before.passed ?? 0),
    reportedGain: Number.isNaN(reportedGain) ? null : reportedGain,
    lostCount: Math.max(0, -reportedGain || 0),
    newUnrunCount: Math.max(0, unrunGain || 0),
  };
}

export const isNoGain = (trend: Trend): boolean => trend === 'same' || trend === 'fewer';

export const isNoLoss = (trend: Trend): boolean => trend === 'same' || trend === 'more';

/** Whether both sides have the same numbers, as two commands have that select the same tests. */
export const areEqual = ({ before, after }: Tally): boolean =>
  before.passed === after.passed && before.skipped === after.skipped && before.deselected === after.deselected;

/** Whether the second command has another filter than the first, as `-m slow` has. The same filter on fewer files deselects less. */
export const selectsOtherTests = ({ before, after }: Tally): boolean =>
  subtract(after.deselected, before.deselected) > 0 || subtract(after.deselected, before.passed) >= 0;

/** Whether at least `count` more tests are known to pass. */
export const gainsAtLeast = ({ before, after }: Tally, count: number): boolean =>
  subtract(after.passed, before.passed) >= count;

/** Whether fewer than `count` more tests are known to be reported. */
export const gainsFewerThan = ({ reportedGain }: Tally, count: number): boolean =>
  reportedGain !== null && reportedGain < count;

/** Whether the second result has lost more tests against the base commit than the first. */
export const removesMore = (firstCount: number, secondCount: number): boolean => secondCount > firstCount;
