import { realpath } from 'node:fs/promises';
import { SandboxError } from '../sandbox.ts';

/** What the sandbox shows at a path. */
export type Mount =
  | {
      readonly type: 'read-only' | 'writable';
      readonly path: string;
      readonly source: string;
      /** Outside of the sandbox, links lead from the path to the source. */
      readonly isLinked?: true;
    }
  | { readonly type: 'link'; readonly path: string; readonly target: string }
  /** An empty folder that disappears with the sandbox. */
  | { readonly type: 'empty'; readonly path: string }
  /** A file that exists but has no readable content. */
  | { readonly type: 'masked'; readonly path: string }
  | { readonly type: 'proc' | 'dev'; readonly path: string };

/** What an agent sees of this PC's files, besides the system's: all others are hidden from it. */
interface Visible {
  /** The person's home. Agents see `ownHome` in its place. */
  readonly personHome: string;
  readonly ownHome: string;
  /** The peer's state folder. It is hidden, wherever it is. */
  readonly peerHome: string;
  readonly readable: readonly string[];
  readonly writable: readonly string[];
}

export const visibleFiles = async (files: Visible): Promise<readonly Mount[]> => [
  ...(await namesOf(files.peerHome)).map((path): Mount => ({ type: 'empty', path })),
  ...(await namesOf(files.personHome)).map((path): Mount => ({ type: 'writable', path, source: files.ownHome })),
  ...(await Promise.all(files.readable.map((path) => bound('read-only', path)))).flat(),
  ...(await Promise.all(files.writable.map((path) => bound('writable', path)))).flat(),
];

/** The paths of this PC that the mounts show. */
export const sourcesOf = (mounts: readonly Mount[]): readonly string[] =>
  mounts.flatMap((mount) => ('source' in mount ? [mount.source] : []));

export const isIn = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`);

export const realOf = (path: string): Promise<string> => realpath(path).catch(() => path);
const namesOf = async (path: string): Promise<readonly string[]> => [...new Set([await realOf(path), path])];

/**
 * Returns bubblewrap's arguments. Parents come before their children. If two mounts have the same path, the later one
 * wins.
 */
export function mountArgs(mounts: readonly Mount[]): readonly string[] {
  const sorted = mounts.toSorted((a, b) => depthOf(a.path) - depthOf(b.path));
  return sorted.filter((mount) => !isLinkInSight(mount, sorted)).flatMap(argsOf);
}

/**
 * Whether the link to the source is in a folder that is mounted as it is. bubblewrap 0.12 mounts nothing on a link, and
 * the link leads to the source anyway, which has a mount of its own.
 */
function isLinkInSight(mount: Mount, sorted: readonly Mount[]): boolean {
  if (!('isLinked' in mount)) return false;
  const folder = sorted.findLast(({ path }) => mount.path.startsWith(path === '/' ? path : `${path}/`));
  return folder !== undefined && 'source' in folder && folder.source === folder.path;
}

const depthOf = (path: string): number => path.split('/').filter((part) => part !== '').length;

function argsOf(mount: Mount): readonly string[] {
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
 * Mounts `path` at its real path and, if that differs, also at the given path.
 * @throws SandboxError if the path does not exist.
 */
export async function bound(type: 'read-only' | 'writable', path: string): Promise<readonly Mount[]> {
  const source = await realpath(path).catch((error: Error) => {
    throw new SandboxError(`the sandbox needs ${path}, which cannot be read: ${error.message}`);
  });
  const real = { type, path: source, source };
  return path === source ? [real] : [real, { type, path, source, isLinked: true }];
}
