/**
 * An agent CLI renews its login by renaming a new file over the old one, under a lock beside that file. So its sandbox
 * must mount the user's whole login folder, and hide all else in it: conversations, settings and history.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { isFolder, realpathOrNull } from '../../base/files/inspect.ts';
import type { Mount } from '../files/mount.ts';
import { isWithin } from '../files/visible-files.ts';
import { type LoginNeeds, type OwnSandboxNeeds, SandboxError } from '../sandbox.ts';

type LoginFolder = Pick<LoginNeeds, 'folder'> & Pick<OwnSandboxNeeds, 'mountPath'>;

/**
 * Returns the path at which the CLI finds an entry of the login folder. Only the first link counts, because the sandbox
 * shows no link that lies elsewhere in the user's home.
 */
export function followEntry({ folder, mountPath }: LoginFolder, name: string): string {
  try {
    return resolve(mountPath, folder === null ? name : readlinkSync(join(folder, name)));
  } catch {
    return join(mountPath, name);
  }
}

/**
 * Returns the mounts for the login folder. `earlier` has the other mounts of its sandbox.
 *
 * Nothing can be mounted on a link, so links stay as they are, and lead to nothing: the sandbox hides the user's home.
 * Where the CLI needs what a link leads to, the mount goes to the link's target.
 */
export function mountLoginFolder(login: LoginFolder & LoginNeeds, earlier: readonly Mount[]): readonly Mount[] {
  const { folder, mountPath, credentialsFileName } = login;
  if (folder === null) return [{ type: 'empty', path: mountPath }];
  const isMounted = (path: string): boolean => earlier.some((mount) => isWithin(mount.path, path));
  const isVisible = (path: string): boolean =>
    earlier.some((mount) => 'source' in mount && mount.source === mount.path && isWithin(path, mount.path));
  const mounts = readLoginFolder(folder).flatMap((entry): Mount | [] => {
    const isLogin = entry.name.startsWith(credentialsFileName);
    const path = followEntry(login, entry.name);
    if (!entry.isSymbolicLink())
      return isLogin || entry.name.includes('.lock') ? [] : { type: entry.isDirectory() ? 'empty' : 'masked', path };
    const source = realpathOrNull(join(folder, entry.name));
    if (source === null || isVisible(path)) return [];
    if (isLogin) return { type: 'read-only', path, source };
    // The CLI writes into some of its folders, and cannot create one where a link is.
    return isFolder(source) && !isWithin(path, mountPath) && !isMounted(path) ? { type: 'empty', path } : [];
  });
  return [{ type: 'writable', path: mountPath, source: realpathOrNull(folder) ?? folder }, ...mounts];
}

function readLoginFolder(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    throw new SandboxError(`the sandbox needs ${folder}, which cannot be read: ${messageOf(error)}`);
  }
}
