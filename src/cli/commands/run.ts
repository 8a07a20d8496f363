import type { Command } from 'commander';
import { locateHome } from '../../peer/home/home.ts';
import { settings } from '../../peer/home/settings/table.ts';
import type { Context } from '../context.ts';
import { exitCodeHelp } from '../follow/help.ts';
import type { RunFlags } from '../run/run.ts';
import { addSettingFlags, collectRawOptions, mergeWithSavedOptions } from '../start/last-options.ts';
import { addTaskOptions, mergePositionalArguments, taskOptionGroups } from './submit.ts';

export function addRunCommand(program: Command, context: Context): void {
  const command = addTaskOptions(
    program.command('run').description('work on an issue or a prompt now, and wait for the result'),
  );
  addSettingFlags(command.optionsGroup(taskOptionGroups.agent), [settings.executor, settings.command, settings.sandbox])
    .optionsGroup(taskOptionGroups.output)
    .option('--json', 'print JSON: one event per line, and the task on the last line')
    .helpOption(true)
    .addHelpText(
      'after',
      `
Examples:
  peer run 7                           # in a clone of the repository
  peer run acme/widgets#7
  peer run 9                           # pull request 9: handle reviews and CI
  peer run --prompt 'Fix the typo in the README' --repo ./my-repository

This command needs no running peer, and leaves nothing running. If a peer is
running on this PC, the task goes to that peer's mesh instead. \`peer task\`,
\`peer logs\`, \`peer diff\` and \`peer cost\` also work without a running peer.

If you press Ctrl-C, run the same command again to continue the work on an issue
or a pull request. Ctrl-C cancels a task that was started with --prompt.

${exitCodeHelp('peer run 7')}`,
    );
  const explicitOptions = collectRawOptions(command);
  command.action(async (issues: readonly string[], flags: RunFlags) => {
    const { run } = await import('../run/run.ts');
    const loadStartFlags = () => mergeWithSavedOptions(locateHome(context.env), command, explicitOptions);
    await run(context, { ...flags, ...mergePositionalArguments(issues, flags) }, loadStartFlags);
  });
}
