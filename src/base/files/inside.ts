/**
 * Keeps the peer inside a folder that an agent or a test can write to. Any entry of such a folder may be a link to one of the
 * user's files, or to a folder above itself. In each function, `root` is that folder, and only its parents are trusted.
 */
import { closeSync, constants, fstatSync, mkdirSync, openSync, readlinkSync, unlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isLinux } from '../systems/linux.ts';
import { listEntries, lstatOrNull, realpathOrNull } from './inspect.ts';

function isInside(root: string, realPath: string | null): realPath is string {
  const parent = realpathOrNull(dirname(root));
  return parent !== null && `${realPath}/`.startsWith(`${join(parent, basename(root))}/`);
}

/** Follows the links in a path. Returns null if the path leads nowhere, or out of `root`. */
export function resolveInside(root: string, path: string): string | null {
  const realPath = realpathOrNull(path);
  return isInside(root, realPath) ? realPath : null;
}

/** Opens a regular file for reading. Returns null for a link, a pipe, and a file that is not really in `root`. */
export function openRegularFile(path: string, root?: string): number | null {
  let fd: number | null = null;
  try {
    if (!lstatOrNull(path)?.isFile()) return null;
    fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
    // A running process may have replaced the file or a folder above it, so only the open file counts.
    if (fstatSync(fd).isFile() && (root === undefined || isInside(root, locateOpenFile(fd, path)))) return fd;
  } catch {
    // The file is unreadable, or gone.
  }
  if (fd !== null) closeSync(fd);
  return null;
}

function locateOpenFile(fd: number, path: string): string | null {
  if (isLinux) return readlinkSync(`/proc/self/fd/${fd}`);
  const realPath = realpathOrNull(path);
  return realPath !== null && lstatOrNull(realPath)?.ino === fstatSync(fd).ino ? realPath : null;
}

/** Far more than any repository has refs outside `packed-refs`, or any session has files. */
const maxWalkedEntries = 100_000;

/**
 * Lists the regular files below `folder`, relative to it. Follows the links that stay in `root`, and enters each folder
 * once. A folder that a link also leads to keeps its own name.
 */
export function listFilesInside(root: string, folder: string, maxEntries = maxWalkedEntries): readonly string[] {
  const files: string[] = [];
  const visited = new Set<string>();
  const links = [''];
  let entryCount = 0;
  const visit = (path: string, realPath: string): void => {
    if (visited.has(realPath)) return;
    visited.add(realPath);
    for (const entry of listEntries(realPath)) {
      entryCount += 1;
      if (entryCount > maxEntries) return;
      if (entry.isDirectory()) visit(join(path, entry.name), join(realPath, entry.name));
      else if (entry.isFile()) files.push(join(path, entry.name));
      else if (entry.isSymbolicLink()) links.push(join(path, entry.name));
    }
  };
  for (const link of links) {
    const realPath = entryCount > maxEntries ? null : resolveInside(root, join(folder, link));
    if (realPath === null) continue;
    if (lstatOrNull(realPath)?.isDirectory()) visit(link, realPath);
    else if (link !== '' && lstatOrNull(realPath)?.isFile()) files.push(link);
  }
  return files;
}

/**
 * Makes sure that a path relative to `root` passes no link. Each parent becomes a folder, and a link at the path itself is
 * deleted. Returns the whole path.
 */
export function clearWayInside(root: string, path: string): string {
  let folder = root;
  for (const name of path.split('/').slice(0, -1)) {
    folder = join(folder, name);
    const stats = lstatOrNull(folder);
    if (stats?.isDirectory()) continue;
    if (stats !== null) unlinkSync(folder);
    mkdirSync(folder, { mode: 0o700 });
  }
  const file = join(root, path);
  if (lstatOrNull(file)?.isSymbolicLink()) unlinkSync(file);
  return file;
}
