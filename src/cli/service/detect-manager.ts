import { existsSync, realpathSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { Home } from '../../peer/home/home.ts';
import { findExecutable } from '../../sandbox/processes/search-path.ts';
import type { Context } from '../context.ts';
import { createLaunchdManager } from './launchd.ts';
import type { ServiceManager } from './service-manager.ts';
import { createSystemdManager } from './systemd.ts';

/**
 * Detects launchd or systemd.
 * @throws CliError if this PC has neither.
 */
export async function detectServiceManager(env: Context['env']): Promise<ServiceManager> {
  const folders = (env.PATH ?? '').split(delimiter);
  if ((await findExecutable(folders, 'launchctl')) !== null) return createLaunchdManager(env);
  if ((await findExecutable(folders, 'systemctl')) !== null) return createSystemdManager(env);
  throw usageError('this PC has neither systemd nor launchd: configure your init system to run `peer start`');
}

/**
 * Returns the state folder that the installed service belongs to, if that folder is not `home`. A user can have several
 * state folders but only one service. Returns null if there is no service, it belongs to `home`, or its folder was
 * deleted.
 */
export function findOtherServiceHome(manager: ServiceManager, home: Home): string | null {
  const script = manager.isInstalled() ? manager.scriptPath() : null;
  if (script === null || !existsSync(script)) return null;
  const belongsToHome = existsSync(home.service) && realpathSync(home.service) === realpathSync(dirname(script));
  return belongsToHome ? null : dirname(dirname(script));
}

export const formatOtherHomeMessage = (folder: string): string =>
  `your service belongs to the state folder ${folder}: to remove it, run \`PEER_HOME=${shellQuote(folder)} peer service uninstall\``;
