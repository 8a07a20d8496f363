import { withoutComments } from '../../../ecosystems/script.ts';
import {
  isBuildStep,
  isChecking,
  type Job,
  jobsOf,
  type Pipeline,
  type Step,
  stepIdsOf,
  stepsThrough,
  type TestRun,
  usualStrategyOf,
} from '../../../project/pipeline.ts';
import { isKnownTooSlow } from '../../../project/plan/allowance.ts';
import { collide } from '../../../project/run/services/services.ts';
import type { StartingCommit } from '../../../project/run/starting-commit.ts';

/** Bounds the wait for the agent in a repository with many applications. */
const maxPreparedJobs = 4;
/** These bound the length of the prompt. */
const maxCheckSteps = 10;
const maxScriptLength = 400;

export interface AgentSteps {
  readonly strategy: readonly TestRun[];
  readonly testSteps: readonly Step[];
  /** The jobs whose services and variables the agent gets. */
  readonly jobs: readonly Job[];
  /** The other steps that can fail the agent's commit, such as linters and builds. */
  readonly checkSteps: readonly Step[];
  /** Those of them that are known to fail on the base commit. */
  readonly redSteps: readonly Step[];
  /** The files that declare more such steps, which the agent cannot run as they are written. */
  readonly otherCheckFiles: readonly string[];
}

export function selectAgentSteps(pipeline: Pipeline, start: StartingCommit | null): AgentSteps {
  const strategy = pipeline.suites.flatMap((suite) => start?.recallStrategy(pipeline, suite) ?? usualStrategyOf(suite));
  const testSteps = checkingStepsOf(pipeline, strategy);
  const declared = jobsOf(pipeline, strategy)
    .filter(({ declaredIn }) => declaredIn !== '')
    .slice(0, maxPreparedJobs);
  const preparationOf = (job: Job): string =>
    JSON.stringify([job.services, job.env, preparingStepsOf(job, testSteps).map(({ name, folder }) => [name, folder])]);
  const excludes = (earlier: Job, job: Job): boolean =>
    preparationOf(earlier) === preparationOf(job) ||
    earlier.services.some((a) => job.services.some((b) => collide(a, b)));
  const jobs = declared.filter((job, index) => !declared.slice(0, index).some((earlier) => excludes(earlier, job)));
  const listed = [...testSteps, ...jobs.flatMap((job) => preparingStepsOf(job, testSteps))];
  const checks = listRunningJobs(pipeline, start)
    .filter(({ purpose }) => purpose !== 'outputs' && purpose !== 'dependencies')
    .flatMap((job) =>
      job.steps.filter((step) => canFailChange(step) && !listed.includes(step)).map((step) => ({ job, step })),
    );
  const typed = checks
    .filter(({ job, step }) => (job.services.length === 0 || jobs.includes(job)) && worksAsTyped(step))
    .slice(0, maxCheckSteps);
  const otherFiles = checks.filter((one) => !typed.includes(one)).flatMap(({ job }) => job.declaredIn || []);
  const checkSteps = typed.map(({ step }) => step);
  const redSteps = typed
    .filter(({ job, step }) => start?.recall(job).redStepIds?.includes(step.id))
    .map(({ step }) => step);
  return { strategy, testSteps, jobs, checkSteps, redSteps, otherCheckFiles: [...new Set(otherFiles)] };
}

/** A detected test command counts only as one of the strategies. */
const canFailChange = (step: Step): boolean =>
  step.type === 'command' ? step.role === 'check' : !step.mayFail && (isChecking(step) || isBuildStep(step));

/** CI's machine is thrown away, so its steps may delete or overwrite what in the agent's clone is the work. */
function worksAsTyped(step: Step): boolean {
  if (step.type === 'command') return true;
  if (!/^(?:ba)?sh$/.test(step.shell[0] ?? '') || step.conditions.length > 0 || step.usesGit) return false;
  const script = withoutComments(step.script);
  return (
    script.length <= maxScriptLength &&
    !/\$\{\{|\$\{?(?:GITHUB|RUNNER)_|(?:^|[\s;&|(])(?:rm|mv|cp|sed|find|exit)\s/.test(script)
  );
}

function listRunningJobs(pipeline: Pipeline, start: StartingCommit | null): readonly Job[] {
  const facts = start?.factsFor(pipeline);
  const isLeftToCi = (job: Job) => facts && (isKnownTooSlow(job, facts) || facts.knownJobs[job.id]?.whyUnable);
  return pipeline.jobs.filter((job) => job.steps.length > 0 && !isLeftToCi(job));
}

const checkingStepsOf = ({ jobs }: Pipeline, strategy: readonly TestRun[]): readonly Step[] =>
  jobs.flatMap(({ steps }) => steps).filter((step) => stepIdsOf(strategy).includes(step.id) && isChecking(step));

export function preparingStepsOf(job: Job, testSteps: readonly Step[]): readonly Step[] {
  const testIds = testSteps.filter(({ role }) => role === 'test').map(({ id }) => id);
  return stepsThrough(job, testIds).filter(
    (step) => step.role === 'prepare' && !(step.type === 'script' && step.usesGit),
  );
}
