import { existsSync, lstatSync, readlinkSync, realpathSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { lstatOrNull } from '../../base/files/inspect.ts';
import { launch } from '../../base/processes/launcher.ts';
import { SandboxError } from '../sandbox.ts';
import type { Mount } from './mount.ts';

/**
 * System folders with executables and libraries. Other folders, such as /var, /srv, /home and /mnt, are not mounted.
 */
const systemFolders = [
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
/** On openSUSE, the certificates in /etc are symlinks into this folder. */
const certificatesDir = '/var/lib/ca-certificates';
const configDir = '/etc';
/**
 * Folders where users install software, often with config files. These folders are scanned for files that are not
 * world-readable, but only to a limited depth, because a full scan is too slow.
 */
const localInstallFolders = ['/opt', '/usr/local'];
const localInstallScanDepth = 3;

export const isSystemPath = (path: string): boolean =>
  systemFolders.some((root) => path === root || path.startsWith(`${root}/`));

/**
 * Returns the system mounts of a sandbox: world-readable executables and config files, and private temporary folders.
 */
export async function systemMounts(): Promise<readonly Mount[]> {
  const maskingMounts = await Promise.all([
    mountsMaskingNonPublicFiles([configDir]),
    mountsMaskingNonPublicFiles(localInstallFolders, localInstallScanDepth),
  ]);
  return [
    ...[...systemFolders, certificatesDir, configDir].flatMap(mountsForSystemFolder),
    ...maskingMounts.flat(),
    { type: 'proc', path: '/proc' },
    { type: 'dev', path: '/dev' },
    ...['/tmp', '/run', '/var/tmp'].map((path): Mount => ({ type: 'empty', path })),
  ];
}

function mountsForSystemFolder(path: string): readonly Mount[] {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return [];
  // On most systems, /bin is a symlink to usr/bin.
  const target = stats.isSymbolicLink() ? readlinkSync(path) : null;
  if (target !== null && !isAbsolute(target)) return [{ type: 'link', path, target }];
  return [{ type: 'read-only', path, source: realpathSync.native(path) }];
}

/**
 * `find` expression for files and folders that are not world-readable. Skips symlinks, which have no permissions of
 * their own.
 */
const nonPublicFindExpression = [
  ...['-type', 'd', '!', '-perm', '-005', '-prune', '-print0'],
  ...['-o', '!', '-type', 'd', '!', '-type', 'l', '!', '-perm', '-004', '-print0'],
];

/**
 * Returns mounts that hide everything that is not world-readable, such as `shadow` and private keys. Agents must not
 * see these files even if the peer runs as root. Uses `find`, because there are thousands of files.
 */
export async function mountsMaskingNonPublicFiles(
  folders: readonly string[],
  maxDepth = 1_000,
): Promise<readonly Mount[]> {
  const existingFolders = folders.filter((folder) => existsSync(folder));
  if (existingFolders.length === 0) return [];
  // `-H` follows symlinks in the arguments: /opt may be a symlink to another disk.
  const args = ['-H', ...existingFolders, '-mindepth', '1', '-maxdepth', `${maxDepth}`, ...nonPublicFindExpression];
  const { exitCode, errno, stdout, reason } = await launch('find', args);
  // Tolerate exit code 1 with output, which means that a file vanished during the scan. Exit code 1 without output may
  // mean that `find` does not support one of the options.
  if (exitCode !== 0 && (exitCode !== 1 || stdout === '')) {
    const fix = errno === 'ENOENT' ? '; install findutils' : '';
    throw new SandboxError(
      `the sandbox looks for the system's private files with \`find\`, which failed: ${reason}${fix}`,
    );
  }
  const paths = stdout.split('\0').filter((path) => path !== '');
  return paths.flatMap((path): readonly Mount[] => {
    const isFolder = lstatOrNull(path)?.isDirectory();
    return isFolder === undefined ? [] : [{ type: isFolder ? 'empty' : 'masked', path }];
  });
}
