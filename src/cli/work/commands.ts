import type { Command } from 'commander';
import { sanitizeLine } from '../../base/console-text.ts';
import { connectToMesh } from '../connection.ts';
import type { Context } from '../context.ts';
import { resolveTaskArgument } from '../github/resolve-task-argument.ts';
import { parseTaskReference, taskArgumentHelp } from '../option-parsers.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { withProgress } from '../output/progress.ts';
import { taskName } from '../output/task-name.ts';
import type { CheckoutFlags } from './checkout.ts';

export function addDiffCommand(program: Command, context: Context): void {
  program
    .command('diff')
    .description('show what an agent has changed, while it works and afterwards')
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option('--stat', 'only the files, and how much of each has changed')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer diff 7\n  peer diff 3f9a --stat')
    .action(async (id: string, { stat = false, json = false }: { stat?: boolean; json?: boolean }) => {
      const isInteractive = context.isTerminal && !json;
      const { task, work, ageText, text, hasColours } = await fetchDiff(context, id, stat, isInteractive);
      if (json) {
        const { base, commit, at } = work;
        return context.out(JSON.stringify({ id: task.id, base, commit, at, diff: text } satisfies JsonOutput['diff']));
      }
      const heading = `${taskName(task)}: ${ageText}${text === '' ? '; no file has changed' : ''}`;
      if (isInteractive) {
        const { showInPager } = await import('./pager.ts');
        return showInPager(
          context,
          `${heading}\n\n${hasColours ? text : text.split('\n').map(sanitizeLine).join('\n')}`.trimEnd(),
        );
      }
      // Print the heading to stderr, so stdout contains only the patch and can be piped to `git apply`.
      context.err(heading);
      if (text !== '') context.out(text);
    });
}

/**
 * Connects to the mesh and computes the task's diff. The connection closes on return, so it is not held open while the
 * pager runs.
 */
async function fetchDiff(context: Context, id: string, isStatOnly: boolean, isInteractive: boolean) {
  await using connection = await connectToMesh(context, { needsTasks: true });
  const { client } = connection;
  const task = await client.task(await resolveTaskArgument(context, client, id));
  const { computeDiff } = await import('./diff.ts');
  const { env, columns } = context;
  const style = { stat: isStatOnly, columns, colours: isInteractive && !env.NO_COLOR && env.TERM !== 'dumb' };
  return {
    task,
    ...(await withProgress(context, 'fetching the saved work', computeDiff(context, client, task, style))),
  };
}

export function addCheckoutCommand(program: Command, context: Context): void {
  program
    .command('checkout')
    .description("make a task's work a branch of this clone, and switch to it")
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option('--take', 'the agent saves its work and stops, and the mesh leaves the task to you')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      `
It never overwrites your changes or commits. If the conversation of Claude Code
or Codex was saved, it prints the command that continues it.

Examples:
  peer checkout 7
  peer checkout 3f9a --take`,
    )
    .action(async (id: string, flags: CheckoutFlags) => {
      await using connection = await connectToMesh(context, { needsTasks: true });
      const { client } = connection;
      const task = await client.task(await resolveTaskArgument(context, client, id));
      const { checkout } = await import('./checkout.ts');
      await checkout(context, connection, task, flags);
    });
}
