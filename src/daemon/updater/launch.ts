import { existsSync, statSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { watchdogOf } from '../../base/process-context.ts';
import { type Home, locateHome, normalizeHomeEnv } from '../../peer/home/home.ts';
import {
  buildIdOf,
  cliPathOf,
  hashIfUnpacked,
  isUnpackedCli,
  readVersionChoice,
  selectVersionToStart,
  stageOf,
} from './version-choice.ts';

/**
 * Selects the issue-mesh version that runs this command. Returns the import URL of an unpacked update, or null for the
 * installed version.
 *
 * If the peer needs a watchdog, this process becomes the watchdog and the call never returns.
 */
export async function selectVersion(installedUrl: string, args: readonly string[]): Promise<string | null> {
  const cliPath = fileURLToPath(installedUrl);
  const home = tryLocateHome();
  // Only the installed version selects a version. An unpacked update has already been selected, and runs the command
  // itself.
  if (isUnpackedCli(cliPath) || home === null) return null;
  const versionChoice =
    cliPath.endsWith('.js') && existsSync(home.programs) ? readVersionChoice(home, buildIdOf(cliPath)) : null;
  if (!isForegroundStart(args)) return importUrlOf(home, hashIfUnpacked(home, versionChoice?.current ?? null));
  const packageHash = versionChoice && selectVersionToStart(home, versionChoice);
  const watchdog = watchdogOf(process.env);
  if (watchdog !== null) {
    const { ChildExitCodes } = await import('./re-exec.ts');
    // The selected version has changed since the watchdog spawned this process. Exit, so the watchdog starts the right
    // version.
    if (watchdog.program !== packageHash) process.exit(ChildExitCodes.switchVersion);
    // Stdin closes when the watchdog dies. Exit then, so that `kill -9` on the watchdog also ends the peer.
    process.stdin.on('close', () => process.kill(process.pid, 'SIGKILL')).on('error', () => {});
    process.stdin.resume().unref?.();
    return importUrlOf(home, packageHash);
  }
  const watchdogMode = process.env.PEER_WATCHDOG;
  if (
    watchdogMode === undefined &&
    (versionChoice === null || stageOf(versionChoice, packageHash, Date.now()) === 'proven')
  )
    return importUrlOf(home, packageHash);
  const { probePeerPid, runWatchdog } = await import('./watchdog.ts');
  const { socketPath } = await import('../../peer/home/socket.ts');
  // Another peer is already running. Skip the watchdog and let `peer start` report the conflict: the watchdog would
  // count the failed start against the new version.
  if ((await probePeerPid(socketPath(home))) !== null) return null;
  return process.exit(await runWatchdog(home, cliPath, args, watchdogMode === 'crashed' ? 1 : 0));
}

/** Locates the state folder. Returns null on error: the command reports that error later. */
function tryLocateHome(): Home | null {
  try {
    // Normalize the environment variables that locate the state folder: Docker and systemd do not strip quotes or
    // expand `~`.
    normalizeHomeEnv(process.env);
    return locateHome(process.env);
  } catch {
    return null;
  }
}

/**
 * Uses the state folder's `tmp`, which no other user can write to, and which each start of a peer empties. Each command has
 * its own cache, because a cache has only the functions that its first run has called.
 */
export function cacheCompiledCode([command]: readonly string[]): void {
  if (command !== 'status' && command !== 'submit') return;
  try {
    const { scratch } = locateHome(process.env);
    // After `sudo`, the peer could not delete the files.
    if (statSync(scratch).uid === process.getuid?.()) enableCompileCache(join(scratch, 'compiled', command));
  } catch {
    // No peer has run here, or the command will report what is wrong with the folder.
  }
}

export const isForegroundStart = ([command, ...options]: readonly string[]): boolean =>
  command === 'start' && !['--background', '--check', '--help', '-h'].some((flag) => options.includes(flag));

const importUrlOf = (home: Home, packageHash: string | null): string | null =>
  packageHash === null ? null : pathToFileURL(cliPathOf(home, packageHash)).href;
