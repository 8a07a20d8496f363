import { link, lstat, mkdir, mkdtemp, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { WorkspaceError } from '../errors.ts';

/** Matches a folder of loose objects, such as `5f`, or the `pack` folder. */
const objectFolderPattern = /^(?:[0-9a-f]{2}|pack)$/;
const objectFilePattern = /^(?:[0-9a-f]{38}|[0-9a-f]{62}|pack-[0-9a-f]+\.(?:pack|idx))$/;

/**
 * Returns environment variables that let git read the objects of a repository that an agent could write to. Call this
 * only when no process is running there.
 *
 * Through `alternates` or a symlink, the agent could point the repository at objects that the peer can read but the
 * agent cannot. So this creates a folder in `scratch` that holds only the regular object files. Their content is not
 * verified yet.
 *
 * @throws WorkspaceError `bad-result` if a file or folder has been replaced with a symlink.
 */
export async function borrowObjects(gitDir: string, scratch: string): Promise<Record<string, string>> {
  const objects = join(gitDir, 'objects');
  if ((await lstat(objects).catch(() => null)) === null) return {};
  const safeObjectsDir = await mkdtemp(join(scratch, 'objects-'));
  for (const folder of [gitDir, objects]) await requireFolder(folder);
  for (const name of await readdir(objects)) {
    if (objectFolderPattern.test(name)) await linkFiles(join(objects, name), join(safeObjectsDir, name));
  }
  // Quoted, because the variable is a list of paths separated by `:`.
  return { GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(safeObjectsDir) };
}

/** Merges several results of `borrowObjects`. */
export function mergeBorrowed(...borrowed: readonly Readonly<Record<string, string>>[]): Record<string, string> {
  return { GIT_ALTERNATE_OBJECT_DIRECTORIES: borrowed.flatMap((env) => Object.values(env)).join(':') };
}

/** Hard-links the object files. Both folders are inside the attempt's folder, so they are on the same file system. */
async function linkFiles(from: string, to: string): Promise<void> {
  await requireFolder(from);
  await mkdir(to);
  for (const entry of await readdir(from, { withFileTypes: true })) {
    if (!objectFilePattern.test(entry.name)) continue;
    if (!entry.isFile()) throw notRegularError('file', join(from, entry.name));
    await link(join(from, entry.name), join(to, entry.name));
  }
}

async function requireFolder(path: string): Promise<void> {
  if (!(await lstat(path).catch(() => null))?.isDirectory()) throw notRegularError('folder', path);
}

const notRegularError = (kind: 'file' | 'folder', path: string): WorkspaceError =>
  new WorkspaceError(
    'bad-result',
    `the agent's repository has something else in the place of a plain ${kind}: ${basename(path)}`,
  );
