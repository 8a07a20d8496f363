import { constants, existsSync } from 'node:fs';
import { type FileHandle, open, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { lstatOrNull } from '../../base/files/inspect.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { gitOutput } from '../git-queries.ts';
import { initBare } from '../remote/mirror.ts';

export interface FolderRequest {
  /** The peer's private bare repository. Created if it does not exist. */
  readonly gitDir: string;
  readonly base: CommitId;
  /** The agent's session or output. */
  readonly folder: string;
  /** A temporary folder that only the peer can access. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/** A fixed author and date, so the same files give the same commit. */
const author = 'session <session@localhost> 0 +0000';
const header = `commit refs/mesh/folder\nmark :1\nauthor ${author}\ncommitter ${author}\ndata 8\nsession\n`;
/** After a `reset` without a commit, git writes no ref. */
const footer = '\nreset refs/mesh/folder\n\nget-mark :1\n';

/** git would start another program to unpack a small pack. The repository is temporary, so it needs no fsync. */
const importSettings = [
  ['fastimport.unpackLimit', '0'],
  ['core.fsync', 'none'],
] as const;

/**
 * Commits a folder's files byte for byte: the same files give the same commit. Returns null if there are no files, or more
 * than any checkpoint holds. Omits symlinks and nested repositories, because a process could later write through them to a
 * path outside the folder.
 */
export async function commitFolder({ gitDir, base, folder, scratch, signal }: FolderRequest): Promise<CommitId | null> {
  const paths = lstatOrNull(folder)?.isDirectory() ? await listFiles(folder, '') : [];
  const bytes = paths.reduce((sum, path) => sum + (lstatOrNull(join(folder, path))?.size ?? 0), 0);
  if (paths.length === 0 || bytes > Limits.finishedCheckpoint) return null;
  if (!existsSync(gitDir)) await initBare(gitDir, base);
  const inputFile = join(scratch, 'folder-import');
  try {
    await using input = await open(inputFile, 'w');
    await input.writeFile(header);
    for (const path of paths) await appendFile(input, folder, path, signal);
    await input.writeFile(footer);
    const options = { gitDir, settings: importSettings, inputFile, signal };
    return commitIdSchema.parse(await gitOutput(['fast-import', '--quiet', '--depth=0'], options));
  } finally {
    // Half a copy would keep a full disk full, and cost the work too.
    await rm(inputFile, { force: true });
  }
}

/**
 * git refuses to unpack a name that means `.git` on some file system, such as `GIT~1` or `.git.`. Node cannot open a file
 * whose name is not UTF-8.
 */
const isValidName = (name: string): boolean =>
  !/(?:^|\\)(?:\.git|git~1)[. ]*(?:$|[:\\])|\uFFFD/i.test(name.replaceAll(/\p{Cf}/gu, ''));

/** Lists the regular files below `prefix`, which is empty or ends with a slash. */
async function listFiles(root: string, prefix: string): Promise<readonly string[]> {
  const entries = await readdir(join(root, prefix), { withFileTypes: true }).catch(() => []);
  if (prefix !== '' && entries.some(({ name }) => name === '.git')) return [];
  const paths: (readonly string[])[] = [];
  for (const entry of entries.filter(({ name }) => isValidName(name))) {
    if (entry.isFile()) paths.push([prefix + entry.name]);
    else if (entry.isDirectory()) paths.push(await listFiles(root, `${prefix}${entry.name}/`));
  }
  return paths.flat();
}

const chunkBytes = 1024 ** 2;

async function appendFile(input: FileHandle, root: string, path: string, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  await using file = await open(join(root, path), constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  const stats = await file.stat();
  // The file may have been replaced since it was listed.
  if (!stats.isFile()) return;
  const quotedPath = `"${path.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
  await input.writeFile(`M ${stats.mode & 0o100 ? '100755' : '100644'} inline ${quotedPath}\ndata ${stats.size}\n`);
  const chunk = Buffer.allocUnsafe(Math.min(stats.size, chunkBytes));
  for (let remaining = stats.size; remaining > 0;) {
    const { bytesRead } = await file.read(chunk, 0, Math.min(remaining, chunk.length));
    if (bytesRead === 0) throw new Error(`${path} has changed while it was saved`);
    await input.writeFile(chunk.subarray(0, bytesRead));
    remaining -= bytesRead;
  }
  await input.writeFile('\n');
}
