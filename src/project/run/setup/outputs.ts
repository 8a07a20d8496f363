import { lstatSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { isInsideClone, lstatOrNull } from '../../../base/files/inspect.ts';
import { removeFolder } from '../../../base/files/remove.ts';
import type { Ecosystem } from '../../../ecosystems/ecosystem.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import { parentFoldersOf } from '../../../git/commit/staging/artifacts.ts';
import type { Project } from '../../read/projects.ts';

/** What a setup makes in a project may still hold a file that a later commit deletes. A new clone would not have it. */

/** A project, or the whole repository. */
export interface OutputScope {
  readonly tree: Tree;
  readonly ecosystem: Pick<Ecosystem, 'installed' | 'caches'>;
}

/** Runs `action`, and returns its result with what it has added to the project's tracked folders. */
export async function recordOutputs<T>(project: OutputScope, action: () => Promise<T>) {
  const before = await listUntracked(project);
  const result = await action();
  return { result, outputs: [...(await listUntracked(project))].filter((path) => !before.has(path)) };
}

/** Whether a file of the project was deleted or renamed since `olderRoot`. */
export const hasLostFiles = ({ tree }: OutputScope, olderRoot: Tree): boolean =>
  olderRoot.subtree(tree.folder).paths.some((path) => !tree.has(path));

/** Removes recorded outputs, unless they are tracked by now. */
export async function removeOutputs(project: OutputScope, outputs: readonly string[]): Promise<void> {
  const { tree } = project;
  const untracked = await listUntracked(project);
  for (const output of outputs.filter((path) => untracked.has(path))) {
    const path = join(tree.clone, tree.folder, output);
    if (await isInsideClone(tree.clone, dirname(path))) await removeFolder(path);
  }
}

/** Whether a tracked file was written or removed after `sinceMs`. `path` is relative to `tree`. */
export const isEdited = (tree: Tree, path: string, sinceMs: number): boolean =>
  (lstatSync(join(tree.clone, tree.folder, path), { throwIfNoEntry: false })?.ctimeMs ?? Infinity) > sinceMs;

/** Whether one of these files, or anything in one of these folders, was written after `sinceMs`. */
export async function isAnyWritten(tree: Tree, paths: readonly string[], sinceMs: number): Promise<boolean> {
  for (const path of paths) {
    const file = join(tree.clone, tree.folder, path);
    const stats = lstatOrNull(file);
    if (stats === null) continue;
    if (stats.ctimeMs > sinceMs) return true;
    const names = stats.isDirectory() ? await readdir(file).catch(() => []) : [];
    const children = names.map((name) => posix.join(path, name));
    if (await isAnyWritten(tree, children, sinceMs)) return true;
  }
  return false;
}

/** Returns the cache folders of the projects whose sources nothing has edited after `sinceMs`. */
export const listCleanCaches = (projects: readonly Project[], sinceMs: number): readonly string[] =>
  projects
    .filter(
      ({ ecosystem, tree }) => !tree.pathsMatching(ecosystem.sources).some((path) => isEdited(tree, path, sinceMs)),
    )
    .flatMap(({ ecosystem, tree }) =>
      (ecosystem.caches ?? [])
        .filter((name) => tree.subtree(name).paths.length === 0)
        .map((name) => posix.join(tree.folder, name)),
    );

/** Never descends into an untracked folder, so it is quick. Leaves out packages, and what its tool validates. */
async function listUntracked({ tree, ecosystem }: OutputScope): Promise<ReadonlySet<string>> {
  const folders = new Set(['', ...tree.paths.flatMap(parentFoldersOf)]);
  const kept = [...(ecosystem.installed ?? []), ...(ecosystem.caches ?? [])];
  const isKept = (name: string): boolean =>
    kept.some((one) => (one.startsWith('*') ? name.endsWith(one.slice(1)) : one.split('/')[0] === name));
  const untracked = new Set<string>();
  for (const folder of folders) {
    for (const name of await readdir(join(tree.clone, tree.folder, folder)).catch(() => [])) {
      const path = posix.join(folder, name);
      if (!isKept(name) && !folders.has(path) && !tree.has(path)) untracked.add(path);
    }
  }
  return untracked;
}
