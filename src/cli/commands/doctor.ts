import { Command } from 'commander';
import { ExitCodes } from '../../base/exit.ts';
import type { Check } from '../../daemon/checks/finding.ts';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import { type Context, clientOf } from '../context.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';
import { formatTable } from '../output/table.ts';
import { mergeWithSavedOptions } from '../start/last-options.ts';

export function addDoctorCommand(program: Command, context: Context): void {
  program
    .command('doctor')
    .description('check the setup of this PC and say how to fix problems')
    .option('--repo <repository>', 'clone, install and test it as a task would, without an agent')
    .option('--json', 'as JSON')
    .addHelpText(
      'after',
      '\nExamples:\n  peer doctor\n  peer doctor --repo acme/widgets\n\nThe exit code is 1 if a check is BAD, else 0.',
    )
    .action(async ({ json, repo }: { readonly json?: boolean; readonly repo?: string }) => {
      const { checks, settings, advice } = await runChecks(context, repo);
      const isHealthy = checks.every(({ state }) => state !== 'bad');
      const rows = checks.map(({ state, name, detail }) => [stateLabels[state], name, detail]);
      const layout = { terminalWidth: context.columns, overflow: 'wrap' } as const;
      // Pass `columns: null` to skip wrapping: the table already fits the terminal.
      print<'doctor'>(
        { ...context, columns: null },
        json,
        { ok: isHealthy, checks, ...(settings && { settings }) },
        formatTable(['', 'CHECK', 'FOUND'], rows, layout) + advice,
      );
      if (!isHealthy) context.setExitCode(ExitCodes.failed);
    });
}

/**
 * Checks this PC, or dry-runs `repo` if given. `settings` holds the lines that the user should add to the config file.
 */
async function runChecks(context: Context, repo: string | undefined) {
  const flags = await loadSavedStartFlags(context);
  if (repo === undefined) {
    const { runDoctorChecks } = await import('../doctor.ts');
    const checks = await withProgress(context, 'checking', runDoctorChecks(context, clientOf(context), flags));
    return { checks, settings: null, advice: '' };
  }
  const { dryRunRepository } = await import('../dry-run/dry-run-repository.ts');
  const { checks, settings, config: configPath } = await dryRunRepository(context, repo, flags);
  const settingsText = settings.map((line) => `\n  ${line}`).join(',');
  return {
    checks,
    settings,
    advice: settingsText && `\n\nTo fix this, add to ${configPath}, then restart the peer:${settingsText}`,
  };
}

/** Loads the flags that the last `peer start` saved. A `peer start` without arguments reuses them. */
async function loadSavedStartFlags(context: Context): Promise<StartFlags> {
  const { locateHome } = await import('../../peer/home/home.ts');
  const { addStartCommand } = await import('./start.ts');
  const program = new Command();
  addStartCommand(program, context);
  const [startCommand = program] = program.commands;
  const home = locateHome(context.env);
  // Fall back to the defaults if the saved flags are invalid. One of the doctor's checks reports that problem.
  return mergeWithSavedOptions(home, startCommand, []).catch(() =>
    mergeWithSavedOptions(home, startCommand, [['--defaults']]),
  );
}

const stateLabels: Readonly<Record<Check['state'], string>> = { good: 'ok', warning: '!', bad: 'BAD' };
