import type { Command } from 'commander';
import { CliError, type ExitCode, ExitCodes } from '../../base/exit.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded } from '../../facts/task-text.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { connectToMesh } from '../connection.ts';
import type { Context } from '../context.ts';
import { exitOf } from '../errors.ts';
import { taskHere } from '../github/task-here.ts';
import type { Printed } from '../output/printed.ts';
import { withProgress } from '../output/progress.ts';
import { taskName } from '../output/task-name.ts';
import { taskArgument, taskHandles } from '../values.ts';

interface Flags {
  readonly json?: boolean;
}

export function addCancel(program: Command, context: Context): void {
  program
    .command('cancel')
    .description('cancel tasks, except those whose result is already being published')
    .argument('<id...>', taskArgument, taskHandles)
    .option('--json', 'as JSON, one line for each task')
    .addHelpText('after', '\nExamples:\n  peer cancel 3f9a\n  peer cancel 12 14 15')
    .action((ids: readonly string[], flags: Flags) => forEach(context, ids, 'cancel', flags, cancel));
}

export function addDismiss(program: Command, context: Context): void {
  program
    .command('dismiss')
    .description('take tasks off the list of what needs you: they failed or ask, and nothing more is to be done')
    .argument('<id...>', taskArgument, taskHandles)
    .option('--json', 'as JSON, one line for each task')
    .addHelpText('after', '\nExamples:\n  peer dismiss 3f9a\n  peer dismiss 12 14')
    .action((ids: readonly string[], flags: Flags) => forEach(context, ids, 'dismiss', flags, dismiss));
}

type Change = (context: Context, client: ControlClient, id: string, flags: Flags) => Promise<void>;

/** If only some of the tasks can be changed, the others are named. */
async function forEach(context: Context, ids: readonly string[], command: string, flags: Flags, change: Change) {
  await using connection = await connectToMesh(context, { needsTasks: true });
  const codes: ExitCode[] = [];
  for (const id of ids) {
    try {
      await change(context, connection.client, id, flags);
    } catch (error) {
      const { exitCode, message } = exitOf(error, command);
      // Without a peer, the others would fail as well.
      if (ids.length === 1 || exitCode === ExitCodes.noPeer) throw error;
      context.err(`peer: ${message}`);
      codes.push(exitCode);
    }
  }
  const [first = ExitCodes.done] = codes;
  // The code of a wrong argument would say that nothing was changed.
  context.exit(codes.length === 0 || codes.length === ids.length ? first : ExitCodes.failed);
}

async function dismiss(context: Context, client: ControlClient, id: string, { json }: Flags): Promise<void> {
  const { type, task, title } = await client.dismiss(await taskHere(context, client, id));
  const printed = { id: task, title, result: type } satisfies Printed['dismiss'];
  context.out(json === true ? JSON.stringify(printed) : `dismissed ${taskName(await client.task(task))}`);
}

/** @throws CliError if the task is not cancelled. */
async function cancel(context: Context, client: ControlClient, id: string, { json }: Flags): Promise<void> {
  const meant = await taskHere(context, client, id);
  const reply = await withProgress(context, 'waiting for the PCs that store the task', client.cancel(meant));
  const short = reply.task.slice(0, 8);
  const task = await client.task(reply.task);
  const name = taskName(task);
  if (json === true)
    context.out(JSON.stringify({ id: reply.task, title: reply.title, result: reply.type } satisfies Printed['cancel']));
  switch (reply.type) {
    case 'cancelled':
      if (json !== true) context.out(`cancelled ${name}`);
      return;
    case 'cancel-pending':
      throw new CliError(
        ExitCodes.failed,
        `${name} is cancelled once most of the PCs that store it are back, if this peer is running then; ` +
          `if they are gone for good: \`peer adopt ${short}\`, then \`peer cancel ${short}\` again`,
      );
    case 'publishing':
      throw new CliError(ExitCodes.failed, `${name} was not cancelled: its result is already being published`);
    case 'ended':
    case 'unknown-task':
      throw await hasEnded(client, task);
  }
}

/** Suggests the running retry, if there is one: the person most likely meant that. */
async function hasEnded(client: ControlClient, task: TaskJson): Promise<CliError> {
  const { id, status, retriedAs } = task;
  const short = id.slice(0, 8);
  const next = retriedAs === null ? null : await client.task(retriedAs);
  const ended = (fix: string): CliError =>
    new CliError(ExitCodes.failed, `${taskName(task)} has ended already: ${fix}`);
  if (next !== null && !isEnded(next)) {
    const retry = next.id.slice(0, 8);
    return ended(`it was retried as ${retry}; \`peer cancel ${retry}\` cancels that`);
  }
  if (status === 'failed' || status === 'needs-answer') {
    const dismisses = `\`peer dismiss ${short}\` takes it off the list of what needs you`;
    return ended(`${dismisses}, and \`peer retry ${short}\` tries it again`);
  }
  return ended(`see \`peer task ${short}\``);
}
