import { readdirSync } from 'node:fs';
import { link, mkdir, mkdtemp, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { lstatOrNull } from '../../base/files/inspect.ts';
import { WorkspaceError } from '../errors.ts';

/** Matches a folder of loose objects, such as `5f`, or the `pack` folder. */
const objectFolderPattern = /^(?:[0-9a-f]{2}|pack)$/;
const objectFilePattern = /^(?:[0-9a-f]{38}|[0-9a-f]{62}|pack-[0-9a-f]+\.(?:pack|idx))$/;

/**
 * Returns environment variables that let git read the objects of an untrusted repository, such as an agent's clone.
 * There are none if it has no objects of its own. The checks assume that no process is running in that repository.
 *
 * Through `alternates` or a symlink, the agent could point the repository at objects that only the peer may read. To
 * prevent that, git sees only a new folder in `scratch` with hard links to the regular object files. The content of the
 * objects is not verified here.
 *
 * @throws WorkspaceError `bad-result` if a file or folder has been replaced with a symlink.
 */
export async function borrowObjects(gitDir: string, scratch: string): Promise<Record<string, string>> {
  const objectsDir = join(gitDir, 'objects');
  if (lstatOrNull(objectsDir) === null) return {};
  for (const folder of [gitDir, objectsDir]) assertRealFolder(folder);
  const names = readdirSync(objectsDir).filter((name) => objectFolderPattern.test(name));
  for (const name of names) assertRealFolder(join(objectsDir, name));
  if (names.every((name) => readdirSync(join(objectsDir, name)).length === 0)) return {};
  const safeObjectsDir = await mkdtemp(join(scratch, 'objects-'));
  for (const name of names) await linkFiles(join(objectsDir, name), join(safeObjectsDir, name));
  // Quote the path: git would otherwise split it at each `:`.
  return { GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(safeObjectsDir) };
}

/** Hard-links the object files. Both folders are inside the attempt's folder, so they are on the same file system. */
async function linkFiles(from: string, to: string): Promise<void> {
  await mkdir(to);
  for (const entry of await readdir(from, { withFileTypes: true })) {
    if (!objectFilePattern.test(entry.name)) continue;
    if (!entry.isFile()) throw notRegularError('file', join(from, entry.name));
    await link(join(from, entry.name), join(to, entry.name));
  }
}

function assertRealFolder(path: string): void {
  if (!lstatOrNull(path)?.isDirectory()) throw notRegularError('folder', path);
}

const notRegularError = (kind: 'file' | 'folder', path: string): WorkspaceError =>
  new WorkspaceError(
    'bad-result',
    `the agent's repository has something else in the place of a plain ${kind}: ${basename(path)}`,
  );
