import type { Command } from 'commander';
import { ago, printable } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded, laterText, statusWord } from '../../facts/task-text.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { connectToMesh } from '../connection.ts';
import type { Context } from '../context.ts';
import { taskHere } from '../github/task-here.ts';
import { withProgress } from '../output/progress.ts';
import { printSubmitted } from '../output/submitted.ts';
import { taskName } from '../output/task-name.ts';
import { duration, modelName, money, taskArgument, taskHandle } from '../values.ts';

interface Flags {
  readonly allowWorkflows?: boolean;
  readonly model?: string;
  readonly budgetUsd?: number;
  /** In milliseconds. */
  readonly timeout?: number;
  readonly follow?: boolean;
  readonly json?: boolean;
}

export function addRetry(program: Command, context: Context): void {
  program
    .command('retry')
    .description('continue a task that has failed, or repeat one that has ended')
    .argument('<id>', taskArgument, taskHandle)
    .argument('[words...]', 'what the agent should know, or - for standard input')
    .option('--allow-workflows', 'publish changes to CI workflows too, which run before anybody has reviewed them')
    .option('--model <name>', 'continue with another model, such as opus', modelName)
    .option('--budget-usd <amount>', 'what it may cost from now on (default: its budget again)', money)
    .option('--timeout <duration>', 'how long an attempt may take from now on', duration)
    .option('--follow', 'show its progress until it ends: exit 0 done, 1 failed, 3 cancelled')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
A task that failed continues from its saved work. Each retry uses a new branch,
and an earlier pull request stays open. If only publishing failed, no agent runs
again. To tell an agent something while it works, use \`peer answer\`.

The number of a pull request means the newest follow-up on it that failed, if
there is one. A follow-up stays on the branch of its pull request.

Examples:
  peer retry 3f9a --follow
  peer retry 3f9a --budget-usd 10 --timeout 2h --model opus
  peer retry 16 'Look in index.html.'`,
    )
    .action(async (id: string, given: readonly string[], { follow = false, json = false, timeout, ...more }: Flags) => {
      const words = given.length === 0 ? undefined : await textOf(context, given, 'words are');
      await repeat(
        context,
        id,
        { ...more, ...(timeout && { timeoutMs: timeout }), ...(words && { words }) },
        { follow, json },
      );
    });
}

export function addAnswer(program: Command, context: Context): void {
  program
    .command('answer')
    .description("answer an agent's question, or tell it something while it works")
    .argument('<id>', taskArgument, taskHandle)
    .argument('<text...>', 'the answer, or - for standard input')
    .option('--follow', 'show its progress until it ends: exit 0 done, 1 failed, 3 cancelled')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
The next agent continues the work with the answer, on any PC. On GitHub, a
comment that starts with /peer answers too.

Example:
  peer answer 7 'Use the new client.'`,
    )
    .action(async (id: string, words: readonly string[], flags: Pick<Flags, 'follow' | 'json'>) => {
      await repeat(context, id, { answer: await textOf(context, words, 'answer is') }, flags);
    });
}

/** `-` stands for standard input, as in `peer submit --prompt -`. */
async function textOf(context: Context, words: readonly string[], what: string): Promise<string> {
  const isInput = words.length === 1 && words[0] === '-';
  const text = (isInput ? await (await import('../wanted.ts')).readPrompt(context, '-') : words.join(' ')).trim();
  if (text === '') throw usageError(`the ${what} empty`);
  if (text.length > Limits.answer) throw usageError(`the ${what} longer than ${Limits.answer} characters: shorten it`);
  return text;
}

/** Starts the next round of a task, and follows it if asked to. */
async function repeat(
  context: Context,
  id: string,
  how: Parameters<ControlClient['retry']>[1],
  flags: Pick<Flags, 'follow' | 'json'>,
): Promise<void> {
  await using connection = await connectToMesh(context, { needsTasks: true });
  const { client } = connection;
  const meant = await taskHere(context, client, id);
  const reply = await withProgress(context, 'waiting for the PCs that store the task', client.retry(meant, how));
  if (reply.type === 'refused') {
    const { view: task, reason } = reply;
    const asked = task && how?.answer !== undefined ? whyNoAnswer(task, await client.tasks()) : null;
    throw new CliError(ExitCodes.failed, asked ?? reason);
  }
  // With --follow, the id comes next.
  const answered = `answered, the work goes on${flags.follow === true ? ' as' : ''}`;
  const task = printSubmitted(context, reply, flags, how?.answer === undefined ? undefined : answered);
  for (const note of (flags.json !== true && reply.notes) || []) context.err(`note: ${printable(note)}`);
  if (task === null) return;
  const { follow } = await import('../follow/follow.ts');
  await follow(context, client, task.id, flags.json === true);
}

/** Null if the peer's own reason says it. */
function whyNoAnswer(task: TaskJson, tasks: readonly TaskJson[]): string | null {
  const { id, status } = task;
  if (status !== 'failed') return answeredBefore(task, tasks);
  return `${taskName(task)} has failed without a question: \`peer retry ${id.slice(0, 8)} TEXT\` tries again, and tells its agent more`;
}

/** What became of an earlier answer to the same question. Null if there was none. */
function answeredBefore(task: TaskJson, tasks: readonly TaskJson[]): string | null {
  if (task.question !== null) return null;
  // The number of an issue means its newest task, which may be the one that got the answer.
  const asked = [task, tasks.find((one) => one.id === task.retryOf)].find((one) => one?.answered !== undefined);
  const answer = tasks.find(({ retryOf }) => retryOf !== null && retryOf === asked?.id);
  const latest = tasks.find((one) => one.id === asked?.retriedAs);
  if (asked === undefined || answer === undefined || latest === undefined) return null;
  const when = ago(Date.now() - Date.parse(answer.createdAt));
  const short = latest.id.slice(0, 8);
  const more = isEnded(latest) ? `see \`peer task ${short}\`` : `\`peer answer ${short} TEXT\` tells its agent more`;
  return `${taskName(asked)} was answered ${when} ago and ${laterText(asked)} (${statusWord(latest)}): ${more}`;
}
