import { existsSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { watchdogOf } from '../../base/process-context.ts';
import { type Home, locateHome, normalizeHomeEnv } from '../../peer/home/home.ts';
import { buildIdOf, cliPathOf, ifUnpacked, isUnpackedCli, programToStart, readChoice, stageOf } from './choice.ts';

/**
 * Returns the import URL of the version that should run this command, or null to run the installed version. If the peer
 * needs a watchdog, this process becomes the watchdog and the call never returns.
 */
export async function selectProgram(installedUrl: string, args: readonly string[]): Promise<string | null> {
  const cli = fileURLToPath(installedUrl);
  const home = tryLocateHome();
  // A version that was itself selected must not delegate again.
  if (isUnpackedCli(cli) || home === null) return null;
  const choice = cli.endsWith('.js') && existsSync(home.programs) ? readChoice(home, buildIdOf(cli)) : null;
  if (!isPeerStartCommand(args)) return importUrlOf(home, ifUnpacked(home, choice?.current ?? null));
  const program = choice && programToStart(home, choice);
  const watchdog = watchdogOf(process.env);
  if (watchdog !== null) {
    const { ChildExits } = await import('./re-exec.ts');
    // The peer re-executed in this process, and an update has since selected another version. Let the watchdog start
    // that version.
    if (watchdog.program !== program) process.exit(ChildExits.otherProgram);
    // Die with the watchdog: `kill -9` of the process that the user or service manager started must end the peer.
    process.stdin.on('close', () => process.kill(process.pid, 'SIGKILL')).on('error', () => {});
    process.stdin.resume().unref?.();
    return importUrlOf(home, program);
  }
  const watchdogMode = process.env.PEER_WATCHDOG;
  if (watchdogMode === undefined && (choice === null || stageOf(choice, program, Date.now()) === 'proven'))
    return importUrlOf(home, program);
  const { probePeerPid, runWatchdog } = await import('./watchdog.ts');
  const { socketPath } = await import('../../peer/home/socket.ts');
  // Let the command report that another peer is running. The watchdog would mistake that for a failure of the new
  // version.
  if ((await probePeerPid(socketPath(home))) !== null) return null;
  return process.exit(await runWatchdog(home, cli, args, watchdogMode === 'crashed' ? 1 : 0));
}

/** Returns null on error, and leaves it to the command to report the problem. */
function tryLocateHome(): Home | null {
  try {
    // Normalize the variables: Docker and systemd do not strip quotes or expand `~`.
    normalizeHomeEnv(process.env);
    return locateHome(process.env);
  } catch {
    return null;
  }
}

export const isPeerStartCommand = ([command, ...options]: readonly string[]): boolean =>
  command === 'start' && !['--background', '--check', '--help', '-h'].some((flag) => options.includes(flag));

const importUrlOf = (home: Home, program: string | null): string | null =>
  program === null ? null : pathToFileURL(cliPathOf(home, program)).href;
