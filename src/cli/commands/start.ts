import type { Command } from 'commander';
import { usageError } from '../../base/exit.ts';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import { type Context, clientOf } from '../context.ts';
import { collectRawOptions, mergeWithSavedOptions } from '../start/last-options.ts';
import { addStartFlags, startGroup } from '../start/start-flags.ts';

interface Flags extends StartFlags {
  readonly background?: boolean;
}

export function addStartCommand(program: Command, context: Context): void {
  const startCommand = program
    .command('start')
    .description('start a peer on this PC, reusing the options of the last start')
    .optionsGroup(startGroup)
    .option('--background', 'run the peer in the background, and return when it is ready');
  addStartFlags(startCommand)
    .addHelpText(
      'after',
      `
Examples:
  peer start --background
  peer start --specialties frontend,testing --capacity 2
  peer start --executor codex --http 8080

The peer remembers your options for the next start. To clear them, use
--defaults. Settings in config.json in the state folder, such as "capacity": 2,
override remembered options. In that file, --peer is "peers", and --no-mdns is
"mdns": false. "allowHosts" lists the hosts that sandboxed agents can reach
besides package registries. "verify" sets each repository's test command.

After SIGTERM or Ctrl-C, the peer hands over its running tasks and stops within
10 seconds. A second signal stops the peer immediately.

When the daily budget is spent, running work moves to another peer. Each running
attempt can exceed the budget by one model call. To limit all peers together,
run \`peer config set meshDailyBudgetUsd 20\`, and then \`peer restart\`.`,
    )
    .action(async ({ background }: Flags) => {
      if (background === true) {
        const { startInBackground } = await import('../start/background.ts');
        return startInBackground(context, explicitOptions.filter(([flag]) => flag !== '--background').flat());
      }
      const { openHome } = await import('../../peer/home/home.ts');
      const home = await openHome(context.env);
      const flags = await mergeWithSavedOptions(home, startCommand, explicitOptions);
      // Check for a running peer first. Otherwise startup could fail with a misleading error, because that peer holds
      // the --http port. This check misses a suspended peer, which the lock on the state folder catches later.
      const client = clientOf(context);
      if (flags.check !== true && (await client.isPeerRunning(2_000).catch(() => false))) {
        const fix = 'stop it with `peer stop`, or set PEER_HOME to another folder';
        throw usageError(`another peer is running with the state folder ${home.folder}: ${fix}`);
      }
      const { runPeerWithRestarts } = await import('../start/keep-running.ts');
      const { isUnattendedStart } = await import('../start/manual-start.ts');
      // `peer service install` asks with --check, while its user is still there.
      const isUnattended = flags.check !== true && (await isUnattendedStart(context, home));
      await runPeerWithRestarts(context, { ...flags, isUnattended });
    });
  const explicitOptions = collectRawOptions(startCommand);
}
