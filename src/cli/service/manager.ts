import { existsSync, realpathSync } from 'node:fs';
import { delimiter, dirname } from 'node:path';
import { quoted } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import type { Home } from '../../peer/home/home.ts';
import { programIn } from '../../sandbox/processes/search-path.ts';
import type { Context } from '../context.ts';
import { launchd } from './launchd.ts';
import { systemd } from './systemd.ts';

/** What starts programs for the user of this PC: systemd, or launchd on a Mac. */
export interface ServiceManager {
  /** Shows the peer's log. */
  readonly logCommand: string;
  readonly startCommand: string;
  /** @throws CliError if it cannot be used now. Changes nothing. */
  check(): Promise<void>;
  isInstalled(): boolean;
  /** The script that the installed service runs; null if a person has rewritten that line. */
  script(): string | null;
  isActive(): Promise<boolean>;
  /** When the peer starts by itself. */
  startsAt(): Promise<'boot' | 'login'>;
  /** The command that changes `login` to `boot`, or null if there is none. */
  readonly bootCommand: string | null;
  /**
   * Starts the peer with this script, now and automatically from now on. A running service first hands over its work.
   */
  install(script: string): Promise<void>;
  /** Starts it again, or for the first time. A running peer first hands over its work. */
  restart(): Promise<void>;
  /** Stops the peer, which hands over its work, and removes the service. */
  uninstall(): Promise<void>;
}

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
