import type { Command } from 'commander';
import { sanitizeLine } from '../../base/console-text.ts';
import { failedError, usageError } from '../../base/exit.ts';
import { parseReference } from '../../base/user-input/reference.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { RetryRequest } from '../../peer/control/schemas/peer.ts';
import { parseDurationOption, parseUsdOption } from '../../peer/home/settings/flag-parsers.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { warnAboutRepeating } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isEnded } from '../../view/text/task-text.ts';
import { piecesOfWork, placeOf, workWithStep } from '../../view/work.ts';
import { connectToMesh } from '../connection.ts';
import type { Context } from '../context.ts';
import { exitCodeHelp, followOption } from '../follow/help.ts';
import { applyRepoOption, repoOption } from '../forge/repo-option.ts';
import { resolveTaskToChange } from '../forge/resolve-task-argument.ts';
import { parseModelName, parseTaskReference, taskArgumentHelp } from '../option-parsers.ts';
import { printSubmission } from '../output/print-submission.ts';
import { withProgress } from '../output/progress.ts';

interface Flags {
  readonly allowWorkflows?: boolean;
  readonly approve?: boolean;
  readonly model?: string;
  readonly budgetUsd?: number;
  /** Time limit of each attempt, in milliseconds. */
  readonly timeout?: number;
  readonly follow?: boolean;
  readonly json?: boolean;
}

export function addRetryCommand(program: Command, context: Context): void {
  program
    .command('retry')
    .description('continue a failed or cancelled task, or repeat a finished one')
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .argument('[words...]', 'a hint for the agent, or - for standard input')
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--allow-workflows', 'also publish changes to CI workflows, which then run before anyone reviews them')
    .option('--model <name>', 'continue with another model, such as opus', parseModelName)
    .option('--budget-usd <amount>', 'the budget for the retry (default: the same as before)', parseUsdOption)
    .option('--timeout <duration>', 'the time limit for each further attempt', parseDurationOption)
    .option(...followOption)
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
A task that failed or was cancelled continues from its saved work. If only
publishing failed, no agent runs again. Work on a draft
continues in the same pull request. A draft that waits for another PC is only
tested, on that PC. Other finished work is repeated on a new branch. To add to
the existing branch instead, use \`peer answer\`. If the pull request is still
open, the command asks first in a terminal.

With --model, the command also works on a task that waits, for example for the
usage limit of its model. The task keeps its saved work.

If you pass the number of a pull request, its latest failed follow-up is
retried, if there is one. A follow-up stays on the branch of its pull request.

To run only the checks again, comment /peer retry on a watched pull request.

Examples:
  peer retry 3f9a --follow
  peer retry 3f9a --budget-usd 10 --timeout 2h --model opus
  peer retry 16 'Look in index.html.'

${exitCodeHelp('peer retry 7 --follow')}`,
    )
    .action(
      async (id: string, args: readonly string[], { follow = false, json = false, timeout, ...otherFlags }: Flags) => {
        const words = args.length === 0 ? undefined : await readTextArgument(context, args, 'hint is');
        await startNextRound(
          context,
          id,
          { ...otherFlags, ...(timeout && { timeoutMs: timeout }), ...(words && { words }) },
          { follow, json },
        );
      },
    );
}

