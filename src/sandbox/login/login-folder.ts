/**
 * An agent CLI renews its login by renaming a new file over the old one, under a lock beside that file. So its sandbox
 * must mount the user's whole login folder, and hide all else in it: conversations, settings and history.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { realpathOrNull } from '../../base/files/inspect.ts';
import type { Mount } from '../files/mount.ts';
import { isWithin } from '../files/visible-files.ts';
import { type LoginNeeds, SandboxError } from '../sandbox.ts';
import { loginMountPath } from './layout.ts';

/**
 * Returns the path at which the CLI finds an entry of the login folder. Only the first link counts, because the sandbox
 * shows no link that lies elsewhere in the user's home.
 */
export function followEntry(folder: string, name: string): string {
  try {
    return resolve(loginMountPath, readlinkSync(join(folder, name)));
  } catch {
    return join(loginMountPath, name);
  }
}

/**
 * Returns the mounts for the login folder. `earlier` has the other mounts of its sandbox.
 *
 * Nothing can be mounted on a link, so links stay as they are, and lead to nothing: the sandbox hides the user's home.
 * If the credentials are a link, their mount goes to the link's target.
 */
export function mountLoginFolder(
  { folder, credentialsFileName }: LoginNeeds,
  earlier: readonly Mount[],
): readonly Mount[] {
  if (folder === null) return [];
  const isVisible = (path: string): boolean =>
    earlier.some((mount) => 'source' in mount && mount.source === mount.path && isWithin(path, mount.path));
  const mounts = readLoginFolder(folder).flatMap((entry): Mount | [] => {
    const isLogin = entry.name.startsWith(credentialsFileName);
    const path = followEntry(folder, entry.name);
    if (!entry.isSymbolicLink())
      return isLogin || entry.name.includes('.lock') ? [] : { type: entry.isDirectory() ? 'empty' : 'masked', path };
    const source = realpathOrNull(join(folder, entry.name));
    return isLogin && source !== null && !isVisible(path) ? { type: 'read-only', path, source } : [];
  });
  return [{ type: 'writable', path: loginMountPath, source: realpathOrNull(folder) ?? folder }, ...mounts];
}

function readLoginFolder(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    throw new SandboxError(`the sandbox needs ${folder}, which cannot be read: ${messageOf(error)}`);
  }
}
