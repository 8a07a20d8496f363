import { randomUUID } from 'node:crypto';
import type { Stats } from 'node:fs';
import { chmod, link, lstat, open, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { quoted } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import { placeText, readText, type Text, TextError } from '../../base/typed/text-file.ts';
import { HomeError } from './errors.ts';

/**
 * Replaces the file as a whole. After a crash it contains either the old or the new text. Mode 0600.
 * @throws HomeError `not-writable`.
 */
export async function writeAtomically(path: string, text: string): Promise<void> {
  await viaTemporary(path, text, (temporary) => rename(temporary, path));
}

/**
 * Creates the file as a whole, or returns false if it exists. If two processes try, one of them succeeds. Mode 0600.
 * @throws HomeError `not-writable`.
 */
export async function createAtomically(path: string, text: string): Promise<boolean> {
  try {
    await viaTemporary(path, text, (temporary) => link(temporary, path));
    return true;
  } catch (error) {
    if (!(error instanceof HomeError)) throw error;
    const code = codeOf(error.cause);
    if (code === 'EEXIST') return false;
    if (!noLinks.has(code)) throw error;
    return createInPlace(path, text);
  }
}

/** The errors of file systems without hard links, such as FAT and some network drives. */
const noLinks = new Set<unknown>(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']);

async function createInPlace(path: string, text: string): Promise<boolean> {
  try {
    await writeFile(path, text, { flag: 'wx', mode: 0o600, flush: true });
    return true;
  } catch (cause) {
    if (codeOf(cause) === 'EEXIST') return false;
    throw notWritable(path, cause);
  }
}

async function viaTemporary(path: string, text: string, put: (temporary: string) => Promise<void>): Promise<void> {
  const temporary = `${path}.${randomUUID()}.tmp`;
  try {
    const file = await open(temporary, 'wx', 0o600);
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await put(temporary);
    await syncFolder(dirname(path));
  } catch (cause) {
    throw notWritable(path, cause);
  } finally {
    await rm(temporary, { force: true });
  }
}

function notWritable(path: string, cause: unknown): HomeError {
  const message = `${path} cannot be written (${messageOf(cause)}): ${diskFix(codeOf(cause))}`;
  return new HomeError('not-writable', path, message, { cause });
}

const diskFixes: Readonly<Record<string, string>> = {
  ENOSPC: 'free some space on that disk (`df -h`, `df -i`)',
  EDQUOT: 'free some of your quota on that disk',
  EMFILE: 'allow more open files (`ulimit -n`)',
  ENFILE: 'end programs that have many files open',
  EROFS: 'the disk is read-only now, perhaps because it fails (`dmesg`)',
};

/** What a person can do about this error of the system, which has refused to write a file. */
export const diskFix = (code: unknown): string =>
  diskFixes[String(code)] ?? 'check the owner of its folder, and the disk';

const probeBytes = 1024 ** 2;

/** Writes a file there. Returns the code of the error if the system refuses, else null. */
export async function whyUnwritable(folder: string): Promise<string | null> {
  const probe = join(folder, `${randomUUID()}.tmp`);
  try {
    await writeFile(probe, Buffer.alloc(probeBytes), { flush: true });
    return null;
  } catch (error) {
    return String(codeOf(error));
  } finally {
    await rm(probe, { force: true }).catch(() => {});
  }
}

/** Makes new file names in a folder durable. */
export async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** No file of the state folder that is read as a whole comes near this size. */
const largestFile = 1024 * 1024;

/**
 * A text of the state folder, or null if there is no such file. People may have written it.
 * @throws HomeError `not-readable`.
 */
export async function textIfThere(path: string): Promise<Text | null> {
  try {
    return await readText(path, { limit: largestFile });
  } catch (cause) {
    if (!(cause instanceof TextError)) throw cause;
    if (cause.code === 'ENOENT') return null;
    const message = `${placeText(path, cause.line)} cannot be read (${cause.message}): ${await readFix(path, cause)}`;
    throw new HomeError('not-readable', path, message, { cause });
  }
}

async function readFix(path: string, { code }: TextError): Promise<string> {
  if (code === null) return 'correct the file, or move it away';
  const found = code === 'EACCES' ? await lstat(path).catch(() => null) : null;
  return found === null ? 'make it readable for your user' : accessFix(found, dirname(path));
}

/**
 * One `sudo peer start`, or a restored backup, leaves many files in the state folder that this user may not open. `found`
 * is one of them, and the command is for all.
 */
export const accessFix = ({ uid }: Stats, folder: string): string =>
  `run \`${uid === process.getuid?.() ? 'chmod -R u+rwX' : 'sudo chown -R "$USER"'} ${quoted(folder)}\``;

export const readIfThere = async (path: string): Promise<string | null> => (await textIfThere(path))?.text ?? null;

/** For a file that the peer can do without: null also if it is damaged or cannot be read. The next write replaces it. */
export const readIfIntact = (path: string): Promise<string | null> => readIfThere(path).catch(() => null);

/**
 * Reads a file that contains a key. First removes the access of other users, since the file may have been copied here
 * by hand. On file systems without permissions that has no effect, and the file is read anyway.
 */
export async function readSecret(path: string): Promise<string | null> {
  const text = await readIfThere(path);
  if (text === null) return null;
  if (((await stat(path)).mode & 0o077) !== 0) await chmod(path, 0o600).catch(() => {});
  return text;
}

export const codeOf = (error: unknown): unknown => (error instanceof Error && 'code' in error ? error.code : undefined);

/** The free space on the folder's disk. */
export async function freeBytesIn(folder: string): Promise<number> {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
}
