import { type ChildProcess, spawn } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { type FileHandle, open, rename, stat } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { shellQuote } from '../../base/console-text.ts';
import { CliError, type ExitCode, ExitCodes, failedError, usageError } from '../../base/exit.ts';
import { lastLine } from '../../base/lines.ts';
import { defaultCommandTimeoutMs } from '../../base/processes/run.ts';
import { maxLogBytes } from '../../daemon/log/rotate-log.ts';
import { cliPath } from '../../daemon/updater/cli-path.ts';
import { type Home, openHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import { printBilling } from '../output/billing.ts';
import { withProgress } from '../output/progress.ts';
import { findInstalledService } from '../service/install.ts';
import { manualStartEnv } from './manual-start.ts';

const pollIntervalMs = 100;

/**
 * Starts a detached peer that survives this terminal, and waits until it is ready. `startArgs` are passed to `peer
 * start`.
 * @throws CliError with the peer's error message if it does not start.
 */
export async function startInBackground(context: Context, startArgs: readonly string[]): Promise<void> {
  const home = await openHome(context.env);
  await assertNoOtherPeer(context, home);
  await using logFile = await openLog(home);
  const { size: logOffset } = await logFile.stat();
  const child = spawn(process.execPath, [...process.execArgv, cliPath, 'start', ...startArgs], {
    cwd: context.cwd,
    env: { ...context.env, ...(await manualStartEnv(home)), PEER_WATCHDOG: 'background' },
    detached: true,
    stdio: ['ignore', logFile.fd, logFile.fd],
  });
  child.unref();
  const isReady = await withProgress(context, 'starting the peer', waitUntilReady(context, child));
  const output = (await text(createReadStream(home.log, { start: logOffset }))).trimEnd();
  if (!isReady) throw createStartError(child, output, home);
  context.err(output);
  // The overview in the log says this too, but it may still wait for the forge.
  await printBilling(context, clientOf(context));
  context.out(
    `the peer is running in the background (process ${child.pid})\nto read its log: tail -F ${shellQuote(home.log)}\nto stop it: peer stop`,
  );
}

async function assertNoOtherPeer(context: Context, home: Home): Promise<void> {
  if (await clientOf(context).isPeerRunning()) {
    throw usageError('a peer is already running on this PC. To use other options, run `peer stop` first.');
  }
  const service = await findInstalledService(home, context.env);
  if (service !== null)
    throw usageError('the peer is installed as a service on this PC. To start it, run `peer restart`.');
}

async function openLog({ log }: Home): Promise<FileHandle> {
  const stats = await stat(log).catch(() => null);
  if (stats !== null && stats.size > maxLogBytes) await rename(log, `${log}.1`);
  return open(log, 'a', 0o600);
}

/** Waits until the child answers on the control socket. Returns false if the child exits or times out. */
async function waitUntilReady(context: Context, child: ChildProcess): Promise<boolean> {
  const client = clientOf(context);
  const deadline = performance.now() + defaultCommandTimeoutMs;
  while (
    child.pid !== undefined &&
    child.exitCode === null &&
    child.signalCode === null &&
    performance.now() < deadline
  ) {
    // Compare pids: if two `peer start` commands race, the responding peer may not be our child.
    if ((await client.isPeerRunning()) && (await client.call('node')).pid === child.pid) return true;
    await delay(pollIntervalMs);
  }
  return false;
}

/** Builds the error for a failed start. A peer that cannot start prints the reason as its last line. */
function createStartError({ exitCode, signalCode, pid }: ChildProcess, output: string, { log }: Home): CliError {
  if (exitCode === null && signalCode === null) {
    const hint = `Look for the reason in ${log}. To stop the peer, run \`kill ${pid}\`.`;
    return failedError(`the peer is not ready after ${defaultCommandTimeoutMs / 1_000} s. ${hint}`);
  }
  const reason =
    lastLine(output).replace(/^peer: /, '') || `the peer exited with ${signalCode ?? `exit code ${exitCode}`}`;
  const isKnownExitCode = Object.values(ExitCodes).some((code) => code !== ExitCodes.done && code === exitCode);
  return new CliError(isKnownExitCode ? (exitCode as ExitCode) : ExitCodes.failed, reason);
}
