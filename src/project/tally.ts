/**
 * All arithmetic on test counts. The planner and the judge read the facts of a **tally**, and never subtract or compare counts.
 *
 * A suite has three counts: on the base commit, on the change, and that of the old tests on the change. Each is measured, derived
 * from a narrow run, or unknown. An unknown count is not zero, and its trend is neither a gain nor a loss.
 */
import { stepIdsOf, type TestRun } from './pipeline.ts';
import { findStep, mapSteps, type Results, type StepResult, stepsOf, type TestCount } from './results.ts';

/** One count for each step. Null if its output has none, and undefined if it has not run. */
type Counts = readonly (Omit<TestCount, 'ecosystems'> | null | undefined)[];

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
  /** Whether the counts show at least as many passed tests as they did before. */
  readonly confirmsPasses: boolean;
  /** How many fewer tests are reported, and how many more have not run. Each is 0 if it is unknown. */
  readonly lostCount: number;
  readonly newUnrunCount: number;
}

export interface TallyInput {
  readonly change: Results;
  readonly start: Results;
  /** By step id, the counts of tests that have passed on the base commit's tree. It is all that memory can say. */
  readonly counts: Readonly<Record<string, TestCount | null>>;
}

export const countsOf = (steps: readonly StepResult[]): Counts => steps.map(({ tests }) => tests);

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

export const totalsOf = (steps: readonly StepResult[]): Totals => addUp(countsOf(steps));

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
    lostCount: Math.max(0, -reportedGain || 0),
    newUnrunCount: Math.max(0, unrunGain || 0),
  };
}

export const compareSteps = (before: StepResult | undefined, after: StepResult | undefined): Tally =>
  compareCounts([before?.tests], [after?.tests]);

/** A run of this attempt wins over memory. */
export const listCountsBefore = (strategy: readonly TestRun[], { start, counts }: TallyInput) =>
  stepIdsOf(strategy).map((id) => {
    const step = findStep(start, id);
    return step === undefined ? counts[id] : step.tests;
  });

/** Compares the base commit with the change, or with other `results` of the same steps. */
export const tallyOf = (strategy: readonly TestRun[], input: TallyInput, results = input.change): Tally =>
  compareCounts(listCountsBefore(strategy, input), countsOf(stepsOf(strategy, results)));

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
export const gainsFewerThan = (strategy: readonly TestRun[], input: TallyInput, count: number): boolean =>
  countReported(countsOf(stepsOf(strategy, input.change))) - countReported(listCountsBefore(strategy, input)) < count;

export const passesAnyTest = ({ tests }: StepResult): boolean => countReported([tests]) > 0;

export const leavesTestsUnrun = (step: StepResult | undefined): boolean =>
  Boolean(step?.tests?.skipped || step?.tests?.deselected);

/** Whether the step's narrow run has at most half of its passed tests. */
export const isNarrowRunSmall = (step: StepResult | undefined): boolean =>
  2 * (step?.narrowRun?.tests?.passed ?? 0) <= (step?.tests?.passed ?? 0);

/** Returns the step with the most passed tests. */
export const findLargestRun = (steps: readonly StepResult[]): StepResult | undefined =>
  steps.toSorted((a, b) => (b.tests?.passed ?? 0) - (a.tests?.passed ?? 0))[0];

/**
 * Derives the count of the whole suite with other versions of the changed test files. `replacement` is the count of those
 * versions, or null to leave the files out. Returns null unless the change has had a narrow run.
 */
export function replaceChangedFiles(onChange: StepResult | undefined, replacement: TestCount | null): TestCount | null {
  const [whole, narrow] = [onChange?.tests, onChange?.narrowRun?.tests];
  if (!whole || !narrow) return null;
  const derive = (key: keyof Totals): number => (whole[key] ?? 0) - (narrow[key] ?? 0) + (replacement?.[key] ?? 0);
  const otherSilentFiles = whole.silentFiles?.filter((path) => !narrow.silentFiles?.includes(path)) ?? [];
  return {
    ...whole,
    ...replacement,
    passed: derive('passed'),
    skipped: derive('skipped'),
    deselected: whole.deselected === undefined ? undefined : derive('deselected'),
    silentFiles: [...otherSilentFiles, ...listSilentFiles([replacement])],
  };
}

/** If a change only adds test files, its old tests are those outside its narrow runs. */
export const deriveOldTests = (change: Results): Results =>
  mapSteps(change, (step) => ({ ...step, tests: replaceChangedFiles(step, null) }));

/** Compares the base commit with the old tests on the change, in those steps that have both counts. */
export function tallyOldTests(strategy: readonly TestRun[], input: TallyInput, old: Results): Tally {
  const after = stepIdsOf(strategy).map((id) => findStep(old, id)?.tests);
  const before = listCountsBefore(strategy, input);
  const hasBoth = (_: unknown, at: number): boolean =>
    [before[at], after[at]].every((count) => typeof count?.passed === 'number');
  return compareCounts(before.filter(hasBoth), after.filter(hasBoth));
}