export function addAnswerCommand(program: Command, context: Context): void {
  program
    .command('answer')
    .description("answer an agent's question, or send it a message during or after its work")
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .argument('[text...]', 'what to tell the agent, or - for standard input')
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--approve', "approve the agent's plan (without this flag, any text except `approve` is a correction)")
    .option(...followOption)
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
A running agent receives your message, unless its work is already finished.
After a question or a failure, the agent continues from its saved work. After a
result, the agent adds to the same branch and pull request. The agent keeps its
conversation, on any PC. On GitHub, a comment that starts with /peer does the
same.

Example:
  peer answer 7 'Use the new client.'

${exitCodeHelp('peer answer 7 TEXT --follow')}`,
    )
    .action(
      async (
        id: string,
        args: readonly string[],
        { approve, ...flags }: Pick<Flags, 'approve' | 'follow' | 'json'>,
      ) => {
        if (args.length === 0 && !approve) throw usageError('the answer is missing: see `peer answer --help`');
        const text = args.length === 0 ? {} : { answer: await readTextArgument(context, args, 'answer is') };
        await startNextRound(context, id, { ...text, ...(approve && { approve }) }, flags);
      },
    );
}

/**
 * Joins the arguments into one text, or reads stdin if the only argument is `-`. `subjectAndVerb` goes into error
 * messages: `answer is` gives "the answer is empty".
 */
async function readTextArgument(context: Context, args: readonly string[], subjectAndVerb: string): Promise<string> {
  const isStdin = args.length === 1 && args[0] === '-';
  const text = (isStdin ? await (await import('../submit-flags.ts')).readPrompt(context, '-') : args.join(' ')).trim();
  if (text === '') throw usageError(`the ${subjectAndVerb} empty`);
  if (Buffer.byteLength(text) > Limits.reply)
    throw usageError(`the ${subjectAndVerb} longer than ${Limits.reply / 1_024} KiB: shorten it`);
  return text;
}

/**
 * Submits a retry or an answer. Either creates a new task that continues the work (the next "round"). With `--follow`,
 * prints that task's progress until it ends.
 */
async function startNextRound(
  context: Context,
  id: string,
  request: RetryRequest,
  flags: Pick<Flags, 'follow' | 'json'>,
): Promise<void> {
  await using connection = await connectToMesh(context, { needsTasks: true });
  const { client } = connection;
  const taskRef = await resolveTaskToChange(context, client, id);
  const isAnswer = request?.answer !== undefined || request?.approve === true;
  const warning = isAnswer ? null : await findRepeatWarning(client, taskRef);
  if (warning !== null) context.err(`note: ${sanitizeLine(warning)}`);
  if (warning !== null && flags.json !== true && !request?.allowWorkflows)
    await confirmRepeating(context, client, taskRef);
  const reply = await withProgress(
    context,
    'waiting for the PCs that store the task',
    client.call('retry', { id: taskRef, body: request }),
  );
  if (reply.type === 'refused') throw failedError(reply.reason);
  const answeredText = request?.approve ? 'approved' : 'answered';
  // With --follow, the new task's id is printed right after this text.
  const actionText = flags.follow === true ? `${answeredText}, continuing as task` : answeredText;
  const task = printSubmission(context, reply, flags, isAnswer ? actionText : undefined);
  if (request?.allowWorkflows && reply.type === 'submitted')
    context.err('note: later changes to this work may change workflows too.');
  // The warning about repeating was printed before the request.
  const notes = 'notes' in reply ? reply.notes?.filter((note) => note !== warning) : [];
  for (const note of notes ?? []) context.err(`note: ${sanitizeLine(note)}`);
  if (task === null) return;
  const { follow } = await import('../follow/follow.ts');
  await follow(context, client, task.id, flags.json === true);
}

/** On an open pull request, the comment `/peer retry` only repeats the checks, so people expect the same here. */
async function confirmRepeating({ ask, isTerminal }: Context, client: ControlClient, taskRef: string): Promise<void> {
  if (ask === null || !isTerminal) return;
  const task = await fetchLastRound(client, taskRef);
  if (task.status !== 'in-review' || warnAboutRepeating(task) === null) return;
  const answer = await ask('An agent does all the work again, which costs as much as before. Continue? [y/N] ');
  if (!/^y(es)?$/i.test(answer.trim())) throw usageError('nothing was changed');
}

/** A retry of any round repeats the last one. */
async function fetchLastRound(client: ControlClient, taskRef: string): Promise<TaskJson> {
  const task = await client.task(taskRef);
  return task.retriedAs === null ? task : client.task(task.retriedAs);
}

/** The number of a pull request means a failed or open follow-up on it, if there is one. Retrying that opens nothing. */
async function findRepeatWarning(client: ControlClient, taskRef: string): Promise<string | null> {
  const task = await fetchLastRound(client, taskRef).catch(() => null);
  if (task === null) return null;
  const isNamedByPull = parseReference(taskRef)?.number === task.result?.pullRequest?.number;
  const isRetriedInstead = (other: TaskJson): boolean =>
    placeOf(other) === placeOf(task) &&
    !isRecheck(other) &&
    other.retriedAs === null &&
    (other.state === 'failed' || !isEnded(other));
  const warning = warnAboutRepeating(task);
  if (warning === null) return null;
  const tasks = await client.tasks();
  // With an open objection, the retry tests the same pull request again.
  const hasObjection =
    task.status === 'in-review' && workWithStep(piecesOfWork(tasks), task.id)?.head?.objections.length;
  if (hasObjection || (isNamedByPull && tasks.some(isRetriedInstead))) return null;
  // The peer refuses to repeat work that builds on a person's.
  const lineage = await (await import('../../daemon/work/saved-work.ts'))
    .requestLineage(client, task)
    .catch(() => null);
  return lineage?.continues && (lineage.handover !== null || lineage.continues.adopted) ? null : warning;
}
