/**
 * A repository's settings can make Claude Code start a program, or send its login elsewhere, and a skill can be a link to
 * the credentials. So in the login's sandbox, a read-only copy from the base commit covers each `.claude` that the CLI
 * loads. The shell edits the real one.
 */
import { copyFileSync, mkdirSync, readlinkSync, realpathSync, rmdirSync, rmSync, watch, writeFileSync } from 'node:fs';
import { basename, dirname, join, normalize, relative } from 'node:path';
import { resolveInside } from '../../../../base/files/inside.ts';
import { listEntries, lstatOrNull, realpathOrNull } from '../../../../base/files/inspect.ts';
import { resolveInCommit } from '../../../../git/commit-files.ts';
import type { Mount } from '../../../../sandbox/files/mount.ts';
import type { LaunchContext } from '../../executor.ts';
import { listFoldersDownTo } from '../../guidance.ts';
import { removeVariables } from './repository-settings.ts';

export interface SettingsFolders {
  readonly mounts: readonly Mount[];
  readonly pinnedFolders: readonly string[];
  /** False if a `.claude` cannot be covered: it is a file, or a link to no folder of the clone, or lies above the clone. */
  readonly areCovered: boolean;
  /**
   * Aborted if the agent replaces a covered folder. No mount can pin a link, and a pin does not hold against a process in
   * another mount namespace, such as a server of the setup.
   */
  readonly replaced: AbortSignal;
  /** Stops watching, and removes what the mounts needed in the clone. */
  close(): void;
}

/** `git clean` and `git stash -u` would fail to remove an empty folder that is pinned. They leave an ignored file alone. */
const placeholderName = '.issue-mesh';

/** `baseRoot` has the base commit's files at `paths`, which are relative to the clone. The copies go into `scratch`. */
export function coverSettingsFolders(
  { clone, toSandboxPath }: LaunchContext,
  paths: readonly string[],
  baseRoot: string,
  scratch: string,
): SettingsFolders {
  const placeholders: string[] = [];
  const covers = paths.flatMap((path, index) => {
    const entry = join(clone, path);
    const isPlainParent = realpathOrNull(dirname(entry)) === join(realpathSync(clone), dirname(path));
    if (!isPlainParent) return [];
    if (lstatOrNull(entry) === null) placeholders.push(addPlaceholder(entry));
    const folder = findFolder(clone, path);
    if (folder === null) return [];
    const source = join(scratch, `settings-${index}`);
    mkdirSync(source);
    copyFolder(baseRoot, join(baseRoot, path), source, []);
    removeVariables(source);
    return { entry, folder, source };
  });
  // Without `.git`, the CLI goes on to look for skills above the clone.
  const gitDir = join(clone, '.git');
  const areCovered = covers.length === paths.length && lstatOrNull(gitDir)?.isDirectory() === true;
  const pinnedFolders = [...new Set(covers.flatMap(({ folder }) => listFoldersDownTo(clone, folder).slice(1)))];
  const watched = watchEntries(areCovered ? [gitDir, ...pinnedFolders, ...covers.map(({ entry }) => entry)] : []);
  return {
    mounts: covers.map(({ folder, source }) => ({ type: 'read-only', path: toSandboxPath(folder), source })),
    pinnedFolders,
    areCovered,
    replaced: watched.signal,
    close: () => {
      watched.close();
      for (const folder of placeholders) removePlaceholder(clone, folder);
    },
  };
}

/** Returns the folder at `path`, or the one that a link there names directly. Other links may lead elsewhere in a sandbox. */
function findFolder(clone: string, path: string): string | null {
  const link = lstatOrNull(join(clone, path))?.isSymbolicLink() ? readlinkSync(join(clone, path)) : null;
  if (link !== null && normalize(link) !== link.replace(/^\.\//, '')) return null;
  const target = link === null ? path : resolveInCommit(path, link);
  if (target === null || realpathOrNull(join(clone, target)) !== join(realpathSync(clone), target)) return null;
  return lstatOrNull(join(clone, target))?.isDirectory() ? join(clone, target) : null;
}

/** Copies what links lead to, unless that lies outside `root`, or is a folder that is being copied. */
export function copyFolder(root: string, from: string, to: string, parents: readonly string[]): void {
  const folder = resolveInside(root, from);
  if (folder === null || parents.includes(folder)) return;
  mkdirSync(to, { recursive: true });
  for (const { name } of listEntries(folder)) {
    const source = resolveInside(root, join(folder, name));
    if (source === null) continue;
    if (lstatOrNull(source)?.isFile()) copyFileSync(source, join(to, name));
    else copyFolder(root, source, join(to, name), [...parents, folder]);
  }
}

function addPlaceholder(folder: string): string {
  mkdirSync(join(folder, placeholderName), { recursive: true });
  writeFileSync(join(folder, placeholderName, '.gitignore'), '*\n', { flag: 'wx' });
  return folder;
}

function removePlaceholder(clone: string, folder: string): void {
  if (findFolder(clone, relative(clone, folder)) !== folder) return;
  rmSync(join(folder, placeholderName), { recursive: true, force: true });
  if (listEntries(folder).length === 0) rmdirSync(folder);
}

function watchEntries(paths: readonly string[]) {
  const replaced = new AbortController();
  const watchers = [...new Set(paths)].map((path) => {
    const identify = (): string => `${lstatOrNull(path)?.ino} ${realpathOrNull(path)}`;
    const identity = identify();
    return watch(dirname(path), (_, name) => {
      if (name === basename(path) && identify() !== identity) replaced.abort();
    }).on('error', () => replaced.abort());
  });
  return {
    signal: replaced.signal,
    close: (): void => {
      for (const watcher of watchers) watcher.close();
    },
  };
}
