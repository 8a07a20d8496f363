/** Answers the planner's runs from a case file, without a process or a clock. */
import { mayHoldTests } from '../../../src/ecosystems/table.ts';
import {
  formatWithFolder,
  hasOwnTime,
  type Job,
  jobsOf,
  stepIdsOf,
  stepsThrough,
  withDependencyJobs,
} from '../../../src/project/pipeline.ts';
import { tooSlow } from '../../../src/project/plan/allowance.ts';
import { mergeResults, narrowToTests } from '../../../src/project/plan/job-parts.ts';
import { planRuns } from '../../../src/project/plan/plan.ts';
import type { EndedRun, KnownJob, PlanInput, Run } from '../../../src/project/plan/state.ts';
import { readNarrowStepsOfChange } from '../../../src/project/read/commands/narrow-steps.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import { type JobResult, lacksInstall, listSteps, runsTests, type StepResult } from '../../../src/project/results.ts';
import { type RepositoryCase, readCase } from '../cases.ts';
import { type Ending, type Endings, toJobResult } from '../endings.ts';
import { pipelineOf } from '../support.ts';

export interface PlanCase extends RepositoryCase {
  /** How steps end on the base commit, and everywhere else unless the case says otherwise. Others pass in silence. */
  readonly onStart: Endings;
  readonly onChange?: Endings;
  readonly onRetry?: Endings;
  readonly onProof?: Endings;
  /** The first run of the old tests, and the second. */
  readonly onOldTests?: readonly Endings[];
  /** How only the changed test files end. Without `narrowOnChange`, no step can be narrowed. */
  readonly narrowOnChange?: Endings;
  readonly narrowOnOldTests?: Endings;
  readonly narrowOnProof?: Endings;
  /** By default, `narrowOnChange`. */
  readonly onControl?: Endings;
  /** The types of the runs that have competed for the cores. */
  readonly overlapping?: readonly Run['type'][];
  /** How steps end on either commit if no tests have run before them. */
  readonly withoutTests?: Endings;
  /** What the baseline run has found. */
  readonly remembered?: Endings;
  /** By the name of a step. */
  readonly seconds?: Readonly<Record<string, number>>;
  /** The same on the base commit, if they differ. */
  readonly secondsOnStart?: PlanCase['seconds'];
  /** By the name of a job. The time is 0. */
  readonly knownJobs?: Readonly<Record<string, KnownJob>>;
}

export async function readPlanInput(planCase: PlanCase): Promise<PlanInput> {
  const { pipeline, start, tree } = await readCase(planCase);
  const changedPaths = tree.changedSince(start);
  const basePipeline = withDependencyJobs(await pipelineOf(start, { changedPaths, ...planCase.pc }), pipeline);
  const edits = await findCheckEdits(start, tree, changedPaths);
  const input: PlanInput = {
    pipeline,
    basePipeline,
    oldTestsPipeline: basePipeline,
    changedPaths,
    edits,
    narrowableIds: planCase.narrowOnChange ? [...(await readNarrowStepsOfChange(pipeline, tree, edits)).keys()] : [],
    hadTestFiles: start.paths.some(mayHoldTests),
    mustPass: false,
    failedSuiteIds: [],
    history: [],
    start: {},
    counts: {},
    baseEndings: {},
    knownJobs: Object.fromEntries(pipeline.jobs.map(({ id, name }) => [id, planCase.knownJobs?.[name] ?? {}])),
    nowMs: 0,
  };
  return basePipeline.jobs.flatMap((job) => toJobResult(job, planCase.remembered ?? {}).steps).reduce(remember, input);
}

function remember(input: PlanInput, step: StepResult): PlanInput {
  if (!runsTests(step)) return input;
  const { [step.id]: _, ...counts } = input.counts;
  const hasFailed = step.type === 'failed';
  return {
    ...input,
    counts: hasFailed ? counts : { ...counts, [step.id]: step.tests },
    baseEndings: { ...input.baseEndings, [step.id]: hasFailed ? 'failed' : 'just-passed' },
  };
}

