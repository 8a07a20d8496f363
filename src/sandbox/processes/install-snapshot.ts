import { existsSync, readFileSync } from 'node:fs';
import { copyFile, link, mkdir, readdir } from 'node:fs/promises';
import { registerHooks } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanUp } from '../../base/files/remove.ts';

/** The folder of this module. In a build, it contains all files of issue-mesh. */
const installDir = import.meta.dirname;
const isBuilt = import.meta.url.endsWith('.js');

let snapshotDir: string | null = null;

/**
 * Snapshots the installed issue-mesh files into `folder` for the lifetime of the process. A peer loads modules and
 * starts scripts on demand, and an update may replace or remove those files at any time.
 */
export async function snapshotInstalledFiles(folder: string): Promise<void> {
  if (!isBuilt || snapshotDir !== null) return;
  try {
    snapshotDir = await createSnapshot(folder);
  } catch {
    // The disk may be full. Continue without a snapshot, which is needed only if issue-mesh is updated while the peer
    // runs.
    return cleanUp(folder);
  }
  registerSnapshotLoader(snapshotDir);
}

async function createSnapshot(folder: string): Promise<string> {
  const distDir = join(folder, 'dist');
  for (const file of await readdir(installDir, { recursive: true, withFileTypes: true })) {
    if (!file.isFile()) continue;
    const path = join(file.parentPath, file.name);
    const snapshotPath = join(distDir, relative(installDir, path));
    await mkdir(dirname(snapshotPath), { recursive: true });
    // Prefer a hard link, which takes no space. Fall back to a copy across disks or for files of another owner.
    await link(path, snapshotPath).catch(() => copyFile(path, snapshotPath));
  }
  // package.json marks the files as ES modules.
  await copyFile(join(installDir, '..', 'package.json'), join(folder, 'package.json'));
  return distDir;
}

/** Maps the original path of an installed file or folder to its snapshot, if there is one. */
export function resolveInstalledFile(path: string): string {
  const snapshotPath = snapshotDir === null ? path : join(snapshotDir, relative(installDir, path));
  // Fall back to the original: the snapshot is in a temporary folder, which may be deleted while the peer runs.
  return existsSync(snapshotPath) ? snapshotPath : path;
}

/**
 * Installs module hooks that load a module from the snapshot if its original file is gone. Modules keep their URLs, so
 * no module is loaded twice.
 */
function registerSnapshotLoader(folder: string): void {
  const isInstalledModule = (url: string | undefined): boolean =>
    url?.startsWith('file:') === true && dirname(fileURLToPath(url)) === installDir;
  registerHooks({
    resolve: (specifier, context, next) => {
      if (!specifier.startsWith('./') || !isInstalledModule(context.parentURL)) return next(specifier, context);
      return { url: new URL(specifier, context.parentURL).href, format: 'module', shortCircuit: true };
    },
    load: (url, context, next) => {
      if (!isInstalledModule(url) || existsSync(fileURLToPath(url))) return next(url, context);
      const source = readFileSync(join(folder, relative(installDir, fileURLToPath(url))));
      return { format: 'module', source, shortCircuit: true };
    },
  });
}
