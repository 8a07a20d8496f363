import { existsSync, realpathSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { quoted } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { Home } from '../../peer/home/home.ts';
import { programIn } from '../../sandbox/processes/search-path.ts';
import type { Context } from '../context.ts';
import { launchd } from './launchd.ts';
import type { ServiceManager } from './service-manager.ts';
import { systemd } from './systemd.ts';

/** @throws CliError if this PC has none. */
export async function serviceManager(env: Context['env']): Promise<ServiceManager> {
  const folders = (env.PATH ?? '').split(delimiter);
  if ((await programIn(folders, 'launchctl')) !== null) return launchd(env);
  if ((await programIn(folders, 'systemctl')) !== null) return systemd(env);
  throw usageError('this PC has neither systemd nor launchd: let its own init system run `peer start`');
}

/**
 * A user has one service. Returns the state folder that it belongs to, if that is another one than `home`. A service
 * whose folder is gone belongs to nobody.
 */
export function otherOwner(manager: ServiceManager, home: Home): string | null {
  const script = manager.isInstalled() ? manager.script() : null;
  if (script === null || !existsSync(script)) return null;
  const isOwn = existsSync(home.service) && realpathSync(home.service) === realpathSync(dirname(script));
  return isOwn ? null : dirname(dirname(script));
}

export const otherOwnerText = (folder: string): string =>
  `your service belongs to the state folder ${folder}: to remove it, run \`PEER_HOME=${quoted(folder)} peer service uninstall\``;
