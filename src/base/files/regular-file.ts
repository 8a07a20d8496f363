import { closeSync, fstatSync, readFile, readFileSync, type Stats } from 'node:fs';
import { utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { EvidenceLimits, enforceLimit, type LimitName } from '../evidence-limits.ts';
import { openRegularFile, resolveInside } from './inside.ts';
import { lstatOrNull } from './inspect.ts';

/**
 * Reads a file that an untrusted process may have created. Returns null unless it is a regular file of at most
 * `maxBytes`: reading a pipe could block forever, and a symlink could point to any other file.
 *
 * If that process could also replace a folder above the file, pass the outermost folder that it can write to as `root`.
 */
export const readRegularFile = async (path: string, maxBytes: number, root?: string): Promise<string | null> =>
  (await read(path, maxBytes, root))?.bytes.toString() ?? null;

export const readRegularBytes = async (path: string, maxBytes: number, root?: string): Promise<Buffer | null> =>
  (await read(path, maxBytes, root))?.bytes ?? null;

/**
 * Reads a file of evidence in an untrusted folder. Returns null only if there is no regular file at that path.
 * @throws LimitError if the file is too large, or Error if it cannot be read.
 */
export async function readWholeFile(root: string, path: string, limit: LimitName = 'file'): Promise<string | null> {
  const file = join(root, path);
  const text = await readRegularFile(file, EvidenceLimits[limit].max, root);
  const stats = text === null && resolveInside(root, file) !== null ? lstatOrNull(file) : null;
  if (!stats?.isFile()) return text;
  enforceLimit(limit, stats.size, path);
  throw new Error(`${path} cannot be read`);
}

/** Copies an untrusted file and preserves its timestamps. Returns false where `readRegularFile` returns null. */
export async function copyRegularFile(from: string, to: string, maxBytes: number, root?: string): Promise<boolean> {
  const file = await read(from, maxBytes, root);
  if (file === null) return false;
  await writeFile(to, file.bytes);
  await utimes(to, file.stats.atime, file.stats.mtime);
  return true;
}

/** A file up to this size is read at once, which is quicker than five trips through the thread pool. */
const maxSyncBytes = 64 * 1024;

async function read(path: string, maxBytes: number, root?: string): Promise<{ bytes: Buffer; stats: Stats } | null> {
  const fd = openRegularFile(path, root);
  if (fd === null) return null;
  try {
    const stats = fstatSync(fd);
    if (stats.size > maxBytes) return null;
    return { stats, bytes: stats.size <= maxSyncBytes ? readFileSync(fd) : await promisify(readFile)(fd) };
  } finally {
    closeSync(fd);
  }
}
