/**
 * An agent CLI renews its login by renaming a new file over the old one, under a lock beside that file. So the sandbox
 * must mount the user's whole login folder, and hide all else in it: conversations, settings and history.
 */
import { readdirSync, readlinkSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { type LoginNeeds, SandboxError } from '../sandbox.ts';
import { isWithin, type Mount, tryRealpath } from './visible-files.ts';

export interface LoginMounts {
  readonly mounts: readonly Mount[];
  /** What the nested sandbox of the agent's shell mounts on top, in this order. */
  readonly shellMounts: readonly Mount[];
}

/** Claude Code's account file. It lies next to the credentials only if the user has relocated the config folder. */
export const accountFileName = '.claude.json';
/** Subfolder in which the agent CLI saves the shell functions that its commands need. */
export const shellSnapshotsDir = 'shell-snapshots';

/**
 * Returns the path at which a process in the sandbox looks for an entry of the login folder. Only the first link counts,
 * because the sandbox shows no link that lies elsewhere in the user's home.
 */
export function followEntry(folder: string, name: string): string {
  try {
    return resolve(folder, readlinkSync(join(folder, name)));
  } catch {
    return join(folder, name);
  }
}

/**
 * Returns the mounts for the login folder. `earlier` has all other mounts of the command.
 *
 * Nothing can be mounted on a link, so links stay as they are, and lead to nothing: the sandbox hides the user's home.
 * Where the CLI needs what a link leads to, the mount goes to the link's target.
 */
export async function createLoginMounts(login: LoginNeeds, earlier: readonly Mount[]): Promise<LoginMounts> {
  const { folder, credentialsFileName, mountOverrides } = login;
  if (folder === null) return { mounts: [], shellMounts: [] };
  const mountPath = login.mountPath ?? folder;
  const isMounted = (path: string): boolean => earlier.some((mount) => isWithin(mount.path, path));
  const isVisible = (path: string): boolean =>
    earlier.some((mount) => 'source' in mount && mount.source === mount.path && isWithin(path, mount.path));
  const isOutside = (path: string): boolean => !isWithin(path, mountPath);
  const isLoginFile = (path: string): boolean =>
    path === join(mountPath, accountFileName) || path.startsWith(join(mountPath, credentialsFileName));
  // The CLI's own installer may have put it into the login folder.
  const programs = earlier.filter(
    ({ type, path }) => type === 'read-only' && isWithin(dirname(path), mountPath) && !isLoginFile(path),
  );

  const masks: Mount[] = [];
  const linkedFiles: Mount[] = [];
  for (const entry of readLoginFolder(folder)) {
    const path = join(mountPath, entry.name);
    if (Object.hasOwn(mountOverrides, entry.name) || programs.some((program) => program.path === path)) continue;
    if (!entry.isSymbolicLink()) {
      if (!isLoginFile(path) && !isLock(entry.name))
        masks.push({ type: entry.isDirectory() ? 'empty' : 'masked', path });
      continue;
    }
    const target = followEntry(folder, entry.name);
    const stats = statOrNull(path);
    if (mountPath !== folder || stats === null || isVisible(target)) continue;
    if ([credentialsFileName, accountFileName].includes(entry.name))
      linkedFiles.push({ type: 'read-only', path: target, source: await tryRealpath(path) });
    // The CLI writes into some of its folders, and cannot create one where a link is.
    else if (stats.isDirectory() && isOutside(target) && !isMounted(target))
      masks.push({ type: 'empty', path: target });
  }
  // A mount point cannot be renamed. Otherwise, a command could move a linked file away from under its mask.
  const pins = linkedFiles
    .flatMap(({ path }) => ancestorsOf(path))
    .filter((path) => isOutside(path) && !isWithin(mountPath, path) && !earlier.some((mount) => mount.path === path));
  const overrides = Object.entries(mountOverrides).map(
    ([name, source]): Mount => ({ type: 'writable', path: followEntry(folder, name), source }),
  );
  return {
    mounts: [
      { type: 'writable', path: mountPath, source: await tryRealpath(folder) },
      ...masks,
      ...pins.map((path): Mount => ({ type: 'empty', path })),
      ...overrides,
      ...linkedFiles,
    ],
    shellMounts: [
      { type: 'empty', path: mountPath },
      ...programs.map(({ path }): Mount => ({ type: 'read-only', path, source: path })),
      ...linkedFiles.filter(({ path }) => isOutside(path)).map(({ path }): Mount => ({ type: 'masked', path })),
    ],
  };
}

function readLoginFolder(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch (error) {
    throw new SandboxError(`the sandbox needs ${folder}, which cannot be read: ${messageOf(error)}`);
  }
}

const isLock = (name: string): boolean => name.includes('.lock');

const ancestorsOf = (path: string): readonly string[] =>
  dirname(path) === '/' ? [] : [...ancestorsOf(dirname(path)), dirname(path)];

function statOrNull(path: string) {
  try {
    return statSync(path);
  } catch {
    return null;
  }
}
