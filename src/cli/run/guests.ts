/** A guest is a command that uses the peer on this PC. The peer of `peer run` stays until its guests have left. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { type Environment, isAlive } from '../../base/process-context.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { locateHome } from '../../peer/home/home.ts';

const guestsFolder = (env: Environment): string => join(locateHome(env).scratch, 'guests');

/** Makes this process a guest until the result is disposed of. Returns null if no peer runs, or it is stopping. */
export async function joinAsGuest(client: ControlClient, env: Environment): Promise<AsyncDisposable | null> {
  if (!(await client.isPeerRunning())) return null;
  // On a full disk, the command goes on unregistered.
  const entry = await createTempFolder(`${process.pid}-`, guestsFolder(env)).catch(() => null);
  const leave = async (): Promise<void> => entry?.[Symbol.asyncDispose]();
  // The peer may have begun to stop before it saw the entry.
  const health = await client.call('health').catch(() => null);
  if (health?.status === 'ok') return { [Symbol.asyncDispose]: leave };
  await leave();
  return null;
}

export async function hasGuests(env: Environment): Promise<boolean> {
  const names = await readdir(guestsFolder(env)).catch(() => []);
  return names.some((name) => isAlive(Number.parseInt(name, 10)));
}
