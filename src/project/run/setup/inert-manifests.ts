import { mkdir, mkdtemp, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isInsideClone } from '../../../base/files/inspect.ts';
import { cleanUp, removeFolder } from '../../../base/files/remove.ts';

/**
 * Runs an install while `manifests` stand in for tracked files, by their path in the clone. No package manager has an
 * option that runs the dependencies' scripts without the project's own. The real files wait below `scratchDir`, which
 * commands cannot write to, and return with their inodes and times.
 */
export async function withInertManifests<T>(
  { clone, scratchDir }: { readonly clone: string; readonly scratchDir: string },
  manifests: Readonly<Record<string, string>>,
  install: () => Promise<T>,
): Promise<T> {
  if (Object.keys(manifests).length === 0) return install();
  await mkdir(scratchDir, { recursive: true, mode: 0o700 });
  const parkingDir = await mkdtemp(join(scratchDir, 'manifests-'));
  const parked = new Map<string, string>();
  try {
    for (const [path, text] of Object.entries(manifests)) {
      const [file, parkedFile] = [join(clone, path), join(parkingDir, `${parked.size}`)];
      if (!(await isInsideClone(clone, dirname(file)))) continue;
      await rename(file, parkedFile);
      parked.set(file, parkedFile);
      await writeFile(file, text, { flag: 'wx' });
    }
    return await install();
  } finally {
    for (const [file, parkedFile] of parked) {
      if (!(await isInsideClone(clone, dirname(file)))) continue;
      await removeFolder(file);
      await mkdir(dirname(file), { recursive: true });
      await rename(parkedFile, file);
    }
    await cleanUp(parkingDir);
  }
}
