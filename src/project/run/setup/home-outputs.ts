/**
 * A command that downloads into an unknown cache folder may also build the repository's code there. Whatever it can make
 * again without the setup's network is no download, so a check must not keep it.
 */
import { mkdir, mkdtemp, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isInsideClone, listEntries, lstatOrNull } from '../../../base/files/inspect.ts';
import { removeFolder } from '../../../base/files/remove.ts';

/** Each probe runs the command once. */
const maxProbes = 8;

/** Probes `paths` breadth-first. They are relative to `home`. `runOffline` returns whether the command has succeeded. */
export async function findHomeOutputs(home: string, paths: readonly string[], runOffline: () => Promise<boolean>) {
  const queue = [...paths];
  const outputs: string[] = [];
  let hasSucceeded = true;
  for (const [index, path] of queue.entries()) {
    if (index === maxProbes) break;
    await withoutPath(home, join(home, path), async () => {
      hasSucceeded = await runOffline();
      if (hasSucceeded && hasContent(join(home, path))) outputs.push(path);
    });
    if (!hasSucceeded) queue.push(...listBranches(home, path));
  }
  // Later steps need what the command leaves in the clone.
  if (!hasSucceeded) await runOffline();
  return outputs;
}

/** Lists the entries of the first folder that has several. A single entry would give the same result as its folder. */
function listBranches(home: string, path: string): readonly string[] {
  if (!lstatOrNull(join(home, path))?.isDirectory()) return [];
  const children = listEntries(join(home, path)).map(({ name }) => `${path}/${name}`);
  return children.length > 1 ? children : children.flatMap((child) => listBranches(home, child));
}

/** A download whose failure is ignored may leave an empty file or folder. */
function hasContent(path: string): boolean {
  const stats = lstatOrNull(path);
  if (stats?.isDirectory()) return listEntries(path).some(({ name }) => hasContent(join(path, name)));
  return (stats?.size ?? 0) > 0;
}

async function withoutPath(home: string, path: string, action: () => Promise<void>): Promise<void> {
  // The command may have replaced a parent folder with a link to the user's own files.
  const isInHome = () => isInsideClone(home, dirname(path));
  if (!(await isInHome())) return;
  const backupDir = await mkdtemp(`${home}-probe-`);
  const backup = join(backupDir, 'entry');
  try {
    // A read-only folder, such as one of Go's modules, cannot be moved.
    if ((await rename(path, backup).catch(() => 'failed')) === 'failed') return;
    await action();
    if (!(await isInHome())) return;
    await removeFolder(path);
    await mkdir(dirname(path), { recursive: true });
    await rename(backup, path);
  } finally {
    await removeFolder(backupDir);
  }
}
