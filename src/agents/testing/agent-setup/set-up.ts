import { describeEnvironment } from '../../../project/judge/environment.ts';
import { stepIdsOf } from '../../../project/pipeline.ts';
import { listSteps, nameService } from '../../../project/results.ts';
import { withSetupDeadline } from '../../../project/run/checkouts/setup-deadline.ts';
import { HostFaultError } from '../../../sandbox/host-fault-error.ts';
import type { Sandbox } from '../../../sandbox/sandbox.ts';
import { cannotTestCause } from '../../attempt-result.ts';
import { meshLogEvent } from '../../executors/cli/output.ts';
import type { Project } from '../project.ts';
import { formatSetupLogLines, formatSetupNotes } from '../setup-text.ts';
import { preparingStepsOf } from './agent-steps.ts';
import { logEnvironmentFaults, openAgentShell, prepareJobs, watchStopFile } from './environment.ts';
import { type ForeignLines, readForeignLines } from './foreign-lines.ts';
import { listCheckCommands, listHints, listRedCommands, toShellOfAgent } from './hints.ts';

/** A clone that is ready for an agent. */
export interface AgentSetup {
  /** Has the shell of the tests. */
  readonly sandbox: Sandbox;
  /** Returns what the prompt says about the clone. `agentCommand` is the user's `--command`, if that is the agent. */
  readonly describe: (agentCommand?: string) => Record<'checkCommands' | 'redCommands' | 'hints', readonly string[]>;
  readonly foreignLines: readonly ForeignLines[];
}

/** Runs the project's setup. If a step fails, the agent still starts, and its prompt mentions the failure. */
export async function setUpForAgent(project: Project): Promise<AgentSetup> {
  const { workspace, checkouts, reportProgress, onEvent } = project.context;
  const { lendResult, steps, builds, prepared, foreignLines } = await runSetup(project);
  for (const line of formatSetupLogLines(lendResult, [...steps, ...builds])) reportProgress(line);
  const shell = await openAgentShell(project, prepared);
  const description = describeEnvironment(logEnvironmentFaults(project, prepared.results));
  if (description !== null) onEvent(meshLogEvent(description));
  const hasServices = Object.values(prepared.results).some((job) =>
    job.services.some(({ type }) => type === 'running'),
  );
  const stopFile = prepared.stopServers && watchStopFile(project, prepared.stopServers);
  const describe = (agentCommand?: string) => {
    const ownShell = toShellOfAgent(shell, agentCommand);
    const hints = [
      ...formatSetupNotes(workspace.clone, lendResult, [...steps, ...builds]),
      ...listHints(project, ownShell, { description, hasServices, stopFile }),
    ];
    return {
      hints,
      checkCommands: listCheckCommands(project, ownShell),
      redCommands: listRedCommands(project, ownShell),
    };
  };
  await project.verifier.startRehearsal();
  if (listCheckCommands(project, shell).length > 0) checkouts.warmUpBesideAgent();
  return { sandbox: shell.sandbox, describe, foreignLines };
}

function runSetup(project: Project) {
  const { context, checkout, reader, agentSteps } = project;
  const { task, workspace, signal } = context;
  return withSetupDeadline({ ...context, limits: task.body.limits }, async (deadline) => {
    const writesFiles = checkout.needsSetup || agentSteps.jobs.length > 0;
    await using before = writesFiles ? await workspace.tree.recordBeforeSetup(signal) : null;
    const preparingSteps = agentSteps.jobs.flatMap((job) => preparingStepsOf(job, agentSteps.testSteps));
    // Checking out a few files again in the next task costs less than saving a large base.
    const result = await checkout.setUp(deadline, { maxUnsavedFiles: 100, preparingSteps });
    const prepared = await prepareJobs(project, deadline);
    const { tree } = await reader.readStart();
    const foreignLines: ForeignLines[] = [];
    for (const path of new Set(listSteps(prepared.results).flatMap(({ overwrittenPaths = [] }) => overwrittenPaths)))
      foreignLines.push(await readForeignLines(checkout.tree.clone, tree, path));
    await before?.excludeChanges(result.lendResult.files);
    return { ...result, prepared, foreignLines };
  });
}

/** Checks that this PC has the programs and servers that the project's tests need. Throws if any is missing. */
export async function requireExecutables(project: Project): Promise<void> {
  const { pipeline, services } = project.checkout;
  const { testSteps, jobs } = project.agentSteps;
  // Borrowed commands stand in for the repository's tests if those cannot start.
  const borrowed = pipeline.suites.filter((suite) => suite.borrowed);
  const required = borrowed.length > 0 ? borrowed : pipeline.suites.filter(({ isRequired }) => isRequired);
  const requiredIds = stepIdsOf(required.flatMap(({ primaryStrategy }) => primaryStrategy));
  for (const step of testSteps.filter(({ id }) => requiredIds.includes(id))) {
    if (step.type === 'command' && !(await project.checkout.canRun(step.command)))
      throw new HostFaultError(cannotTestCause(step.name), `this PC lacks a program that \`${step.name}\` needs`);
  }
  for (const job of jobs) {
    await services.start(job.services, project.context.signal);
    const failed = services.statusesOf(job.services, false).find((status) => status.type === 'failed');
    if (failed === undefined) continue;
    logEnvironmentFaults(project, {});
    const cause = cannotTestCause(
      `${testSteps.find((step) => job.steps.includes(step))?.name} with ${nameService(failed)}`,
    );
    throw new HostFaultError(cause, `this PC cannot run ${nameService(failed)}: ${failed.problem.message}`);
  }
}
