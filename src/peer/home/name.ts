import { hostname } from 'node:os';
import { nameSchema } from '../../protocol/values/schemas.ts';
import { tryReadFile, writeAtomically } from './files.ts';
import type { Home } from './home.ts';

/**
 * Reads this peer's saved name. Returns null if there is none, or if it was derived from a hostname that has since
 * changed.
 */
export async function readSavedName({ name }: Home): Promise<string | null> {
  const [savedName, savedHostname] = (await tryReadFile(name))?.trim().split('\n') ?? [];
  const parsed = nameSchema.safeParse(savedName?.trim());
  return parsed.success && (savedHostname === undefined || savedHostname === defaultPeerName()) ? parsed.data : null;
}

/**
 * Saves this peer's name.
 * @throws HomeError `not-writable`.
 */
export const saveName = (home: Home, name: string): Promise<void> => writeAtomically(home.name, `${name}\n`);

/**
 * Saves the name that this peer chose because another PC had the same name. If the new name derives from the hostname,
 * the hostname is saved on a second line, so that `readSavedName` can detect a renamed PC.
 */
export const saveNameAfterConflict = (home: Home, name: string): Promise<void> =>
  saveName(home, name.startsWith(`${defaultPeerName()}-`) ? `${name}\n${defaultPeerName()}` : name);

/** The default name of a peer: the hostname without its domain. */
export function defaultPeerName(): string {
  const [shortName = ''] = hostname().split('.');
  return shortName.slice(0, 100) || 'peer';
}
