import { randomUUID } from 'node:crypto';
import { closeSync, existsSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';

interface AtomicWriteOptions {
  /** With `link`, the write fails if the file exists. */
  readonly moveIntoPlace?: (tempPath: string, path: string) => Promise<void>;
  /** A file with a single writer can use a fixed name, so that killed processes leave at most one such file. */
  readonly tempPath?: string;
}

const privateAndDurable = { mode: 0o600, flush: true };
const uniqueTempPath = (path: string): string => `${path}.${randomUUID()}.tmp`;

/** Writes a file with mode 0600. After a crash it contains either the old or the new text. */
export async function writeFileAtomic(
  path: string,
  text: string | Uint8Array,
  { moveIntoPlace = rename, tempPath = uniqueTempPath(path) }: AtomicWriteOptions = {},
): Promise<void> {
  try {
    await writeFile(tempPath, text, privateAndDurable);
    await moveIntoPlace(tempPath, path);
    await syncToDisk(dirname(path));
  } finally {
    if (existsSync(tempPath)) await rm(tempPath, { force: true });
  }
}

/** For a read-modify-write, in the middle of which no other code may run. */
export function writeFileAtomicSync(path: string, text: string): void {
  const tempPath = `${path}.${process.pid}.new`;
  writeFileSync(tempPath, text, privateAndDurable);
  renameSync(tempPath, path);
  const folder = openSync(dirname(path), 'r');
  fsyncSync(folder);
  closeSync(folder);
}

/** Makes the content of a file durable, or the new entries of a folder. */
export async function syncToDisk(path: string): Promise<void> {
  await using file = await open(path);
  await file.sync();
}
