import { randomUUID } from 'node:crypto';
import type { Stats } from 'node:fs';
import { chmod, link, lstat, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import { writeFileAtomic } from '../../base/files/atomic.ts';
import { codeOf } from '../../base/retry.ts';
import { formatFileLocation, readText, TextError } from '../../base/user-input/text-file.ts';
import { HomeError } from './errors.ts';

/**
 * Replaces a file atomically, with mode 0600. After a crash it contains either the old or the new text.
 * @throws HomeError `not-writable`.
 */
export async function writeAtomically(path: string, text: string): Promise<void> {
  await writeFileAtomic(path, text).catch((cause) => {
    throw notWritableError(path, cause);
  });
}

/**
 * Creates a file atomically, with mode 0600. Returns false if it exists. If two processes race, only one succeeds.
 * @throws HomeError `not-writable`.
 */
export async function createAtomically(path: string, text: string): Promise<boolean> {
  try {
    await writeFileAtomic(path, text, { moveIntoPlace: link }).catch((error) => {
      if (!noHardLinkCodes.has(codeOf(error))) throw error;
      return writeFile(path, text, { flag: 'wx', mode: 0o600, flush: true });
    });
    return true;
  } catch (cause) {
    if (codeOf(cause) === 'EEXIST') return false;
    throw notWritableError(path, cause);
  }
}

/** Error codes from file systems without hard links, such as FAT. A file is created in place there. */
const noHardLinkCodes = new Set<unknown>(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']);

function notWritableError(path: string, cause: unknown): HomeError {
  const message = `${path} cannot be written (${messageOf(cause)}): ${diskErrorAdvice(codeOf(cause))}`;
  return new HomeError('not-writable', path, message, { cause });
}

const diskAdviceByCode: Readonly<Record<string, string>> = {
  ENOSPC: 'free some space on that disk (`df -h`, `df -i`)',
  EDQUOT: 'free some of your quota on that disk',
  EMFILE: 'allow more open files (`ulimit -n`)',
  ENFILE: 'end programs that have many files open',
  EROFS: 'the disk is read-only now, perhaps because it fails (`dmesg`)',
};

/** Returns advice that tells the user how to fix a failed write, given its error code. */
export const diskErrorAdvice = (code: unknown): string =>
  diskAdviceByCode[String(code)] ?? 'check the owner of its folder, and the disk';

/** A peer that has stopped on a full disk waits for this much free space. With less, it would soon fail again. */
export const minFreeBytesForPeer = 64 * 2 ** 20;

const probeBytes = 1024 ** 2;

/** Writes a test file into the folder. Returns the error code on failure, or null on success. */
export async function probeWriteError(folder: string): Promise<string | null> {
  const probePath = join(folder, `${randomUUID()}.tmp`);
  try {
    await writeFile(probePath, Buffer.alloc(probeBytes), { flush: true });
    return null;
  } catch (error) {
    return String(codeOf(error));
  } finally {
    await rm(probePath, { force: true }).catch(() => {});
  }
}

/** Maximum size of a state file that is read into memory. Real files are far smaller. */
const maxFileBytes = 1024 * 1024;

/**
 * Reads a text file in the peer's state folder. A user may have edited the file. Returns null if it does not exist.
 * @throws HomeError `not-readable`.
 */
export async function readIfExists(path: string): Promise<string | null> {
  try {
    return await readText(path, { maxBytes: maxFileBytes });
  } catch (cause) {
    if (!(cause instanceof TextError)) throw cause;
    if (cause.code === 'ENOENT') return null;
    const message = `${formatFileLocation(path, cause.line)} cannot be read (${cause.message}): ${await readErrorAdvice(path, cause)}`;
    throw new HomeError('not-readable', path, message, { cause });
  }
}

async function readErrorAdvice(path: string, { code }: TextError): Promise<string> {
  if (code === null) return 'correct the file, or move it away';
  const stats = code === 'EACCES' ? await lstat(path).catch(() => null) : null;
  return stats === null ? 'make it readable for your user' : permissionAdvice(stats, dirname(path));
}

/**
 * Returns advice with the shell command that fixes a permission error. The command covers the whole folder, because
 * `sudo peer start` or a restored backup affects many files.
 */
export const permissionAdvice = ({ uid }: Stats, folder: string): string =>
  `run \`${uid === process.getuid?.() ? 'chmod -R u+rwX' : 'sudo chown -R "$USER"'} ${shellQuote(folder)}\``;

/** Reads a non-essential file. Returns null if the file is missing, corrupt or unreadable. */
export const tryReadFile = (path: string): Promise<string | null> => readIfExists(path).catch(() => null);

/**
 * Reads a file that contains a key, and restricts its mode to 0600 because it may have been copied here by hand. A
 * failed chmod is ignored: some file systems have no permissions.
 */
export async function readSecret(path: string): Promise<string | null> {
  const text = await readIfExists(path);
  if (text === null) return null;
  if (((await stat(path)).mode & 0o077) !== 0) await chmod(path, 0o600).catch(() => {});
  return text;
}
