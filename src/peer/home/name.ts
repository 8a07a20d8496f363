import { hostname } from 'node:os';
import { nameSchema } from '../../protocol/values/schemas.ts';
import { readIfIntact, writeAtomically } from './files.ts';
import type { Home } from './home.ts';

/** The last name given to this peer, or null if it never got one. */
export async function keptName({ name }: Home): Promise<string | null> {
  const [given, ofPc] = (await readIfIntact(name))?.trim().split('\n') ?? [];
  const parsed = nameSchema.safeParse(given?.trim());
  return parsed.success && (ofPc === undefined || ofPc === defaultName()) ? parsed.data : null;
}

/** @throws HomeError `not-writable`. */
export const keepName = (home: Home, name: string): Promise<void> => writeAtomically(home.name, `${name}\n`);

/**
 * For a peer whose name another PC has, too. If it was named after its PC, a second line says how that was called: once a
 * person renames the PC, the peer is named after it again.
 */
export const keepNewName = (home: Home, name: string): Promise<void> =>
  keepName(home, name.startsWith(`${defaultName()}-`) ? `${name}\n${defaultName()}` : name);

/** The default name of a peer: the hostname without its domain. */
export function defaultName(): string {
  const [first = ''] = hostname().split('.');
  return first.slice(0, 100) || 'peer';
}
