import type { Command } from 'commander';
import { type CliError, type ExitCode, ExitCodes, failedError } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { taskName } from '../../view/text/task-name.ts';
import { isEnded } from '../../view/text/task-text.ts';
import { connectToMesh } from '../connection.ts';
import type { Context } from '../context.ts';
import { toExitReport } from '../errors.ts';
import { applyRepoOption, repoOption } from '../forge/repo-option.ts';
import { resolveTaskToChange } from '../forge/resolve-task-argument.ts';
import { collectTaskReferences, taskArgumentHelp } from '../option-parsers.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { withProgress } from '../output/progress.ts';

interface Flags {
  readonly json?: boolean;
}

export function addCancelCommand(program: Command, context: Context): void {
  program
    .command('cancel')
    .description('cancel tasks, except those whose result is already being published')
    .argument('<id...>', taskArgumentHelp, collectTaskReferences)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--json', 'as JSON, one line for each task')
    .addHelpText('after', '\nExamples:\n  peer cancel 3f9a\n  peer cancel 12 14 15')
    .action((ids: readonly string[], flags: Flags) => forEachTask(context, ids, 'cancel', flags, cancel));
}

export function addDismissCommand(program: Command, context: Context): void {
  program
    .command('dismiss')
    .description('give up on tasks that failed or asked a question, and remove them from "Needs you"')
    .argument('<id...>', taskArgumentHelp, collectTaskReferences)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--json', 'as JSON, one line for each task')
    .addHelpText('after', '\nExamples:\n  peer dismiss 3f9a\n  peer dismiss 12 14')
    .action((ids: readonly string[], flags: Flags) => forEachTask(context, ids, 'dismiss', flags, dismiss));
}

type TaskAction = (context: Context, client: ControlClient, id: string, flags: Flags) => Promise<void>;

/** Applies `action` to each task. If it fails for a task, prints the error and continues with the next. */
async function forEachTask(
  context: Context,
  ids: readonly string[],
  commandName: string,
  flags: Flags,
  action: TaskAction,
) {
  await using connection = await connectToMesh(context, { needsTasks: true });
  const failureCodes: ExitCode[] = [];
  for (const id of ids) {
    try {
      await action(context, connection.client, id, flags);
    } catch (error) {
      const { exitCode, message } = toExitReport(error, commandName);
      // If no peer is reachable, the remaining tasks would fail too.
      if (ids.length === 1 || exitCode === ExitCodes.noPeer) throw error;
      context.err(`peer: ${message}`);
      failureCodes.push(exitCode);
    }
  }
  const [firstCode = ExitCodes.done] = failureCodes;
  // If only some tasks failed, exit with the generic failure code. A more specific code, such as that of a usage error,
  // could imply that nothing was changed.
  context.setExitCode(failureCodes.length === 0 || failureCodes.length === ids.length ? firstCode : ExitCodes.failed);
}

async function dismiss(context: Context, client: ControlClient, id: string, { json }: Flags): Promise<void> {
  const { type, task, title } = await client.call('dismiss', { id: await resolveTaskToChange(context, client, id) });
  const jsonOutput = { id: task, title, result: type } satisfies JsonOutput['dismiss'];
  context.out(json === true ? JSON.stringify(jsonOutput) : `dismissed ${taskName(await client.task(task))}`);
}

/**
 * Cancels one task.
 * @throws CliError if the task was not cancelled.
 */
async function cancel(context: Context, client: ControlClient, id: string, { json }: Flags): Promise<void> {
  const taskRef = await resolveTaskToChange(context, client, id);
  const reply = await withProgress(
    context,
    'waiting for the PCs that store the task',
    client.call('cancel', { id: taskRef }),
  );
  const shortId = reply.task.slice(0, 8);
  const task = await client.task(reply.task);
  const name = taskName(task);
  if (json === true)
    context.out(
      JSON.stringify({ id: reply.task, title: reply.title, result: reply.type } satisfies JsonOutput['cancel']),
    );
  switch (reply.type) {
    case 'cancelled':
      if (json !== true) context.out(`cancelled ${name}`);
      return;
    case 'cancel-pending':
      throw failedError(
        `${name} will be cancelled when most of the PCs that store it are online. Keep this peer running until then. ` +
          `If those PCs are permanently gone, run \`peer adopt ${shortId}\` and then \`peer cancel ${shortId}\`.`,
      );
    case 'publishing':
      throw failedError(`${name} was not cancelled: its result is already being published`);
    case 'ended':
    case 'unknown-task':
      throw await alreadyEndedError(client, task);
  }
}

/**
 * Builds the error for a task that has already ended. If a retry is running, suggests cancelling the retry, which the
 * user probably meant.
 */
async function alreadyEndedError(client: ControlClient, task: TaskJson): Promise<CliError> {
  const { id, status, retriedAs } = task;
  const shortId = id.slice(0, 8);
  const retryTask = retriedAs === null ? null : await client.task(retriedAs);
  const errorWithHint = (hint: string): CliError => failedError(`${taskName(task)} has already ended. ${hint}`);
  if (retryTask !== null && !isEnded(retryTask)) {
    const retryId = retryTask.id.slice(0, 8);
    return errorWithHint(`The work continues as task ${retryId}. To cancel that task, run \`peer cancel ${retryId}\`.`);
  }
  if (status === 'failed' || status === 'needs-answer') {
    const dismissHint = `To remove it from "Needs you", run \`peer dismiss ${shortId}\`.`;
    return errorWithHint(`${dismissHint} To try again, run \`peer retry ${shortId}\`.`);
  }
  return errorWithHint(`For details, run \`peer task ${shortId}\`.`);
}
