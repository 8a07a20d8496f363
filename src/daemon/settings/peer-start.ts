import { existsSync } from 'node:fs';
import { type Environment, watchdogOf } from '../../base/process-context.ts';
import type { Config } from '../../peer/home/config.ts';
import type { Home } from '../../peer/home/home.ts';
import { readSavedName } from '../../peer/home/name.ts';
import type { StartFlags } from '../startup/start-options.ts';
import type { PeerStart } from './pending-settings.ts';

export const readPeerStart = async (
  env: Environment,
  home: Home,
  flags: StartFlags,
  config: Config,
): Promise<PeerStart> => ({
  config,
  flags,
  savedName: flags.name ?? (await readSavedName(home)),
  newStartCommand: chooseNewStartCommand(env, home),
});

function chooseNewStartCommand(env: Environment, home: Home): string {
  if (existsSync(home.service)) return 'peer service install';
  // A peer in the background always has a watchdog.
  return watchdogOf(env) === null ? 'peer stop; peer start' : 'peer stop; peer start --background';
}
