import { createHash } from 'node:crypto';
import {
  createReadStream,
  type Dirent,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  realpathSync,
  type Stats,
  statSync,
} from 'node:fs';
import { lstat, realpath, stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';

/**
 * Does not follow a symlink. Returns null if the path leads nowhere. It looks at once, because the way through the thread
 * pool costs ten times as much.
 */
export function lstatOrNull(path: string): Stats | null {
  try {
    return lstatSync(path, { throwIfNoEntry: false }) ?? null;
  } catch {
    return null;
  }
}

/** True also for a dangling symlink. */
export const exists = async (path: string): Promise<boolean> => lstatOrNull(path) !== null;

export const isFile = async (path: string): Promise<boolean> => (await stat(path).catch(() => null))?.isFile() === true;

export function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}

/** Returns the first 1,000 bytes, such as the `#!` line of a script. Empty if the file cannot be read. */
export const readFileHead = (path: string): Promise<string> =>
  text(createReadStream(path, { end: 999 })).catch(() => '');

/** Returns null if the path leads nowhere. */
export function realpathOrNull(path: string): string | null {
  try {
    return existsSync(path) ? realpathSync.native(path) : null;
  } catch {
    return null;
  }
}

/** Empty if the folder cannot be read. */
export function listEntries(folder: string): readonly Dirent[] {
  try {
    return existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : [];
  } catch {
    return [];
  }
}

export function readFileOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

export async function hashFile(file: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

export async function freeDiskBytes(folder: string): Promise<number> {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
}

/**
 * Whether the folder, or its nearest existing ancestor, resolves to a path inside the clone. A repository can contain
 * symlinks to anywhere.
 */
export async function isInsideClone(clone: string, folder: string): Promise<boolean> {
  const realPath = await realpath(folder).catch(() => null);
  if (realPath === null)
    return (await lstat(folder).catch(() => null)) === null && isInsideClone(clone, dirname(folder));
  const root = await realpath(clone).catch(() => null);
  return root !== null && (realPath === root || realPath.startsWith(`${root}/`));
}
