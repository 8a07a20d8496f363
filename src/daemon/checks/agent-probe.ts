import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { formatUnusable } from '../../agents/executors/choose.ts';
import type { Executor, LaunchContext } from '../../agents/executors/executor.ts';
import { inspectServer } from '../../agents/executors/model-server.ts';
import { formatSelfHostedModel } from '../../agents/executors/self-hosted-model.ts';
import { defaultSpecialist } from '../../agents/specialists/specialist.ts';
import { sanitizeLine } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';
import type { StartOptions } from '../startup/start-options.ts';
import { badFinding, type Finding, goodFinding, warningFinding } from './finding.ts';
import { openProbeAttempt } from './probe-attempt.ts';

const timeoutMs = 60_000;

/** Finds out whether a task could run with this agent, without calling its model. */
export async function probeAgent(
  executor: Executor,
  sandboxes: SandboxFactory,
  options: Pick<StartOptions, 'model' | 'effort'>,
): Promise<readonly Finding[]> {
  return (await Promise.all([probeCli(executor, sandboxes, options), probeServer(executor)])).flat();
}

async function probeServer({ selfHostedModel }: Executor): Promise<readonly Finding[]> {
  if (!selfHostedModel) return [];
  const server = await inspectServer(selfHostedModel);
  if (server.type === 'unreachable') return [badFinding(server.fix)];
  if (server.warnings.length > 0) return server.warnings.map((warning) => warningFinding(warning));
  return [goodFinding(sanitizeLine(`the server of ${formatSelfHostedModel(selfHostedModel)} answers`))];
}

/**
 * Starts an agent's CLI in the sandbox and with the login that a task would give it. Returns nothing for an agent that
 * cannot be started without calling its model.
 */
async function probeCli(
  executor: Executor,
  sandboxes: SandboxFactory,
  { model, effort }: Pick<StartOptions, 'model' | 'effort'>,
): Promise<readonly Finding[]> {
  if (executor.probe === undefined) return [];
  await using attempt = await openProbeAttempt(sandboxes);
  const { sandbox, paths, isConfined } = attempt;
  const context: LaunchContext = {
    specialist: { ...defaultSpecialist, model, ...(effort && { effort }) },
    limits: { wallMs: timeoutMs, idleMs: timeoutMs, turns: 1, costUsd: null, billedUsd: 0 },
    confine: (command, needs) => sandbox.confine(command, needs, paths),
    isConfined,
    isInPlace: sandbox.isInPlace === true,
    clone: paths.clone,
    cwd: paths.clone,
    sandboxCwd: sandbox.toSandboxPath(paths.clone, paths),
    toSandboxPath: (path) => sandbox.toSandboxPath(path, paths),
    folder: attempt.agentDir,
    privateFolder: join(paths.stateDir, 'cli'),
    tmpDir: attempt.tmpDir,
    sessionDir: attempt.sessionDir,
    processTag: randomUUID(),
    signal: new AbortController().signal,
  };
  const fail = (reason: string) => [badFinding(sanitizeLine(`every task of ${executor.name} would fail: ${reason}`))];
  try {
    const result = await executor.probe(context);
    if ('problem' in result) return fail(formatUnusable(result));
    const modelText = `${result.model === null ? 'its default model' : `the model ${result.model}`}${result.effort === null ? '' : ` at ${result.effort} effort`}`;
    return [
      goodFinding(sanitizeLine(`${executor.name} starts${isConfined ? ' in the sandbox' : ''}, with ${modelText}`)),
      ...(result.warning === undefined ? [] : [warningFinding(sanitizeLine(result.warning))]),
    ];
  } catch (error) {
    return fail(messageOf(error));
  }
}
