import { link, lstat, mkdir, mkdtemp, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { WorkspaceError } from '../errors.ts';

/** A folder of loose objects such as `5f`, or the folder of packs. */
const objectFolder = /^(?:[0-9a-f]{2}|pack)$/;
const objectFile = /^(?:[0-9a-f]{38}|[0-9a-f]{62}|pack-[0-9a-f]+\.(?:pack|idx))$/;

/**
 * Returns environment variables with which git can read the objects of a repository that an agent could write to. Call
 * it only when no process is running there.
 *
 * With `alternates` or a link, the agent could make the repository refer to objects of another one, which the peer can
 * read and the agent cannot. So this creates a folder in `scratch` with only the plain object files. Their content is
 * not checked yet.
 *
 * @throws WorkspaceError `bad-result` if there is a link instead of a file or folder.
 */
export async function borrowObjects(gitDir: string, scratch: string): Promise<Record<string, string>> {
  const objects = join(gitDir, 'objects');
  if ((await lstat(objects).catch(() => null)) === null) return {};
  const own = await mkdtemp(join(scratch, 'objects-'));
  for (const folder of [gitDir, objects]) await requireFolder(folder);
  for (const name of await readdir(objects)) {
    if (objectFolder.test(name)) await linkFiles(join(objects, name), join(own, name));
  }
  // Quoted, because the variable is a list of paths separated by `:`.
  return { GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(own) };
}

export function borrowAll(...borrowed: readonly Readonly<Record<string, string>>[]): Record<string, string> {
  return { GIT_ALTERNATE_OBJECT_DIRECTORIES: borrowed.flatMap((one) => Object.values(one)).join(':') };
}

/** Uses hard links. Both folders are in the attempt's folder, and therefore on the same disk. */
async function linkFiles(from: string, to: string): Promise<void> {
  await requireFolder(from);
  await mkdir(to);
  for (const entry of await readdir(from, { withFileTypes: true })) {
    if (!objectFile.test(entry.name)) continue;
    if (!entry.isFile()) throw noPlain('file', join(from, entry.name));
    await link(join(from, entry.name), join(to, entry.name));
  }
}

async function requireFolder(path: string): Promise<void> {
  if (!(await lstat(path).catch(() => null))?.isDirectory()) throw noPlain('folder', path);
}

const noPlain = (what: 'file' | 'folder', path: string): WorkspaceError =>
  new WorkspaceError(
    'bad-result',
    `the agent's repository has something else in the place of a plain ${what}: ${basename(path)}`,
  );
