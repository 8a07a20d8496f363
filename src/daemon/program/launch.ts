import { existsSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { watchdogOf } from '../../base/process-context.ts';
import { type Home, locateHome, settlePersonHome } from '../../peer/home/home.ts';
import { cliOf, idOf, ifUnpacked, isAdded, programToStart, readChoice, stageOf } from './choice.ts';

/**
 * The program that runs this command instead of the installed one, as a URL to import, or null. `own` is the URL of the
 * installed program. If the peer needs a watchdog, this process becomes it, and the call never returns.
 */
export async function otherProgram(own: string, args: readonly string[]): Promise<string | null> {
  const cli = fileURLToPath(own);
  const home = homeIfAny();
  // A program that runs in place of the installed one must not look for another.
  if (isAdded(cli) || home === null) return null;
  const choice = cli.endsWith('.js') && existsSync(home.programs) ? readChoice(home, idOf(cli)) : null;
  if (!startsPeer(args)) return urlOf(home, ifUnpacked(home, choice?.current ?? null));
  const program = choice && programToStart(home, choice);
  const watchdog = watchdogOf(process.env);
  if (watchdog !== null) {
    const { ChildExits } = await import('./start-again.ts');
    // The peer has started again in this process, and an update has chosen another program since.
    if (watchdog.program !== program) process.exit(ChildExits.otherProgram);
    // `kill -9` of the process that a person or a service manager started must end the peer.
    process.stdin.on('close', () => process.kill(process.pid, 'SIGKILL')).on('error', () => {});
    process.stdin.resume().unref?.();
    return urlOf(home, program);
  }
  const asked = process.env.PEER_WATCHDOG;
  if (asked === undefined && (choice === null || stageOf(choice, program, Date.now()) === 'proven'))
    return urlOf(home, program);
  const { pidAt, watchPeer } = await import('./watchdog.ts');
  const { socketPath } = await import('../../peer/home/socket.ts');
  // The command says that another peer is running. That is not a failure of a new version.
  if ((await pidAt(socketPath(home))) !== null) return null;
  return process.exit(await watchPeer(home, cli, args, asked === 'crashed' ? 1 : 0));
}

/** Null: the command says what is wrong. */
function homeIfAny(): Home | null {
  try {
    // Docker and systemd keep quotes and `~`.
    settlePersonHome(process.env);
    return locateHome(process.env);
  } catch {
    return null;
  }
}

export const startsPeer = ([command, ...options]: readonly string[]): boolean =>
  command === 'start' && !['--background', '--check', '--help', '-h'].some((one) => options.includes(one));

const urlOf = (home: Home, program: string | null): string | null =>
  program === null ? null : pathToFileURL(cliOf(home, program)).href;
