import type { Command } from 'commander';
import { formatCliNames } from '../../base/agents/profiles.ts';
import { showControls } from '../../base/console-text.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { taskName } from '../../view/text/task-name.ts';
import { findShownStep } from '../../view/work.ts';
import { connectToMesh, connectToRead } from '../connection.ts';
import type { Context } from '../context.ts';
import { applyRepoOption, repoOption } from '../forge/repo-option.ts';
import { resolveTaskArgument, resolveTaskToChange } from '../forge/resolve-task-argument.ts';
import { parseTaskReference, taskArgumentHelp } from '../option-parsers.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { withProgress } from '../output/progress.ts';
import type { CheckoutFlags } from './checkout.ts';

export function addDiffCommand(program: Command, context: Context): void {
  program
    .command('diff')
    .description('show what an agent has changed, while it works and afterwards')
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--stat', 'only the files, and how much of each has changed')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer diff 7\n  peer diff 3f9a --stat\n  peer diff 7 | git apply')
    .action((id: string, { stat = false, json = false }: Partial<DiffFlags>) =>
      context.isTerminal || stat || json ? showDiff(context, id, { stat, json }) : printPatch(context, id),
    );
}

interface DiffFlags {
  readonly stat: boolean;
  readonly json: boolean;
}

async function showDiff(context: Context, id: string, { stat, json }: DiffFlags): Promise<void> {
  const { computeDiff } = await import('../../daemon/work/diff.ts');
  const { env, columns } = context;
  const isInteractive = context.isTerminal && !json;
  const style = { stat, columns, colours: isInteractive && !env.NO_COLOR && env.TERM !== 'dumb' };
  const { task, work, ageText, text, hasColours } = await fetchWork(context, id, (client, task) =>
    computeDiff(context, client, task, style),
  );
  if (json) {
    const { base, commit, at } = work;
    return context.out(JSON.stringify({ id: task.id, base, commit, at, diff: text } satisfies JsonOutput['diff']));
  }
  const heading = formatHeading(task, ageText, text === '');
  if (isInteractive) {
    const { showInPager } = await import('./pager.ts');
    const body = hasColours ? text : showControls(text);
    return showInPager(context, `${heading}\n\n${body}`.trimEnd());
  }
  context.err(heading);
  if (text !== '') context.out(text);
}

/** Prints the heading to stderr, so stdout contains only the patch and can be piped to `git apply`. */
async function printPatch(context: Context, id: string): Promise<void> {
  const { computePatch } = await import('../../daemon/work/diff.ts');
  const { task, ageText, patch } = await fetchWork(context, id, (client, task) => computePatch(context, client, task));
  context.err(formatHeading(task, ageText, patch.length === 0));
  if (patch.length > 0) context.writeBytes(patch);
}

const formatHeading = (task: TaskJson, ageText: string, isEmpty: boolean): string =>
  `${taskName(task)}: ${ageText}${isEmpty ? '; no file has changed' : ''}`;

/**
 * Connects to the mesh and lets `read` fetch the task's work. The connection closes on return, so it is not held open
 * while the pager runs.
 */
async function fetchWork<T>(context: Context, id: string, read: (client: ControlClient, task: TaskJson) => Promise<T>) {
  await using connection = await connectToRead(context, id);
  const { client } = connection;
  const named = await client.task(await resolveTaskArgument(context, client, id));
  const task = named.dismissed ? findShownStep(named, id, await client.tasks()) : named;
  return { task, ...(await withProgress(context, 'fetching the saved work', read(client, task))) };
}

export function addCheckoutCommand(program: Command, context: Context): void {
  program
    .command('checkout')
    .description("check out a task's work as a branch in this clone")
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--take', 'take over the task: the agent saves its work and stops')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
This command never overwrites your changes or commits. If a ${formatCliNames('or')}
conversation was saved, it also prints the command to resume the conversation.

Examples:
  peer checkout 7
  peer checkout 3f9a --take`,
    )
    .action(async (id: string, flags: CheckoutFlags) => {
      await using connection = await (flags.take === true
        ? connectToMesh(context, { needsTasks: true })
        : connectToRead(context, id));
      const { client } = connection;
      const resolve = flags.take === true ? resolveTaskToChange : resolveTaskArgument;
      const task = await client.task(await resolve(context, client, id));
      const { checkout } = await import('./checkout.ts');
      await checkout(context, connection, task, flags);
    });
}
