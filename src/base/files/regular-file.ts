import { constants } from 'node:fs';
import { type FileHandle, open, utimes, writeFile } from 'node:fs/promises';

/**
 * Reads a file that an untrusted process may have created. Returns null unless it is a regular file of at most
 * `maxBytes`: reading a pipe could block forever, and a symlink could point to any other file.
 */
export const readRegularFile = (path: string, maxBytes: number): Promise<string | null> =>
  withRegularFile(path, maxBytes, (file) => file.readFile('utf8'));

export const readRegularBytes = (path: string, maxBytes: number): Promise<Buffer | null> =>
  withRegularFile(path, maxBytes, (file) => file.readFile());

/**
 * Copies an untrusted file and preserves its timestamps. Returns false unless it is a regular file of at most
 * `maxBytes`.
 */
export async function copyRegularFile(from: string, to: string, maxBytes: number): Promise<boolean> {
  const copied = await withRegularFile(from, maxBytes, async (file) => {
    await writeFile(to, await file.readFile());
    const { atime, mtime } = await file.stat();
    await utimes(to, atime, mtime);
    return true;
  });
  return copied ?? false;
}

async function withRegularFile<T>(path: string, maxBytes: number, read: (file: FileHandle) => Promise<T>) {
  await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW).catch(
    () => null,
  );
  if (file === null) return null;
  const stats = await file.stat();
  return stats.isFile() && stats.size <= maxBytes ? await read(file) : null;
}
