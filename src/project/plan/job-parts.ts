/** Runs of a part of a job, and how their results add up. */
import { isChecking, type Job, type Step, stepsThrough, type TestRun } from '../pipeline.ts';
import { type JobResult, lacksInstall, type Results, type StepResult, setupIdPrefix } from '../results.ts';

/** Leaves out the own commands that are not needed. A later check may read what one has written, such as its coverage. */
export function keepCommands(job: Job, isNeeded: (stepId: string) => boolean): Job {
  const lastCheck = job.steps.findLastIndex((step) => step.type === 'script' && isChecking(step));
  return { ...job, steps: job.steps.filter(({ id, type }, at) => type === 'script' || at < lastCheck || isNeeded(id)) };
}

/** A detected build has no step of its own. To run a failed one again, run the step that has needed it. */
export const toRunnableIds = (results: readonly StepResult[]): readonly string[] =>
  results.map(({ id, builtForId }) => builtForId ?? id);

/**
 * Returns as much of the job as these steps need. Tests need no linter, because they get the commit's own sources. Another
 * check may see what a formatter has written, as `git diff --exit-code` does.
 */
export function narrowJob(job: Job, stepIds: readonly string[]): Job {
  const { steps } = keepCommands({ ...job, steps: stepsThrough(job, stepIds) }, (id) => stepIds.includes(id));
  const lastCheck = steps.findLastIndex(
    (step) => step.role !== 'test' && (stepIds.includes(step.id) || maySeeEdits(step)),
  );
  return { ...job, steps: steps.filter((step, index) => index <= lastCheck || !isOnlyLint(step)) };
}

export const isLintOrBuild = (step: Step): boolean => step.type === 'script' && step.isLintOrBuild === true;

/** Leaves out the tests that are not needed, if only linters and builds come after them. */
export function withoutTests(job: Job, isNeeded: (stepId: string) => boolean): Job {
  const isSpare = (step: Step): boolean => step.isOnlyTests === true && !isNeeded(step.id);
  const lastReader = job.steps.findLastIndex((step) => isChecking(step) && !isLintOrBuild(step) && !isSpare(step));
  return { ...job, steps: job.steps.filter((step, index) => index < lastReader || !isSpare(step)) };
}

const isOnlyLint = (step: Step): boolean => step.type === 'script' && step.isOnlyLint === true;

const maySeeEdits = (step: Step): boolean =>
  step.type === 'script' && !step.isOnlyLint && (step.role === 'check' || step.usesGit);

/** For the old tests and the proof, of which nobody reads more than the tests' results. */
export const narrowToTests = (job: Job, stepIds: readonly string[]): Job => ({
  ...job,
  steps: narrowJob(job, stepIds).steps.filter((step) => !isOnlyLint(step)),
});

/** Leaves out the jobs whose tests could not start on the change, because their install has failed. */
export const withoutFailedInstalls = (strategy: readonly TestRun[], change: Results): readonly TestRun[] =>
  strategy.filter(({ jobId, stepIds }) => {
    const steps = change[jobId]?.steps.filter(({ id }) => stepIds.includes(id)) ?? [];
    return steps.length === 0 || !steps.every(lacksInstall);
  });

/** A step keeps its earlier result if the later run has left it out. */
export function mergeResults(earlier: JobResult | undefined, later: JobResult): JobResult {
  const isKept = ({ id, builtForId = id }: StepResult): boolean =>
    !builtForId.startsWith(setupIdPrefix) && !later.steps.some((step) => step.id === id || step.id === builtForId);
  const toleratedHosts = [...new Set([earlier, later].flatMap((one) => one?.toleratedHosts ?? []))];
  // A run without tests does not know their variables.
  const variables = later.variables.length > 0 ? later.variables : (earlier?.variables ?? []);
  return { ...later, toleratedHosts, variables, steps: [...later.steps, ...(earlier?.steps.filter(isKept) ?? [])] };
}
