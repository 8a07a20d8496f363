import { readFileOrEmpty } from '../files/inspect.ts';
import type { Environment } from '../process-context.ts';
import { run } from '../processes/run.ts';

/**
 * Whether this process runs in the Windows Subsystem for Linux. Also checks the mounts, because `WSL_DISTRO_NAME` is
 * not set for a background service. The kernel name is not a valid test: Docker Desktop containers use the same kernel.
 */
export const isWsl = (env: Environment = process.env, mounts = readFileOrEmpty('/proc/mounts')): boolean =>
  Boolean(env.WSL_DISTRO_NAME) || / \/mnt\/wsl /.test(mounts);

/** Returns the mount points of the Windows drives listed in /proc/mounts. */
const mountedDrives = (mounts: string) =>
  mounts.split('\n').flatMap((line) => {
    const [source = '', path = '', type, options = ''] = line.split(' ');
    const isDrive = type === 'drvfs' || options.includes('aname=drvfs');
    return isDrive ? [{ path: path.replaceAll('\\040', ' '), isDriveC: /^C:(?:\\134)?$/i.test(source) }] : [];
  });

/** Returns a predicate that tests whether a path is on a Windows drive. The predicate is always false outside WSL. */
export function createWindowsPathPredicate(
  env: Environment = process.env,
  mounts = readFileOrEmpty('/proc/mounts'),
): (path: string) => boolean {
  if (!isWsl(env, mounts)) return () => false;
  const drives = mountedDrives(mounts);
  return (path) =>
    /^\/mnt\/[a-z](?:\/|$)/.test(path) || drives.some((drive) => `${path}/`.startsWith(`${drive.path}/`));
}

/**
 * Returns the mount point of drive C:, or null outside WSL. Callers measure free disk space on C:, because WSL's
 * virtual disk is a file on that drive and always claims a size of 1 TB.
 */
export function systemDrive(env: Environment = process.env, mounts = readFileOrEmpty('/proc/mounts')): string | null {
  return isWsl(env, mounts) ? (mountedDrives(mounts).find(({ isDriveC }) => isDriveC)?.path ?? '/mnt/c') : null;
}

/**
 * Whether WSL uses NAT networking. Also true if `wslinfo` fails: a WSL without that command predates mirrored
 * networking.
 */
export async function isBehindWslNat(env: Environment): Promise<boolean> {
  if (!isWsl(env)) return false;
  const { failed, stdout } = await run('wslinfo', ['--networking-mode'], { env });
  return failed || stdout.trim() === 'nat';
}

export const wslNatWarning =
  "WSL's NAT keeps other PCs from reaching a peer inside it: set networkingMode=mirrored in .wslconfig, or forward TCP 4001 in Windows and use `peer join --address WINDOWS-ADDRESS`, or let a PC without WSL invite; see docs/guides/macos-and-windows.md#wsl-2";

export const wslShutdownWarning =
  'WSL stops soon after its last terminal closes, and the peer with it: set instanceIdleTimeout=-1 under [general] in .wslconfig, and open WSL once after each start of Windows; see docs/guides/macos-and-windows.md#wsl-2';

/**
 * The command that opens a URL in the Windows browser. Unlike `cmd.exe /c start`, it does not interpret special
 * characters in the URL.
 */
export const windowsOpenUrlCommand = ['rundll32.exe', 'url.dll,FileProtocolHandler'] as const;
