import { realpath } from 'node:fs/promises';
import { SandboxError } from '../sandbox.ts';

/** One mount in the sandbox's file system. */
export type Mount =
  | {
      readonly type: 'read-only' | 'writable';
      readonly path: string;
      readonly source: string;
      /** Set if `path` resolves to `source` through symlinks on the host. */
      readonly isLinked?: true;
    }
  | { readonly type: 'link'; readonly path: string; readonly target: string }
  /** An empty folder that disappears with the sandbox. */
  | { readonly type: 'empty'; readonly path: string }
  /** A file that exists but has no readable content. */
  | { readonly type: 'masked'; readonly path: string }
  | { readonly type: 'proc' | 'dev'; readonly path: string };

/** The host files that an agent can see in addition to the system files. Everything else is hidden. */
interface VisibleFilesOptions {
  /** The user's home folder. Agents see `sandboxHome` in its place. */
  readonly userHome: string;
  readonly sandboxHome: string;
  /** The peer's state folder, which is always hidden. */
  readonly peerHome: string;
  readonly readable: readonly string[];
  readonly writable: readonly string[];
}

export const visibleFileMounts = async (files: VisibleFilesOptions): Promise<readonly Mount[]> => [
  ...(await pathAliases(files.peerHome)).map((path): Mount => ({ type: 'empty', path })),
  ...(await pathAliases(files.userHome)).map((path): Mount => ({ type: 'writable', path, source: files.sandboxHome })),
  ...(await Promise.all(files.readable.map((path) => bindMounts('read-only', path)))).flat(),
  ...(await Promise.all(files.writable.map((path) => bindMounts('writable', path)))).flat(),
];

/** Returns the host paths that the mounts expose. */
export const mountSources = (mounts: readonly Mount[]): readonly string[] =>
  mounts.flatMap((mount) => ('source' in mount ? [mount.source] : []));

export const isWithin = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);

export const tryRealpath = (path: string): Promise<string> => realpath(path).catch(() => path);
const pathAliases = async (path: string): Promise<readonly string[]> => [...new Set([await tryRealpath(path), path])];

/**
 * Converts mounts to bubblewrap arguments, parents before children. If two mounts have the same path, the later mount
 * wins.
 */
export function mountArgs(mounts: readonly Mount[]): readonly string[] {
  const sorted = mounts.toSorted((a, b) => depthOf(a.path) - depthOf(b.path));
  return sorted.filter((mount) => !isVisibleSymlink(mount, sorted)).flatMap(toBubblewrapArgs);
}

/**
 * Whether the mount's path is a symlink inside a folder that is mounted at its host path. Such a mount is skipped:
 * bubblewrap 0.12 cannot mount over a symlink, and the symlink already leads to the separately mounted source.
 */
function isVisibleSymlink(mount: Mount, sorted: readonly Mount[]): boolean {
  if (!('isLinked' in mount)) return false;
  const folder = sorted.findLast(({ path }) => mount.path.startsWith(path === '/' ? path : `${path}/`));
  return folder !== undefined && 'source' in folder && folder.source === folder.path;
}

const depthOf = (path: string): number => path.split('/').filter((part) => part !== '').length;

function toBubblewrapArgs(mount: Mount): readonly string[] {
  switch (mount.type) {
    case 'read-only':
      return ['--ro-bind', mount.source, mount.path];
    case 'writable':
      return ['--bind', mount.source, mount.path];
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
  const source = await realpath(path).catch((error: Error) => {
    throw new SandboxError(`the sandbox needs ${path}, which cannot be read: ${error.message}`);
  });
  const realMount = { type, path: source, source };
  return path === source ? [realMount] : [realMount, { type, path, source, isLinked: true }];
}
