import type { Command } from 'commander';
import { locateHome } from '../../peer/home/home.ts';
import { settings } from '../../peer/home/settings/table.ts';
import type { Context } from '../context.ts';
import { exitCodeHelp } from '../follow/help.ts';
import type { RunFlags } from '../run/run.ts';
import { addSettingFlags, collectRawOptions, mergeWithSavedOptions } from '../start/last-options.ts';
import { addTaskOptions, mergePositionalArguments } from './submit.ts';

export function addRunCommand(program: Command, context: Context): void {
  const command = addTaskOptions(
    program.command('run').description('do the whole job on this PC, and leave nothing running'),
  );
  addSettingFlags(command, [settings.executor, settings.command, settings.sandbox])
    .option('--json', 'as JSON: one event a line and the task last')
    .addHelpText(
      'after',
      `
Examples:
  peer run 7                           # in a clone of the repository
  peer run acme/widgets#7
  peer run 9                           # a pull request: answer what waits there
  peer run --prompt 'Fix the typo in the README' --repo ./my-repository

If a peer is running on this PC, the task goes to its mesh. After Ctrl-C, the
same command continues the work on an issue or pull request. A prompt is
cancelled. Afterwards, task, tasks, logs, diff and cost need no running peer.

${exitCodeHelp('peer run 7')}`,
    );
  const explicitOptions = collectRawOptions(command);
  command.action(async (issues: readonly string[], flags: RunFlags) => {
    const { run } = await import('../run/run.ts');
    const loadStartFlags = () => mergeWithSavedOptions(locateHome(context.env), command, explicitOptions);
    await run(context, { ...flags, ...mergePositionalArguments(issues, flags) }, loadStartFlags);
  });
}
