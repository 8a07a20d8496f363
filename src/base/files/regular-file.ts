import { closeSync, constants, fstatSync, openSync, readFile, readFileSync, type Stats } from 'node:fs';
import { utimes, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { lstatOrNull } from './inspect.ts';

/**
 * Reads a file that an untrusted process may have created. Returns null unless it is a regular file of at most
 * `maxBytes`: reading a pipe could block forever, and a symlink could point to any other file.
 */
export const readRegularFile = async (path: string, maxBytes: number): Promise<string | null> =>
  (await read(path, maxBytes))?.bytes.toString() ?? null;

export const readRegularBytes = async (path: string, maxBytes: number): Promise<Buffer | null> =>
  (await read(path, maxBytes))?.bytes ?? null;

/**
 * Copies an untrusted file and preserves its timestamps. Returns false unless it is a regular file of at most
 * `maxBytes`.
 */
export async function copyRegularFile(from: string, to: string, maxBytes: number): Promise<boolean> {
  const file = await read(from, maxBytes);
  if (file === null) return false;
  await writeFile(to, file.bytes);
  await utimes(to, file.stats.atime, file.stats.mtime);
  return true;
}

/** A file up to this size is read at once, which is quicker than five trips through the thread pool. */
const maxSyncBytes = 64 * 1024;

async function read(path: string, maxBytes: number): Promise<{ readonly bytes: Buffer; readonly stats: Stats } | null> {
  const fd = lstatOrNull(path)?.isFile() ? openOrNull(path) : null;
  if (fd === null) return null;
  try {
    // The file may have been replaced since the first look.
    const stats = fstatSync(fd);
    if (!stats.isFile() || stats.size > maxBytes) return null;
    return { stats, bytes: stats.size <= maxSyncBytes ? readFileSync(fd) : await promisify(readFile)(fd) };
  } finally {
    closeSync(fd);
  }
}

function openOrNull(path: string): number | null {
  try {
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  } catch {
    return null;
  }
}
