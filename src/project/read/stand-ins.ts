/** Finds the step of CI that is a project's own test command and more. `plan/stand-ins.ts` decides on it. */
import { quoteIfNeeded } from '../../base/console-text.ts';
import { type StandIn, stepIdsOf } from '../pipeline.ts';
import type { RoledJob } from './ci-jobs.ts';
import { findRole } from './commands/commands.ts';
import { type Commits, compareOnBoth } from './commands/compare-commands.ts';
import { commandIdOf, type OwnCommand } from './own-commands.ts';
import { describeRun, failsWithCommand, type Strategies, toSubject } from './strategies.ts';
import { findDifferences, findTestStep, listTestSteps, type TestStep, variablesOf } from './test-job.ts';

/** Whether the step's result and count are those of its one test command. */
function isDecidedByCommand(testStep: TestStep): boolean {
  const { step, command } = testStep;
  const stopsAtFailure = step.shell.some((word) => /^-e/.test(word)) && !step.script.includes('&');
  return (
    failsWithCommand(testStep) &&
    !/[$`]/.test(command.text) &&
    (step.script.trim().endsWith(command.text) || stopsAtFailure) &&
    step.commands.every((one) => one === command || ['shell', 'install', 'lint'].includes(findRole(one)))
  );
}

async function findStandIn(own: OwnCommand, jobs: readonly RoledJob[], commits: Commits): Promise<StandIn | undefined> {
  const testSteps = listTestSteps(jobs, toSubject(own));
  const chosen = findTestStep(jobs, toSubject(own));
  for (const one of testSteps.filter(isDecidedByCommand)) {
    const { job, step, command } = one;
    const { names, steps } = findDifferences(one, testSteps);
    const hasSameEnvironment = chosen && describeRun(one) === describeRun(chosen) && names.length + steps.length === 0;
    if (!hasSameEnvironment || command.folder !== own.command.folder) continue;
    const run = { jobId: job.id, stepIds: [step.id], obstacle: null };
    // The own command gets the step's variables too.
    const line = command.words.map(quoteIfNeeded).join(' ');
    const [before, after] = await compareOnBoth(line, own.command, commits, Object.keys(variablesOf(one)));
    if (before.type === 'unknown' || after.type === 'unknown') continue;
    const isBuilt =
      own.command.build === undefined || after.builds || job.steps.some(({ seemsToBuild }) => seemsToBuild);
    if (!isBuilt) continue;
    if (command.knownRole === 'test' && after.type !== 'adds-reports')
      return after.prepares ? run : { ...run, isSure: true };
    // The counts of the base commit say nothing about an edited script.
    if (after.type !== 'contains' && before.digest === after.digest) return run;
  }
  return undefined;
}

export async function addStandIns(
  strategies: Strategies,
  tests: readonly OwnCommand[],
  jobs: readonly RoledJob[],
  commits: Commits,
) {
  const runnableIds = new Set(strategies.jobs.flatMap(({ steps }) => steps.map(({ id }) => id)));
  const testsById = new Map(tests.map((one) => [commandIdOf(one.command), one]));
  const suites = strategies.suites.map(async (suite) => {
    const own = stepIdsOf(suite.primaryStrategy)
      .map((id) => testsById.get(id))
      .find(Boolean);
    const standIn = own && (await findStandIn(own, jobs, commits));
    const canRun = standIn?.stepIds.every(
      (id) => runnableIds.has(id) && stepIdsOf(suite.fallbackStrategy).includes(id),
    );
    return standIn && canRun ? { ...suite, standIn } : suite;
  });
  return { ...strategies, suites: await Promise.all(suites) };
}
