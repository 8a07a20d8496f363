import { readdir, readlink, realpath } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { clearWayInside } from '../../base/files/inside.ts';
import { realpathOrNull } from '../../base/files/inspect.ts';
import { SandboxError } from '../sandbox.ts';
import type { Mount } from './mount.ts';

export interface SharedFiles {
  readonly roots: readonly string[];
  /** The entries below the roots that must stay hidden. */
  readonly hiddenPaths: readonly string[];
}

/** The host files that an agent can see in addition to the system files. Everything else is hidden. */
interface VisibleFilesOptions {
  /** The user's home folder. Agents see `sandboxHome` in its place. */
  readonly userHome: string;
  readonly sandboxHome: string;
  /** The peer's state folder, which is always hidden. */
  readonly peerHome: string;
  readonly tools: SharedFiles;
  /** These are shared whole, even if they contain something that `tools` hides. */
  readonly readablePaths: readonly string[];
  readonly writablePaths: readonly string[];
}

export const visibleFileMounts = async (options: VisibleFilesOptions): Promise<readonly Mount[]> => [
  ...(await pathAliases(options.peerHome)).map((path): Mount => ({ type: 'empty', path })),
  ...(await pathAliases(options.userHome)).map(
    (path): Mount => ({ type: 'writable', path, source: options.sandboxHome }),
  ),
  ...(await toolMounts(await exceptWithin(options.tools, [...options.readablePaths, ...options.writablePaths]))),
  ...(await Promise.all(options.readablePaths.map((path) => bindMounts('read-only', path)))).flat(),
  ...(await Promise.all(options.writablePaths.map((path) => bindMounts('writable', path)))).flat(),
];

/** Stops hiding what lies in the given paths. */
export async function exceptWithin(files: SharedFiles, paths: readonly string[]): Promise<SharedFiles> {
  const aliases = (await Promise.all(paths.map(pathAliases))).flat();
  return { ...files, hiddenPaths: files.hiddenPaths.filter((path) => !aliases.some((one) => isWithin(path, one))) };
}

/** Builds each folder that has hidden entries anew without them. An unreadable file in their place would stop Maven. */
async function toolMounts({ roots, hiddenPaths }: SharedFiles): Promise<readonly Mount[]> {
  const rebuiltFolders = new Set(hiddenPaths.map(dirname));
  const wholeRoots = roots.filter((root) => !rebuiltFolders.has(root));
  const mounts = (await Promise.all(wholeRoots.map((root) => bindMounts('read-only', root)))).flat();
  for (const folder of rebuiltFolders) {
    mounts.push({ type: 'empty', path: folder });
    for (const entry of await readdir(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (hiddenPaths.includes(path) || rebuiltFolders.has(path) || wholeRoots.includes(path)) continue;
      const target = entry.isSymbolicLink() ? await readlink(path) : null;
      mounts.push(target === null ? { type: 'read-only', path, source: path } : { type: 'link', path, target });
    }
  }
  return mounts;
}

/** Returns the host paths that the mounts expose. */
export const mountSources = (mounts: readonly Mount[]): readonly string[] =>
  mounts.flatMap((mount) => ('source' in mount ? [mount.source] : []));

export const isWithin = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);

export const tryRealpath = async (path: string): Promise<string> => realpathOrNull(path) ?? path;
const pathAliases = async (path: string): Promise<readonly string[]> => [...new Set([await tryRealpath(path), path])];

/**
 * Converts mounts to bubblewrap arguments, parents before children. If two mounts have the same path, the later mount
 * wins.
 */
export function mountArgs(mounts: readonly Mount[]): readonly string[] {
  const sortedMounts = mounts.toSorted((a, b) => depthOf(a.path) - depthOf(b.path));
  return sortedMounts.filter((mount) => !isVisibleSymlink(mount, sortedMounts)).flatMap(toBubblewrapArgs);
}

/**
 * Whether the mount's path is a symlink that the sandbox already sees through a mounted parent folder. Such a mount
 * must be skipped, because bubblewrap 0.12 cannot mount over a symlink. Skipping is safe, because the symlink's target
 * is mounted separately.
 */
function isVisibleSymlink(mount: Mount, sortedMounts: readonly Mount[]): boolean {
  if (!('isLinked' in mount)) return false;
  const parentMount = sortedMounts.findLast(({ path }) => mount.path.startsWith(path === '/' ? path : `${path}/`));
  return parentMount !== undefined && 'source' in parentMount && parentMount.source === parentMount.path;
}

/**
 * Removes the links that earlier commands have left on the way to a mount point, in the folders below `stateDir`.
 * Bubblewrap before 0.12, also Ubuntu's, follows such a link while it can still see the host's files, and creates the mount
 * point there (CVE-2026-87766). Servers of earlier commands must stay suspended until `onMounted`.
 */
export function clearMountPoints(mounts: readonly Mount[], stateDir: string): void {
  const sortedMounts = mounts.toSorted((a, b) => depthOf(a.path) - depthOf(b.path));
  for (const { path } of sortedMounts) {
    const parent = sortedMounts.findLast((other) => path.startsWith(`${other.path}/`));
    if (parent?.type === 'writable' && isWithin(parent.source, stateDir))
      clearWayInside(parent.source, relative(parent.path, path));
  }
}

const depthOf = (path: string): number => path.split('/').filter((part) => part !== '').length;

function toBubblewrapArgs(mount: Mount): readonly string[] {
  switch (mount.type) {
    case 'read-only':
      return ['--ro-bind', mount.source, mount.path];
    case 'writable':
      return ['--bind', mount.source, mount.path];
    case 'device':
      return ['--dev-bind', mount.source, mount.path];
    case 'link':
      return ['--symlink', mount.target, mount.path];
    case 'empty':
      return ['--tmpfs', mount.path];
    case 'masked':
      return ['--ro-bind', '/dev/null', mount.path];
    case 'proc':
      return ['--proc', mount.path];
    case 'dev':
      return ['--dev', mount.path];
  }
}

/**
 * Returns bind mounts for `path`, at its real path and, if that differs, also at the given path.
 * @throws SandboxError if the path does not exist.
 */
export async function bindMounts(type: 'read-only' | 'writable', path: string): Promise<readonly Mount[]> {
  const source =
    realpathOrNull(path) ??
    (await realpath(path).catch((error: Error) => {
      throw new SandboxError(`the sandbox needs ${path}, which cannot be read: ${error.message}`);
    }));
  const realMount = { type, path: source, source };
  return path === source ? [realMount] : [realMount, { type, path, source, isLinked: true }];
}
