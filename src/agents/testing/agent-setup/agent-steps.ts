import {
  isChecking,
  type Job,
  jobsOf,
  type Pipeline,
  type Step,
  stepIdsOf,
  stepsThrough,
  type TestRun,
  usualWayOf,
} from '../../../project/pipeline.ts';
import { isKnownTooSlow } from '../../../project/plan/allowance.ts';
import { collide } from '../../../project/run/services/services.ts';
import type { StartingCommit } from '../../../project/run/starting-commit.ts';

/** Bounds the wait for the agent in a repository with many applications. */
const maxPreparedJobs = 4;

export interface AgentSteps {
  readonly way: readonly TestRun[];
  readonly testSteps: readonly Step[];
  /** The tests of the second ways, until one way is known to work. */
  readonly spareTestSteps: readonly Step[];
  /** The jobs whose services and variables the agent gets. */
  readonly jobs: readonly Job[];
  /** The jobs besides those of `way` that are expected to run on the agent's commit. */
  readonly otherJobs: readonly Job[];
}

export function selectAgentSteps(pipeline: Pipeline, start: StartingCommit | null): AgentSteps {
  const chosen = pipeline.suites.map((suite) => ({ suite, way: start?.recallWay(pipeline, suite) }));
  const way = chosen.flatMap(({ suite, way }) => way ?? usualWayOf(suite));
  const spareWay = chosen.flatMap(({ suite, way }) => (way || suite.firstWay.length === 0 ? [] : suite.secondWay));
  const testSteps = checkingStepsOf(pipeline, way);
  const declared = jobsOf(pipeline, way)
    .filter(({ declaredIn }) => declaredIn !== '')
    .slice(0, maxPreparedJobs);
  const preparationOf = (job: Job): string =>
    JSON.stringify([job.services, job.env, preparingStepsOf(job, testSteps).map(({ name, folder }) => [name, folder])]);
  const excludes = (earlier: Job, job: Job): boolean =>
    preparationOf(earlier) === preparationOf(job) ||
    earlier.services.some((a) => job.services.some((b) => collide(a, b)));
  const jobs = declared.filter((job, index) => !declared.slice(0, index).some((earlier) => excludes(earlier, job)));
  const otherJobs = listRunningJobs(pipeline, start).filter((job) => !jobsOf(pipeline, way).includes(job));
  return { way, testSteps, spareTestSteps: checkingStepsOf(pipeline, spareWay), jobs, otherJobs };
}

function listRunningJobs(pipeline: Pipeline, start: StartingCommit | null): readonly Job[] {
  const facts = start?.factsFor(pipeline);
  const isLeftToCi = (job: Job) => facts && (isKnownTooSlow(job, facts) || facts.knownJobs[job.id]?.whyUnable);
  return pipeline.jobs.filter((job) => job.steps.length > 0 && !isLeftToCi(job));
}

const checkingStepsOf = ({ jobs }: Pipeline, way: readonly TestRun[]): readonly Step[] =>
  jobs.flatMap(({ steps }) => steps).filter((step) => stepIdsOf(way).includes(step.id) && isChecking(step));

export function preparingStepsOf(job: Job, testSteps: readonly Step[]): readonly Step[] {
  const testIds = testSteps.filter(({ role }) => role === 'test').map(({ id }) => id);
  return stepsThrough(job, testIds).filter(
    (step) => step.role === 'prepare' && !(step.type === 'script' && step.usesGit),
  );
}
