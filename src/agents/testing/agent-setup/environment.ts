/** The agent gets the same environment as the checks: their services, their preparing steps and their shell. */
import { watch } from 'node:fs';
import { unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { exists } from '../../../base/files/inspect.ts';
import { spawnJob } from '../../../base/supervisor.ts';
import { listEnvironment } from '../../../project/judge/environment.ts';
import { type Job, stepIdsOf } from '../../../project/pipeline.ts';
import type { JobResult, StepResult } from '../../../project/results.ts';
import { describeJob, openJob } from '../../../project/run/job.ts';
import type { Deadline } from '../../../project/run/shell/shell.ts';
import { withToolchain } from '../../../project/run/tools/toolchain.ts';
import { joinShells, type TestShell, toActivationScript, withTestShell } from '../../../project/run/variables.ts';
import type { Sandbox } from '../../../sandbox/sandbox.ts';
import type { Project } from '../project.ts';
import { preparingStepsOf } from './agent-steps.ts';
import { linesOf } from './foreign-lines.ts';

export interface PreparedJobs {
  readonly results: Readonly<Record<string, JobResult>>;
  readonly shells: readonly TestShell[];
  /** Null if the preparing steps have started no server. */
  readonly stopServers: (() => Promise<void>) | null;
}

export async function prepareJobs({ checkout, agentSteps }: Project, deadline: Deadline): Promise<PreparedJobs> {
  const { jobs, testSteps, strategy } = agentSteps;
  const results: Record<string, JobResult> = {};
  const shells: TestShell[] = [];
  const stopServers = checkout.shell.markServers();
  const hadServers = checkout.shell.hasServers;
  for (const job of jobs) {
    const runner = await openJob(checkout, job, [], { head: 'HEAD', base: 'HEAD' }, deadline);
    const steps: StepResult[] = [];
    for (const step of preparingStepsOf(job, testSteps))
      steps.push(await checkout.prepare(step, () => runner.run(step, deadline, true)));
    await runner.restoreSources(deadline);
    results[job.id] = {
      ...(await describeJob(checkout, runner, job, stepIdsOf(strategy))),
      steps,
      cause: null,
    };
    const test = testSteps.find((step) => job.steps.includes(step));
    if (test !== undefined)
      shells.push(
        await runner.shellOf({ ...test, env: { ...test.env, ...(test.type === 'script' && test.inlineEnv) } }),
      );
  }

  return { results, shells, stopServers: checkout.shell.hasServers && !hadServers ? stopServers : null };
}

export interface AgentShell {
  readonly sandbox: Sandbox;
  /** The script that activates the shell of the tests. Null if the tests need none. */
  readonly activation: { readonly file: string; readonly shell: TestShell } | null;
  readonly variables: TestShell['variables'];
}

export async function openAgentShell(
  { context, checkout, agentSteps }: Project,
  { shells }: PreparedJobs,
): Promise<AgentShell> {
  const { services, toolchain, tree, commandsCloneDir, pipeline } = checkout;
  const venvDirs: string[] = [];
  for (const path of [...agentSteps.testSteps.map(({ folder }) => folder), ''].map((folder) =>
    join(folder, '.venv/bin'),
  ))
    if (await exists(join(tree.clone, path))) venvDirs.push(join(commandsCloneDir, path));
  const needsUtc = pipeline.suites.length > 0 && Intl.DateTimeFormat().resolvedOptions().timeZone !== 'UTC';
  const shell = joinShells([
    ...shells,
    { variables: needsUtc ? { TZ: 'UTC' } : {}, serviceNames: [], pathDirs: venvDirs },
  ]);
  const { variables } = joinShells(shells);
  if (toActivationScript(shell) === '') return { sandbox: checkout.sandbox, activation: null, variables };
  const activationFile = join(context.workspace.sandboxPaths.stateDir, 'env.sh');
  const sandbox = withToolchain(await withTestShell(services.sandbox, shell, activationFile), toolchain);
  return { sandbox, activation: { file: activationFile, shell }, variables };
}

/** The agent cannot see the processes of another command, so it asks for their end by creating the returned file. */
export function watchStopFile({ context, closed }: Project, stopServers: () => Promise<void>): string {
  const { executorDir } = context.workspace;
  const fileName = 'stop-servers';
  const file = join(executorDir, fileName);
  watch(executorDir, { signal: closed }, (_, name) => {
    if (name === fileName) spawnJob('stopping servers', () => stopServers().then(() => unlink(file).catch(() => {})));
  }).on('error', () => {});
  return file;
}

/** Returns the environment, and logs what is broken. A step's output is in the log already. */
export function logEnvironmentFaults(
  { context, checkout, agentSteps: { jobs } }: Project,
  prepared: PreparedJobs['results'],
) {
  const { services, toolchain } = checkout;
  const ofJob = (job: Job): JobResult => ({
    tools: [],
    variables: [],
    steps: [],
    cause: null,
    services: services.statusesOf(job.services, false),
  });
  const results = Object.fromEntries(jobs.map((job) => [job.id, prepared[job.id] ?? ofJob(job)]));
  const rows = listEnvironment(jobs, results, toolchain.tools);
  for (const { text, tail } of rows.filter(({ kind, state }) => state === 'broken' && kind !== 'step')) {
    context.reportProgress(`not available: ${text}`);
    for (const line of linesOf(tail ?? '')) context.onEvent({ type: 'output', line });
  }
  return rows;
}
