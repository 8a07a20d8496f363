import type { Command } from 'commander';
import { ExitCodes, failedError } from '../../base/exit.ts';
import { ControlError } from '../../peer/control/client.ts';
import { createChoiceParser } from '../../peer/home/settings/flag-parsers.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { Statuses } from '../../view/task/statuses.ts';
import { joinWords } from '../../view/text/cause-text.ts';
import { createNameLookup, latestWebUrlOf, statusWord } from '../../view/text/task-text.ts';
import { findShownStep } from '../../view/work.ts';
import { connectToRead } from '../connection.ts';
import type { Context } from '../context.ts';
import { explainReference } from '../forge/explain-reference.ts';
import { applyRepoOption, repoOption } from '../forge/repo-option.ts';
import { resolveTaskArgument } from '../forge/resolve-task-argument.ts';
import { parseTaskReference, taskArgumentHelp } from '../option-parsers.ts';
import { describeTasks } from '../output/describe-tasks.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { startPeerHint } from '../output/start-hint.ts';

/** The table's own words for a status work too. */
const parseStatus = createChoiceParser([...Statuses, 'asks', 'answered', 'done', 'publishing', 'stalled']);
const parseStatuses = Object.assign(
  (text: string, previous: readonly string[] = []) => [...previous, ...text.split(',').map(parseStatus)],
  { words: Statuses },
);

export function addTasksCommand(program: Command, context: Context): void {
  program
    .command('tasks')
    .description('list all tasks of the mesh')
    .option('--status <list>', `only tasks with one of these statuses: ${Statuses.join(', ')}`, parseStatuses)
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer tasks\n  peer tasks --status needs-answer,failed --json')
    .action(async ({ json, status: wanted }: { json?: boolean; status?: readonly string[] }) => {
      await using connection = await connectToRead(context);
      const status = await connection.client.status();
      const tasks = status.tasks.filter(
        (task) => wanted?.some((word) => [task.status, statusWord(task)].includes(word)) ?? true,
      );
      if (json === true) return context.out(JSON.stringify(tasks));
      if (wanted !== undefined && tasks.length === 0)
        return context.out(`no task has the status ${joinWords(wanted, 'or')}`);
      context.out(describeTasks(tasks, createNameLookup(status), Date.now(), context.columns));
      if (connection.isOffline && tasks.some(({ question }) => question !== null))
        context.err(`to answer, ${await startPeerHint(context, tasks)}`);
    });
}

export function addTaskCommand(program: Command, context: Context): void {
  program
    .command('task')
    .description('show what happened to a task, an issue or a pull request, why, and what you can do')
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option(
      '--verbose',
      'also show all checks, the history, the saved checkpoints, how a PC was chosen, and which PCs store the task',
    )
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer task 7\n  peer task acme/shop#7\n  peer task 3f9a --json')
    .action(async (id: string, { json, verbose = false }: { json?: boolean; verbose?: boolean }) => {
      await using connection = await connectToRead(context, id);
      const { client } = connection;
      const task = await client.task(await resolveTaskArgument(context, client, id)).catch(async (error: unknown) => {
        if (!(error instanceof ControlError) || error.code !== 'not-found') throw error;
        const { explanation, note } = await explainReference(context, connection, id, null);
        if (explanation === undefined)
          throw note === undefined ? error : new ControlError('not-found', `${error.message}; ${note}`);
        context.err(explanation);
        return null;
      });
      if (task === null) return context.setExitCode(ExitCodes.usage);
      if (json === true) return context.out(JSON.stringify(task));
      const [peers, allTasks] = await Promise.all([client.peers(), client.tasks()]);
      const { describeTask } = await import('../output/describe-task.ts');
      const firstStep = connection.isOffline ? await startPeerHint(context, [task]) : null;
      const shown = findShownStep(task, id, allTasks);
      context.out(describeTask(shown, createNameLookup(peers), context.columns, allTasks, verbose, firstStep));
      const { explanation, note } = await explainReference(context, connection, id, task);
      if (explanation !== undefined) context.out(`\n${explanation}`);
      if (note !== undefined) context.err(`note: ${note}`);
    });
}

export function addOpenCommand(program: Command, context: Context): void {
  program
    .command('open')
    .description("open a task's pull request in the browser, or its issue if it has none yet")
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--print', 'print the URL instead')
    .option('--json', 'print the URL as JSON')
    .addHelpText('after', '\nExamples:\n  peer open 7\n  peer open 7 --print')
    .action(async (id: string, { print: shouldOnlyPrint, json }: { print?: boolean; json?: boolean }) => {
      await using connection = await connectToRead(context, id);
      const { client } = connection;
      const task = await client.task(await resolveTaskArgument(context, client, id));
      const url = latestWebUrlOf(task, await client.tasks());
      if (url === null) {
        const shortId = shortTaskId(task.id);
        throw failedError(`${shortId} has no pull request and no issue: see \`peer task ${shortId}\``);
      }
      if (json === true) return context.out(JSON.stringify({ id: task.id, url } satisfies JsonOutput['open']));
      context.out(url);
      if (shouldOnlyPrint === true || !context.isTerminal) return;
      const { openInBrowser } = await import('../browser.ts');
      if (!(await openInBrowser(url, context.env))) context.err('no browser was found on this PC');
    });
}
