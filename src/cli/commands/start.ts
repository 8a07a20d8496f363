import type { Command } from 'commander';
import { usageError } from '../../base/exit.ts';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import { LogFormats, SandboxModes } from '../../peer/home/choices.ts';
import { type Context, clientOf } from '../context.ts';
import {
  createChoiceParser,
  createTextParser,
  executorsHelp,
  parseCapacity,
  parseDisplayName,
  parseDurationOption,
  parseExecutorList,
  parseHttpEndpoint,
  parseSpecialties,
  parseUsdOption,
  parseWordList,
} from '../option-parsers.ts';
import { collectRawOptions, mergeWithSavedOptions } from '../start/last-options.ts';

interface Flags extends StartFlags {
  readonly background?: boolean;
}

export function addStartCommand(program: Command, context: Context): void {
  const startCommand = program
    .command('start')
    .description('run a peer, with the options of its last start and those given now')
    .option('--background', 'run it without this terminal, and return when it is ready')
    .option('--name <name>', "display name (default: this PC's name)", parseDisplayName)
    .option(
      '--specialties <list>',
      'what this PC is best at, such as backend,testing (default: general)',
      parseSpecialties,
    )
    .option('--capacity <n>', 'how many tasks to run at the same time (default: 1)', parseCapacity)
    .option('--executor <which>', executorsHelp, parseExecutorList)
    .option(
      '--command <cmd>',
      'the command line that runs your agent, instead of one that is found here',
      createTextParser(10_000),
    )
    .option(
      '--daily-budget-usd <amount>',
      'what agents may cost on this PC per UTC day (default: no limit)',
      parseUsdOption,
    )
    .option('--checkpoint-every <duration>', 'how often to save unfinished work (default: 60s)', parseDurationOption)
    .option(
      '--sandbox <mode>',
      'confine agents: auto (if possible), require (or do not start) or off (default: auto)',
      createChoiceParser(SandboxModes),
    )
    .option(
      '--listen <address>',
      'where to listen; may be repeated (default: TCP port 4001, or the next free one)',
      parseWordList,
    )
    .option(
      '--peer <address>',
      'a peer that mDNS does not find, such as 192.168.1.10:4001; may be repeated',
      parseWordList,
    )
    .option('--no-mdns', 'do not announce this peer or look for others by mDNS')
    .option('--no-keep-awake', 'let this PC go to sleep while an agent runs')
    .option('--no-notify', 'send no notifications, neither on the desktop nor by "notify" in config.json')
    .option(
      '--http <address>',
      'serve the HTTP API there, such as 127.0.0.1:8080 or 8080 (default: off)',
      parseHttpEndpoint,
    )
    .option(
      '--webhook <address>',
      "listen for GitHub's webhooks there, at /webhook/github (default: off)",
      parseHttpEndpoint,
    )
    .option(
      '--log-format <format>',
      'format of the log on stderr: text or json',
      createChoiceParser(LogFormats),
      'text',
    )
    .option('--defaults', 'forget the options of earlier starts')
    .option('--check', 'check the options, say which agent would run, and end')
    .addHelpText(
      'after',
      `
Examples:
  peer start --specialties backend --command ~/agent.sh
  peer start --specialties frontend,testing --capacity 2
  peer start --peer 192.168.1.10:4001 --background

Each start keeps its options for the next one, so you need to give them only
once. --defaults forgets them. What you write to config.json in the state folder
wins over kept options, such as "capacity": 2 (--peer is "peers" there, and
--no-mdns is "mdns": false). "allowHosts" lists what agents in a sandbox may
reach besides package registries, and "verify" each repository's test command.

SIGTERM or Ctrl-C hands over running work and stops the peer within 10 s. A
second one stops it at once.

When the daily budget is spent, running work moves to another peer. Each running
attempt may exceed the budget by one model call. "meshDailyBudgetUsd", in
config.json only, limits all peers together; it takes effect some seconds late.`,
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
        const fix = 'end it with `peer stop`, or set another PEER_HOME';
        throw usageError(`another peer is running with the state folder ${home.folder}: ${fix}`);
      }
      const { runPeerWithRestarts } = await import('../start/keep-running.ts');
      await runPeerWithRestarts(context, flags);
    });
  const explicitOptions = collectRawOptions(startCommand);
}
