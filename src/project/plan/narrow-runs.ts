/**
 * The old tests and the proof differ from an earlier run only in the changed test files. So they run only those, if the same
 * narrow command has worked on the change. Whenever a narrow run shows nothing certain, the whole suite runs.
 *
 * A test may also fail because it needs what another test file leaves behind. So a failure needs a **control**: the same files
 * must pass on their own commit, in a checkout where no other file has run. The old tests have the code for the control of the
 * proof, and the proof has the code for that of the old tests. That spares two builds.
 */
import { stepIdsOf } from '../pipeline.ts';
import {
  failsTests,
  findStep,
  hasPassed,
  isTimeout,
  lacksInstall,
  mapSteps,
  type Results,
  type StepResult,
} from '../results.ts';
import { isNarrowRunSmall, passesAnyTest, replaceChangedFiles } from '../tally.ts';
import { findEnded, type PlannedStrategy, type PlanState, type Run, toKey } from './state.ts';

const passesTests = (step: StepResult | undefined): boolean =>
  step !== undefined && passesAnyTest(step) && !failsTests(step) && !isTimeout(step);

export const hasPassedNarrowly = (step: StepResult | undefined): boolean => passesTests(step?.narrowRun);

const isNarrow = (run: Run): run is PlannedStrategy =>
  (run.type === 'old-tests' || run.type === 'proof') && Boolean(run.narrowIds?.length);

const listFailedIds = (run: PlannedStrategy, state: PlanState): readonly string[] =>
  (run.narrowIds ?? []).filter((id) => {
    const step = findStep(findEnded(state, run)?.results ?? {}, id);
    return step && failsTests(step);
  });

function toControl({ type, key, addsControl: _, ...run }: PlannedStrategy): Run {
  return { ...run, type: 'control', of: type, key: toKey('control', key) };
}

/** Returns how the controls of the run's failed steps have ended. Undefined stands for one without a result. */
function listControls(run: PlannedStrategy, state: PlanState): readonly (StepResult | undefined)[] {
  const own = findEnded(state, toControl(run))?.results ?? {};
  const other = state.history.findLast((ended) => isNarrow(ended.run) && ended.run.type !== run.type)?.results ?? {};
  return listFailedIds(run, state).map((id) => findStep(own, id) ?? findStep(other, id)?.narrowRun);
}

/** Adds the controls to the old tests and the proof. A control gets its own checkout only if neither is left to run. */
export function withControls(runs: readonly Run[], state: PlanState): readonly Run[] {
  const open = runs.filter(isNarrow).filter((run) => !findEnded(state, run));
  const ended = state.history.map(({ run }) => run).filter(isNarrow);
  const waiting = ended.filter((run) => listControls(run, state).includes(undefined));
  if (open.length === 0) return [...runs, ...waiting.map(toControl)];
  const isNeededBy = (run: Run): boolean => [...open, ...waiting].some(({ type }) => type !== run.type);
  return runs.map((run) => (isNarrow(run) && isNeededBy(run) ? { ...run, addsControl: true } : run));
}

/**
 * A coverage threshold fails a narrow run on every commit. An exit code that the change's narrow run does not have, or one more
 * error, has another cause, such as an exception outside of the tests.
 */
function passesAllTests(step: StepResult, onChange: StepResult | undefined): boolean {
  if (!passesAnyTest(step) || failsTests(step)) return false;
  if (step.type !== 'failed' || onChange?.type !== 'failed') return hasPassed(step);
  const [now, usual] = [step.failure, onChange.failure];
  return now.exitCode === usual.exitCode && now.summary.errors.length <= usual.summary.errors.length;
}

/** The whole suite would time out too, and would lack the same install. */
function isConclusive(run: PlannedStrategy, results: Results, state: PlanState): boolean {
  const controls = listControls(run, state);
  const isAwaited = (control: StepResult | undefined) => control === undefined && !findEnded(state, toControl(run));
  if (controls.length > 0) return controls.every((control) => isAwaited(control) || passesTests(control));
  return (run.narrowIds ?? []).every((id) => {
    const step = findStep(results, id);
    return (
      step && (isTimeout(step) || lacksInstall(step) || passesAllTests(step, findStep(state.change, id)?.narrowRun))
    );
  });
}

/** Returns the run that is due or has decided: the narrow one, or `whole`. Null while the change's own run must still tell. */
export function chooseWidth(whole: PlannedStrategy, state: PlanState): PlannedStrategy | null {
  const ids = stepIdsOf(whole.strategy).filter((id) => state.narrowableIds.includes(id));
  if (ids.some((id) => !findStep(state.change, id))) return null;
  const narrowIds = ids.filter((id) => {
    const step = findStep(state.change, id);
    // Up to four narrow runs replace two whole ones.
    return hasPassedNarrowly(step) && isNarrowRunSmall(step);
  });
  if (narrowIds.length === 0) return whole;
  const run = { ...whole, key: toKey('narrow', whole.key, narrowIds), narrowIds };
  const results = findEnded(state, run)?.results;
  return results === undefined || isConclusive(run, results, state) ? run : whole;
}

/** Adds the counts of the files that have not run, as the change's run has them. */
function widen(step: StepResult, onChange: StepResult | undefined): StepResult {
  const tests = replaceChangedFiles(onChange, step.tests);
  if (tests === null || isTimeout(step) || lacksInstall(step)) return step;
  const widened = { ...step, tests };
  return passesAllTests(step, onChange?.narrowRun) ? { ...widened, type: 'passed' } : widened;
}

/** Returns the results of a run as the whole suite would have them. Undefined until it has ended. */
export function findWholeResults(run: PlannedStrategy, state: PlanState): Results | undefined {
  const results = findEnded(state, run)?.results;
  const toWhole = (step: StepResult) =>
    run.narrowIds?.includes(step.id) ? widen(step, findStep(state.change, step.id)) : step;
  return results && mapSteps(results, toWhole);
}
