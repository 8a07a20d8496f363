import { Command } from 'commander';
import { ExitCodes } from '../../base/exit.ts';
import type { Check } from '../../daemon/checks/finding.ts';
import type { StartFlags } from '../../daemon/start-options.ts';
import { type Context, clientOf } from '../context.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';
import { formatTable } from '../output/table.ts';
import { withLastOptions } from '../start/last-options.ts';

export function addDoctor(program: Command, context: Context): void {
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
      const layout = { columns: context.columns, overflow: 'wrap' } as const;
      // Pass `columns: null` to skip wrapping: the table already fits the terminal.
      print<'doctor'>(
        { ...context, columns: null },
        json,
        { ok: isHealthy, checks, ...(settings && { settings }) },
        formatTable(['', 'CHECK', 'FOUND'], rows, layout) + advice,
      );
      if (!isHealthy) context.exit(ExitCodes.failed);
    });
}

async function runChecks(context: Context, repo: string | undefined) {
  const flags = await flagsOfNextStart(context);
  if (repo === undefined) {
    const { runDoctorChecks } = await import('../doctor.ts');
    const checks = await withProgress(context, 'checking', runDoctorChecks(context, clientOf(context), flags));
    return { checks, settings: null, advice: '' };
  }
  const { rehearseRepository } = await import('../dry-run/rehearse.ts');
  const { checks, settings, config } = await rehearseRepository(context, repo, flags);
  const lines = settings.map((line) => `\n  ${line}`).join(',');
  return { checks, settings, advice: lines && `\n\nTo fix this, add to ${config}, then restart the peer:${lines}` };
}

/** Returns the flags that a plain `peer start` would use, which are the saved options of the last start. */
async function flagsOfNextStart(context: Context): Promise<StartFlags> {
  const { locateHome } = await import('../../peer/home/home.ts');
  const { addStart } = await import('./start.ts');
  const program = new Command();
  addStart(program, context);
  const [start = program] = program.commands;
  const home = locateHome(context.env);
  // Fall back to the defaults if the saved options are invalid. A check reports that problem.
  return withLastOptions(home, start, []).catch(() => withLastOptions(home, start, [['--defaults']]));
}

const stateLabels: Readonly<Record<Check['state'], string>> = { good: 'ok', warning: '!', bad: 'BAD' };
