import type { Command } from 'commander';
import { ExitCodes, usageError } from '../../base/exit.ts';
import { isWsl, wslShutdownWarning } from '../../base/systems/wsl.ts';
import { locateHome } from '../../peer/home/home.ts';
import type { Context } from '../context.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';

interface Flags {
  readonly json?: boolean;
}

export function addServiceCommand(program: Command, context: Context): void {
  const service = program
    .command('service')
    .description('run the peer as a service that starts automatically')
    .configureOutput({ writeErr: (text) => context.err(text.trimEnd()), outputError: () => {} })
    .addHelpText('after', examples);
  service
    .command('install')
    .description('start the peer now, and at every boot or login; to change the options, run this command again')
    .argument('[start-options...]', 'the options of `peer start`')
    .allowUnknownOption()
    .option('--json', 'as JSON')
    .addHelpText('after', installHelp)
    .action(async (options: readonly string[], flags: Flags) => {
      const { installService } = await import('../service/install.ts');
      await withProgress(context, 'starting the service', installService(context, options));
      await showStatus(context, flags);
    });
  service
    .command('uninstall')
    .description('stop the peer, which hands over its work, and remove the service')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExample:\n  peer service uninstall')
    .action(async ({ json }: Flags) => {
      const { uninstallService } = await import('../service/install.ts');
      const home = locateHome(context.env);
      const removed = await withProgress(context, 'handing over the work of this PC', uninstallService(context, home));
      const outcome = removed ? 'removed the service' : 'the service is not installed';
      const text = `${outcome}. This PC's identity, mesh and settings remain in ${home.folder}`;
      print<'service uninstall'>(context, json, { removed, stateFolder: home.folder }, text);
    });
  service
    .command('restart')
    .description('hand over the running tasks and restart the peer, which reloads its keys and PATH')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExample:\n  peer service restart')
    .action(async (flags: Flags) => {
      const { restartService, findInstalledService } = await import('../service/install.ts');
      const installedService = await findInstalledService(locateHome(context.env), context.env);
      if (installedService === null)
        throw usageError('the service is not installed. To install it, run `peer service install`');
      await withProgress(context, 'restarting the service', restartService(context, installedService));
      await showStatus(context, flags);
    });
  service
    .command('status')
    .description('show whether the peer runs as a service, and where its log is')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer service status\n  peer service status --json | jq .running')
    .action((flags: Flags) => showStatus(context, flags));
}

async function showStatus(context: Context, { json }: Flags): Promise<void> {
  const { detectServiceManager } = await import('../service/detect-manager.ts');
  const { describeService, fetchServiceStatus } = await import('../service/status.ts');
  const manager = await detectServiceManager(context.env);
  const status = await fetchServiceStatus(context, manager);
  context.out(json === true ? JSON.stringify(status) : describeService(status, manager));
  if (status.installed && isWsl(context.env)) context.err(wslShutdownWarning);
  if (!status.running) context.setExitCode(ExitCodes.noPeer);
}

const examples = `
Examples:
  peer service install --specialties backend
  peer service status
  peer service uninstall`;

const installHelp = `
Examples:
  peer service install
  peer service install --specialties backend,testing --capacity 2

GITHUB_TOKEN, ANTHROPIC_API_KEY and the other variables that a peer reads are
copied from this terminal to a file that only you can read. The peer finds
programs such as claude, node and git on the PATH of your login shell.`;
