/** The state folder's `tmp`. A peer empties it when it starts, but other commands may be working in it. */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isAlive } from '../../base/process-context.ts';
import type { Home } from './home.ts';

/** The part of `tmp` that stays while this process runs. */
export const commandScratchOf = ({ scratch }: Home): string => join(scratch, `command-${process.pid}`);

/** Lists what no other process uses. */
export async function listLeftovers({ scratch }: Home): Promise<readonly string[]> {
  const isInUse = (name: string): boolean => {
    const pid = Number(/^command-(\d+)$/.exec(name)?.[1]);
    return pid > 0 && pid !== process.pid && isAlive(pid);
  };
  const names = await readdir(scratch).catch(() => []);
  return names.filter((name) => !isInUse(name)).map((name) => join(scratch, name));
}
