/**
 * Makes the tallies of a pipeline's steps. A suite has three counts: on the base commit, on the change, and that of the old tests
 * on the change. Each is measured, derived from a narrow run, or unknown.
 */
import { addUp, type Counts, compareCounts, listSilentFiles, type Tally, type Totals } from '../protocol/tally.ts';
import { stepIdsOf, type TestRun } from './pipeline.ts';
import { findStep, mapSteps, type Results, type StepResult, stepsOf, type TestCount } from './results.ts';

export interface TallyInput {
  readonly change: Results;
  readonly start: Results;
  /** By step id, the counts of tests that have passed on the base commit's tree. It is all that memory can say. */
  readonly counts: Readonly<Record<string, TestCount | null>>;
}

export const countsOf = (steps: readonly StepResult[]): Counts => steps.map(({ tests }) => tests);

export const totalsOf = (steps: readonly StepResult[]): Totals => addUp(countsOf(steps));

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

export const passesAnyTest = ({ tests }: StepResult): boolean =>
  compareCounts([{ passed: 0 }], [tests]).reported === 'more';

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
