import { existsSync } from 'node:fs';
import { lstat, readlink, realpath } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { run } from '../../base/run.ts';
import { SandboxError } from '../sandbox.ts';
import type { Mount } from './visible-files.ts';

/**
 * Where systems keep their programs. The sandbox does not contain other folders, such as /var, /srv, /home and /mnt.
 */
const programRoots = [
  '/usr',
  '/bin',
  '/sbin',
  '/lib',
  '/lib32',
  '/lib64',
  '/libx32',
  '/opt',
  '/nix/store',
  '/gnu/store',
];
/** openSUSE keeps the certificates here that /etc links to. */
const certificates = '/var/lib/ca-certificates';
const settings = '/etc';
/**
 * Where people install their own programs, with settings beside them. Only the top levels are checked, because there
 * are too many files below.
 */
const installed = ['/opt', '/usr/local'];
const installedLevels = 3;

/** Whether the path is already mounted with the system's programs. */
export const isOfTheSystem = (path: string): boolean =>
  programRoots.some((root) => path === root || path.startsWith(`${root}/`));

/** The system as an agent sees it: programs and settings that every user may read, and its own temporary folders. */
export async function systemMounts(): Promise<readonly Mount[]> {
  const [roots, ...hidden] = await Promise.all([
    Promise.all([...programRoots, certificates, settings].map(rootMounts)),
    hideRestricted([settings]),
    hideRestricted(installed, installedLevels),
  ]);
  return [
    ...roots.flat(),
    ...hidden.flat(),
    { type: 'proc', path: '/proc' },
    { type: 'dev', path: '/dev' },
    ...['/tmp', '/run', '/var/tmp'].map((path): Mount => ({ type: 'empty', path })),
  ];
}

async function rootMounts(path: string): Promise<readonly Mount[]> {
  const found = await lstat(path).catch(() => null);
  if (found === null) return [];
  // On most systems, /bin is a link to usr/bin.
  const target = found.isSymbolicLink() ? await readlink(path) : null;
  if (target !== null && !isAbsolute(target)) return [{ type: 'link', path, target }];
  return [{ type: 'read-only', path, source: await realpath(path) }];
}

/** For `find`: what not every user may read. A link has no rights of its own. */
const restricted = [
  ...['-type', 'd', '!', '-perm', '-005', '-prune', '-print0'],
  ...['-o', '!', '-type', 'd', '!', '-type', 'l', '!', '-perm', '-004', '-print0'],
];

/**
 * Hides what only root or a group may read, such as `shadow` and private keys. The peer may run as root, but its agents
 * see only what every user may read. Searches at most `levels` deep. There are thousands of files, so another process
 * looks at them.
 */
export async function hideRestricted(folders: readonly string[], levels = 1_000): Promise<readonly Mount[]> {
  const there = folders.filter((folder) => existsSync(folder));
  if (there.length === 0) return [];
  // `-H`: some people keep /opt on another disk, and link to it.
  const args = ['-H', ...there, '-mindepth', '1', '-maxdepth', `${levels}`, ...restricted];
  const { exitCode, errno, stdout, reason } = await run('find', args);
  // The exit code is also 1 if a file was removed meanwhile. A `find` that lacks one of these options prints nothing.
  if (exitCode !== 0 && (exitCode !== 1 || stdout === '')) {
    const fix = errno === 'ENOENT' ? '; install findutils' : '';
    throw new SandboxError(
      `the sandbox looks for the system's private files with \`find\`, which failed: ${reason}${fix}`,
    );
  }
  const paths = stdout.split('\0').filter((path) => path !== '');
  const found = await Promise.all(paths.map((path) => lstat(path).catch(() => null)));
  return paths.flatMap((path, i): readonly Mount[] => {
    const isFolder = found[i]?.isDirectory();
    return isFolder === undefined ? [] : [{ type: isFolder ? 'empty' : 'masked', path }];
  });
}