function answer(run: Run, { basePipeline, narrowableIds }: PlanInput, planCase: PlanCase): EndedRun {
  const { onStart, onChange, onRetry, onProof, onOldTests = [], withoutTests } = planCase;
  const seconds = { ...planCase.seconds, ...(run.type !== 'check' && run.type !== 'retry' && planCase.secondsOnStart) };
  const byType: Partial<Record<Run['type'], Endings | undefined>> = {
    check: onChange,
    retry: onRetry ?? onChange,
    proof: onProof,
    'old-tests': onOldTests[Number('strategy' in run && run.isRetry === true)],
  };
  const toResult = (job: Job, more: Endings = {}): JobResult =>
    toJobResult(job, {
      ...Object.fromEntries(job.steps.map(({ name }) => [name, ''])),
      ...onStart,
      ...byType[run.type],
      ...(job.steps.every(({ role }) => role !== 'test') && withoutTests),
      ...more,
    });
  if ('strategy' in run) {
    const narrowEndings = run.type === 'proof' ? planCase.narrowOnProof : planCase.narrowOnOldTests;
    const results = jobsOf(basePipeline, run.strategy).map((job) => {
      const part = narrowToTests(job, stepIdsOf(run.strategy));
      const control = toResult(part, planCase.onControl ?? planCase.narrowOnChange);
      const result = run.type === 'control' ? control : toResult(part, run.narrowIds?.length ? narrowEndings : {});
      const steps = result.steps.map((step, at) =>
        run.addsControl ? { ...step, narrowRun: control.steps[at] } : step,
      );
      return [job.id, { ...result, steps }];
    });
    return { run, results: Object.fromEntries(results), testsMs: 0, restMs: null };
  }
  const { part, testIds } = run;
  const sumMs = (steps: Job['steps']) => steps.reduce((sum, { name }) => sum + 1_000 * (seconds[name] ?? 0), 0);
  const tests = stepsThrough(part, testIds);
  const haveFailed =
    run.type in byType && toResult(part).steps.some(({ id, type }) => type === 'failed' && testIds.includes(id));
  const rest = haveFailed || run.restMs === 0 ? [] : part.steps.slice(tests.length);
  const isCutOff = sumMs(rest.filter((step) => !hasOwnTime(step))) > run.restMs;
  // A step that fails has printed its failure before it is cut off.
  const toTimeout = (ending: Ending | undefined) => ({
    exit: null,
    output: typeof ending === 'object' ? ending.output : '',
  });
  const timeouts = Object.fromEntries(
    (isCutOff ? rest : []).map(({ name }) => [name, toTimeout(byType[run.type]?.[name] ?? onStart[name])]),
  );
  const result = { ...toResult({ ...part, steps: [...tests, ...rest] }, timeouts), cause: isCutOff ? tooSlow : null };
  const restMs = rest.length === 0 ? null : Math.min(sumMs(rest), run.restMs);
  const narrowRuns = run.type in byType && !haveFailed ? toJobResult(part, planCase.narrowOnChange ?? {}).steps : [];
  const steps = result.steps.map((step) => {
    const narrowRun = narrowRuns.find(({ id }) => id === step.id && narrowableIds.includes(id));
    return narrowRun && step.type === 'passed' ? { ...step, narrowRun } : step;
  });
  return { run, results: { [part.id]: { ...result, steps } }, testsMs: sumMs(tests), restMs };
}

const isNarrow = (run: Run): boolean => 'strategy' in run && Boolean(run.narrowIds?.length);

/**
 * Says how often each test step has run, and for what. The least is one run on the change, and one on the base commit
 * unless its count is remembered. An edited test adds the old tests and the proof.
 */
export function describeSuiteRuns({ history }: PlanInput): readonly string[] {
  const runs = history.flatMap(({ run, results }) =>
    listSteps(results)
      .filter((step) => step.role === 'test' && !lacksInstall(step))
      .map(({ name, folder }) => ({
        name: formatWithFolder(name, folder),
        type: isNarrow(run) ? `narrow ${run.type}` : run.type,
      })),
  );
  const rows = [...Map.groupBy(runs, ({ name }) => name)].map(
    ([name, all]) => `  ${name}: ${all.map(({ type }) => type).join(', ')}`,
  );
  return [`runs of the tests: ${runs.length}`, ...rows];
}

/** Each of `picks` lets a later run of the plan end first, as on a PC with idle cores. */
export function simulate(
  input: PlanInput,
  planCase: PlanCase,
  [pick = 0, ...picks]: readonly number[] = [],
): PlanInput {
  const runs = planRuns(input);
  const run = runs[pick % runs.length];
  if (run === undefined) return input;
  const ended = { ...answer(run, input, planCase), hasOverlapped: planCase.overlapping?.includes(run.type) === true };
  let next: PlanInput = { ...input, history: [...input.history, ended] };
  for (const [id, result] of run.type === 'count' || run.type === 'compare' ? Object.entries(ended.results) : [])
    next = result.steps.reduce(remember, {
      ...next,
      start: { ...next.start, [id]: mergeResults(next.start[id], result) },
    });
  return simulate(next, planCase, picks);
}
