/**
 * Adds the test commands of other PCs to the repository's own checks. Each command runs as it does on the PC that has
 * configured it: in a job of its own, with the services and the preparing steps of CI's test job.
 */
import { createCommand, type TestSuite } from '../../ecosystems/ecosystem.ts';
import type { Job, TestRun } from '../pipeline.ts';
import type { BorrowedCommand } from '../settings.ts';
import type { RoledJob } from './ci-jobs.ts';
import { listNeededVariables } from './commands/needed-variables.ts';
import { commandIdOf } from './own-commands.ts';
import { readStrategies, type Strategies } from './strategies.ts';

type Suite = Strategies['suites'][number];

/** Like the user's own command, such a suite must pass, and no other strategy can replace it. */
const asBorrowed = (
  { doubt: _, standIn: __, ...suite }: Suite,
  borrowed: BorrowedCommand,
  testsAllProjects: boolean,
): Suite => ({
  ...suite,
  borrowed,
  isRequired: true,
  fallbackStrategy: [],
  ...(testsAllProjects && { projectIds: null }),
});

/** `API_KEY=$KEY make check` could pass with an empty key, by skipping the tests that its author relies on. */
export const toBorrowedSuite = ({ command }: BorrowedCommand, folder: string): TestSuite => ({
  ...createCommand({ folder }, command),
  neededVariables: listNeededVariables(command),
});

export function addBorrowedCommands(
  strategies: Strategies,
  commands: ReadonlyMap<TestSuite, BorrowedCommand>,
  ciJobs: readonly RoledJob[],
  usesSteps: boolean,
): Strategies {
  const bySuiteId = new Map([...commands].map(([command, borrowed]) => [commandIdOf(command), borrowed]));
  // A short command must not cover what the repository's own tests leave out. Without such tests, it is all there is.
  const testsAllProjects = strategies.suites.every(({ doubt }) => doubt !== undefined);
  // A command that the repository's checks run anyway is not repeated.
  const added = [...commands.keys()]
    .filter((command) => !strategies.suites.some(({ id }) => id === commandIdOf(command)))
    .map((command) => readBorrowedStrategies(command, ciJobs, usesSteps));
  return {
    suites: [...strategies.suites, ...added.flatMap(({ suites }) => suites)].map((suite) => {
      const borrowed = bySuiteId.get(suite.id);
      return borrowed ? asBorrowed(suite, borrowed, testsAllProjects) : suite;
    }),
    jobs: [...strategies.jobs, ...added.flatMap(({ jobs }) => jobs)],
  };
}

/** The ids of jobs and steps get a prefix, because the repository's own checks may have the same ones. */
function readBorrowedStrategies(command: TestSuite, ciJobs: readonly RoledJob[], usesSteps: boolean): Strategies {
  const own = { command, project: null, isRequired: true };
  const { suites, jobs } = readStrategies(ciJobs, [own], { usesSteps, isOnlyStrategy: true });
  const prefix = (id: string): string => `borrowed ${command.name}: ${id}`;
  const toRun = (run: TestRun): TestRun => ({ ...run, jobId: prefix(run.jobId), stepIds: run.stepIds.map(prefix) });
  const toJob = (job: Job): Job => ({
    ...job,
    id: prefix(job.id),
    steps: job.steps.map((step) => ({ ...step, id: prefix(step.id) })),
  });
  return {
    suites: suites.map((suite) => ({
      ...suite,
      primaryStrategy: suite.primaryStrategy.map(toRun),
      serviceRuns: suite.serviceRuns.map(toRun),
    })),
    jobs: jobs.map(toJob),
  };
}
