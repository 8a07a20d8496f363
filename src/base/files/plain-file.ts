import { constants } from 'node:fs';
import { type FileHandle, open, utimes, writeFile } from 'node:fs/promises';

/**
 * Reads a file that an untrusted program may have made. Returns null unless it is a plain file of at most `maxBytes`:
 * reading a pipe might never end, and a link could point to any other file.
 */
export const readPlainFile = (path: string, maxBytes: number): Promise<string | null> =>
  withPlainFile(path, maxBytes, (file) => file.readFile('utf8'));

/** Copies such a file, with its modification time. Returns false if it is not a plain file of at most `maxBytes`. */
export async function copyPlainFile(from: string, to: string, maxBytes: number): Promise<boolean> {
  const copied = await withPlainFile(from, maxBytes, async (file) => {
    await writeFile(to, await file.readFile());
    const { atime, mtime } = await file.stat();
    await utimes(to, atime, mtime);
    return true;
  });
  return copied ?? false;
}

async function withPlainFile<T>(path: string, maxBytes: number, read: (file: FileHandle) => Promise<T>) {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW).catch(() => null);
  if (file === null) return null;
  try {
    const found = await file.stat();
    return found.isFile() && found.size <= maxBytes ? await read(file) : null;
  } finally {
    await file.close();
  }
}
