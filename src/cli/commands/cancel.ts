import type { Command } from 'commander';
import { type CliError, type ExitCode, ExitCodes, failedError } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { referenceOf, taskName } from '../../view/text/task-name.ts';
import { isEnded, stoppedWorkText } from '../../view/text/task-text.ts';
import { connectToMesh, type MeshConnection } from '../connection.ts';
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
    .description('stop tasks')
    .argument('<id...>', taskArgumentHelp, collectTaskReferences)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--json', 'as JSON, one line for each task')
    .addHelpText(
      'after',
      `
The agent stops at once, and its PC then saves the files. That work stays for 14
days, for \`peer diff\`, \`peer checkout\` and \`peer retry\`. A comment, a label
or \`peer submit --again\` starts from scratch. If the files cannot be saved, the
PC keeps the clone, and \`peer logs\` shows its folder.
An open pull request stays.
A task whose result is already being published cannot be cancelled.

Examples:
  peer cancel 3f9a
  peer cancel 12 14 15`,
    )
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
    .addHelpText(
      'after',
      `
A new request does not continue the dismissed work. Only \`peer retry\` with the
task's id does.

Examples:
  peer dismiss 3f9a
  peer dismiss 12 14`,
    )
    .action((ids: readonly string[], flags: Flags) => forEachTask(context, ids, 'dismiss', flags, dismiss));
}

type TaskAction = (context: Context, connection: MeshConnection, id: string, flags: Flags) => Promise<void>;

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
      await action(context, connection, id, flags);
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

async function dismiss(context: Context, { client }: MeshConnection, id: string, { json }: Flags): Promise<void> {
  const { type, task, title } = await client.call('dismiss', { id: await resolveTaskToChange(context, client, id) });
  const jsonOutput = { id: task, title, result: type } satisfies JsonOutput['dismiss'];
  context.out(json === true ? JSON.stringify(jsonOutput) : `dismissed ${taskName(await client.task(task))}`);
}

/**
 * Cancels one task.
 * @throws CliError if the task was not cancelled.
 */
async function cancel(context: Context, connection: MeshConnection, id: string, { json }: Flags): Promise<void> {
  const { client } = connection;
  const taskRef = await resolveTaskToChange(context, client, id);
  const reply = await withProgress(
    context,
    'waiting for the PCs that store the task',
    client.call('cancel', { id: taskRef }),
  );
  const task = await client.task(reply.task);
  const name = taskName(task);
  if (json === true)
    context.out(
      JSON.stringify({ id: reply.task, title: reply.title, result: reply.type } satisfies JsonOutput['cancel']),
    );
  switch (reply.type) {
    case 'cancelled':
      if (json !== true) context.out([`cancelled ${name}`, describeCancelledWork(task) ?? []].flat().join('\n'));
      if (task.isCancelUnclaimed) context.err(`note: ${unclaimedCancelText}`);
      return;
    case 'cancel-pending':
      throw failedError(explainPendingCancel(task, connection));
    case 'publishing':
      throw failedError(`${name} was not cancelled: its result is already being published`);
    case 'ended':
    case 'unknown-task':
      throw await alreadyEndedError(client, task);
  }
}

/** The worker saves the files after the cancel, so there may be no checkpoint yet. */
function describeCancelledWork(task: TaskJson): string | null {
  const hint = `If the agent has changed files, \`peer checkout ${shortTaskId(task.id)}\` gets them, and \`peer retry ${shortTaskId(task.id)}\` continues the work.`;
  return stoppedWorkText(task) ?? (task.attempts.length > 0 ? hint : null);
}

const unclaimedCancelText =
  'the git server does not have the cancellation yet, so a PC that is out of reach may still work on the task, ' +
  'and its result would replace the cancellation.';

function explainPendingCancel(task: TaskJson, { isTemporaryClient }: MeshConnection): string {
  const takeover = task.waiting?.type === 'unreachable' ? task.waiting.takeover : undefined;
  const name = referenceOf(task);
  const state = `${taskName(task)} is not cancelled yet, because most of the PCs that store it are unreachable.`;
  if (isTemporaryClient) return `${state} Run \`peer start\` on this PC, and cancel the task again.`;
  const isClaimed = task.waiting?.type === 'declined' && task.waiting.declined[0]?.why.code === 'claimed';
  const next =
    isClaimed || (takeover !== undefined && takeover !== 'no-claims')
      ? 'It cancels the task by itself within two minutes, if it can reach the git server.'
      : `It cancels the task when those PCs are back. To cancel it without them, run \`peer adopt ${name}\` and then \`peer cancel ${name}\`.`;
  return `${state} The peer on this PC keeps the request, also across a restart. ${next} For now, ${unclaimedCancelText}`;
}

/**
 * Builds the error for a task that has already ended. If a retry is running, suggests cancelling the retry, which the
 * user probably meant.
 */
async function alreadyEndedError(client: ControlClient, task: TaskJson): Promise<CliError> {
  const { status, retriedAs } = task;
  const name = referenceOf(task);
  const retryTask = retriedAs === null ? null : await client.task(retriedAs);
  const errorWithHint = (hint: string): CliError => failedError(`${taskName(task)} has already ended. ${hint}`);
  if (retryTask !== null && !isEnded(retryTask)) {
    const retryId = shortTaskId(retryTask.id);
    return errorWithHint(
      `The work continues as task ${retryId}. To cancel that task, run \`peer cancel ${referenceOf(retryTask)}\`.`,
    );
  }
  if (status === 'failed' || status === 'needs-answer') {
    const dismissHint = `To remove it from "Needs you", run \`peer dismiss ${name}\`.`;
    return errorWithHint(`${dismissHint} To try again, run \`peer retry ${name}\`.`);
  }
  return errorWithHint(`For details, run \`peer task ${name}\`.`);
}
