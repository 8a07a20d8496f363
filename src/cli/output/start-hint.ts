import { AgentNames, runsCommand } from '../../base/agents/profiles.ts';
import { quoteIfNeeded } from '../../base/console-text.ts';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import { locateHome } from '../../peer/home/home.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { needsPermission } from '../../view/text/permission-text.ts';
import type { Context } from '../context.ts';
import { loadSavedStartFlags } from '../start/saved-flags.ts';

export const agentFlagNames = ['executor', 'command', 'sandbox'] as const;
export type AgentFlags = Pick<StartFlags, (typeof agentFlagNames)[number]>;

const fullDiskHint = "first free some space on this PC's disk, which is full";

async function isDiskFull({ env }: Context): Promise<boolean> {
  const { findFullDisk } = await import('../full-disk.ts');
  return (await findFullDisk(env)) !== null;
}

export const toAgentArgs = (flags: AgentFlags): readonly string[] =>
  agentFlagNames.flatMap((name) => (flags[name] === undefined ? [] : [`--${name}`, `${flags[name]}`]));

async function listStartCommands({ env }: Context, agentArgs: readonly string[]): Promise<readonly string[]> {
  const { loadMesh } = await import('../../peer/home/mesh.ts');
  // `peer start` refuses to make a mesh if it finds another one nearby.
  const init = (await loadMesh(locateHome(env), env)) === null ? ['peer init'] : [];
  return [...init, ['peer start --background', ...agentArgs.map((arg) => quoteIfNeeded(arg))].join(' ')];
}

/** `peer start` does not reuse the flags of `peer run`, so without them it would have no agent, or another one. */
async function findUnsavedAgentFlags(context: Context, tasks: readonly TaskJson[]): Promise<readonly string[]> {
  const { loadRunFlags } = await import('../start/run-flags.ts');
  const ofRun = await loadRunFlags(
    locateHome(context.env),
    tasks.map(({ id }) => id),
  );
  if (ofRun !== undefined) return ofRun;
  const executor = tasks
    .flatMap(({ attempts }) => AgentNames.filter((name) => name === attempts.at(-1)?.agent))
    .find(runsCommand);
  if (executor === undefined) return [];
  const { loadConfig } = await import('../../peer/home/config.ts');
  const config = await loadConfig(locateHome(context.env)).catch(() => null);
  const command = config?.command ?? (await loadSavedStartFlags(context)).command;
  return command === undefined ? toAgentArgs({ executor: [executor], command: 'CMD' }) : [];
}

/** Says what must come before `peer answer` or `peer retry` for these tasks while no peer runs. */
export async function startPeerHint(context: Context, tasks: readonly TaskJson[]): Promise<string> {
  if (await isDiskFull(context)) return fullDiskHint;
  const commands = await listStartCommands(context, await findUnsavedAgentFlags(context, tasks));
  return `first start a peer: ${commands.map((command) => `\`${command}\``).join(', then ')}`;
}

/** Whether the user can continue the task with `peer answer` or `peer retry`. */
export const canBeContinued = ({ question, keptWork, attempts, state }: TaskJson): boolean =>
  question !== null || (state === 'failed' && (keptWork !== null || attempts.some(({ keptIn }) => keptIn !== null)));

function nextStepOf(task: TaskJson) {
  const { id, question, plan } = task;
  const shortId = shortTaskId(id);
  const answer = `peer answer ${shortId} 'YOUR ANSWER' --follow`;
  if (needsPermission(task)) {
    const command = `peer retry ${shortId} --allow-workflows --follow`;
    return { goal: 'publish the workflows', command, notes: [`To read them first, run \`peer diff ${shortId}\`.`] };
  }
  if (question === null) {
    const note = `To see where and for how long the work is saved, run \`peer task ${shortId}\`.`;
    return { goal: 'continue from the saved work', command: `peer retry ${shortId} --follow`, notes: [note] };
  }
  if (plan === undefined) return { goal: 'answer the question', command: answer, notes: [] };
  const note = `To correct the plan instead, replace --approve with your correction in quotes.`;
  return { goal: 'approve the plan', command: `peer answer ${shortId} --approve --follow`, notes: [note] };
}

/** Lists the commands that continue the tasks after `peer run` has stopped its peer. Each can be copied as it is. */
export async function formatContinueSteps(
  context: Context,
  tasks: readonly TaskJson[],
  agentFlags: AgentFlags,
): Promise<string> {
  const steps = tasks.map(nextStepOf);
  const goals = [...new Set(steps.map(({ goal }) => goal))].join(' and ');
  const commands = [
    ...(await listStartCommands(context, toAgentArgs(agentFlags))),
    ...steps.map(({ command }) => command),
  ];
  return [
    `To ${goals}, ${(await isDiskFull(context)) ? `${fullDiskHint}. Then ` : ''}run these commands in this order:`,
    ...commands.map((command) => `  ${command}`),
    ...new Set(steps.flatMap(({ notes }) => notes)),
  ].join('\n');
}
