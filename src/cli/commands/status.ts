import { type Command, Option } from 'commander';
import { sanitizeName } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import { isLoopback } from '../../peer/home/address.ts';
import { connectToMesh } from '../connection.ts';
import { type Context, clientOf } from '../context.ts';
import { describeStatus } from '../output/describe-status.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { print } from '../output/print.ts';

export function addStatusCommand(program: Command, context: Context): void {
  program
    .command('status')
    .description('show the peers of the mesh and its tasks: live on a terminal, otherwise one snapshot')
    .option('--json', 'one snapshot as JSON')
    .option(
      '--check',
      'only check that the peer on this PC is running: exit code 0; 4 if not; 1 if its mesh has locked it out',
    )
    .addOption(new Option('--link', 'print a link to the same as a web page, for a phone').conflicts('check'))
    .addHelpText('after', '\nExamples:\n  peer status\n  peer status | cat\n  peer status --json | jq .peers')
    .action(async ({ json, check, link }: Flags) => {
      if (check === true) return await checkPeer(context, json);
      if (link === true) return await showLink(context, json);
      await using connection = await connectToMesh(context, { needsTasks: true });
      const status = await connection.client.status();
      if (json !== true && supportsLiveScreen(context)) {
        const { showScreen } = await import('../screen/screen.ts');
        return await showScreen(connection, status, context);
      }
      context.out(json === true ? JSON.stringify(status) : describeStatus(status, Date.now(), context.screenColumns));
    });
}

interface Flags {
  readonly json?: boolean;
  readonly check?: boolean;
  readonly link?: boolean;
}

async function showLink(context: Context, json?: boolean): Promise<void> {
  const { url } = await clientOf(context).call('pageLink');
  context.printUnredacted(json === true ? JSON.stringify({ url } satisfies JsonOutput['status --link']) : url);
  const accessNote = isLoopback(new URL(url).hostname)
    ? 'Only this PC can open it: to use a phone, start the peer with --http 0.0.0.0:8080.'
    : 'Anyone on the way can read the page, because it has no TLS.';
  context.err(`This link opens the page on one device, within 10 minutes. ${accessNote}`);
}

/**
 * Health check of the local peer, for scripts and containers.
 * @throws ControlError `no-peer` if no peer runs on this PC, even if peers on other PCs are reachable.
 */
async function checkPeer(context: Context, json?: boolean): Promise<void> {
  const { name, problems } = await clientOf(context).peers();
  const lockedOutProblem = problems.find(({ type }) => type === 'locked-out');
  if (lockedOutProblem !== undefined) throw failedError(lockedOutProblem.text);
  print<'status --check'>(context, json, { running: true, name }, `${sanitizeName(name)} is running`);
}

/** Whether to show the live screen, which needs an interactive terminal with cursor control. */
const supportsLiveScreen = ({ env, isTerminal, ask }: Context): boolean =>
  isTerminal && ask !== null && (env.TERM ?? 'dumb') !== 'dumb';
