import { type ChildProcess, spawn } from 'node:child_process';
import { type FileHandle, open, rename, stat } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { quoted } from '../../base/console-text.ts';
import { CliError, type ExitCode, ExitCodes, usageError } from '../../base/exit.ts';
import { hangsAfterMs } from '../../base/run.ts';
import { mostLogBytes } from '../../daemon/log/limit-log.ts';
import { cliPath } from '../../daemon/program/own-program.ts';
import { type Home, openHome } from '../../peer/home/home.ts';
import { type Context, clientOf } from '../context.ts';
import { withProgress } from '../output/progress.ts';
import { serviceOf } from '../service/install.ts';

const lookEveryMs = 100;

/**
 * Starts a peer that keeps running when this terminal is closed, and waits until it is ready. `options` are those of
 * `peer start`.
 * @throws CliError with what the peer said, if it does not start.
 */
export async function startInBackground(context: Context, options: readonly string[]): Promise<void> {
  const home = await openHome(context.env);
  await checkNoOther(context, home);
  await using log = await openLog(home);
  const { size: before } = await log.stat();
  const child = spawn(process.execPath, [...process.execArgv, cliPath, 'start', ...options], {
    cwd: context.cwd,
    env: { ...context.env, PEER_WATCHDOG: 'background' },
    detached: true,
    stdio: ['ignore', log.fd, log.fd],
  });
  child.unref();
  const isReady = await withProgress(context, 'starting the peer', untilReady(context, child));
  const said = await textFrom(home.log, before);
  if (!isReady) throw notReady(child, said, home);
  context.err(said);
  context.out(
    `the peer runs in the background (process ${child.pid})\nits log: tail -F ${quoted(home.log)}\nto stop it: peer stop`,
  );
}

async function checkNoOther(context: Context, home: Home): Promise<void> {
  if (await clientOf(context).isThere()) {
    throw usageError('a peer is running here already: to start it with other options, first run `peer stop`');
  }
  const service = await serviceOf(home, context.env);
  if (service !== null) throw usageError('the peer is a service here: start it with `peer restart`');
}

async function openLog({ log }: Home): Promise<FileHandle> {
  const found = await stat(log).catch(() => null);
  if (found !== null && found.size > mostLogBytes) await rename(log, `${log}.1`);
  return open(log, 'a', 0o600);
}

/** False if the peer ends, or if it hangs. */
async function untilReady(context: Context, child: ChildProcess): Promise<boolean> {
  const client = clientOf(context);
  const end = performance.now() + hangsAfterMs;
  while (child.pid !== undefined && child.exitCode === null && child.signalCode === null && performance.now() < end) {
    // Two starts at the same moment: the other peer may answer.
    if ((await client.isThere()) && (await client.node()).pid === child.pid) return true;
    await delay(lookEveryMs);
  }
  return false;
}

async function textFrom(file: string, position: number): Promise<string> {
  await using handle = await open(file);
  const { size } = await handle.stat();
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(size - position), 0, size - position, position);
  return buffer.toString('utf8', 0, bytesRead).trimEnd();
}

/** A peer that cannot start says why in its last line. */
function notReady({ exitCode, signalCode, pid }: ChildProcess, said: string, { log }: Home): CliError {
  if (exitCode === null && signalCode === null) {
    const fix = `${log} may say why, and \`kill ${pid}\` ends it`;
    return new CliError(ExitCodes.failed, `the peer is not ready after ${hangsAfterMs / 1_000} s: ${fix}`);
  }
  const why =
    said
      .split('\n')
      .at(-1)
      ?.replace(/^peer: /, '') || `the peer ended by ${signalCode ?? exitCode}`;
  const isKnown = Object.values(ExitCodes).some((code) => code !== ExitCodes.done && code === exitCode);
  return new CliError(isKnown ? (exitCode as ExitCode) : ExitCodes.failed, why);
}
