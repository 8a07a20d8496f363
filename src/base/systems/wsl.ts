import { readFileSync } from 'node:fs';
import { run } from '../run.ts';

type Environment = Readonly<Record<string, string | undefined>>;

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/**
 * Whether this is a Linux of the Windows Subsystem for Linux. A service lacks the variable. The kernel's name would not
 * do, because the containers of Docker Desktop run on the same kernel.
 */
export const isWsl = (env: Environment = process.env, mounts = textOf('/proc/mounts')): boolean =>
  Boolean(env.WSL_DISTRO_NAME) || / \/mnt\/wsl /.test(mounts);

/** The mount points of Windows' drives, as /proc/mounts lists them. */
const mountedDrives = (mounts: string) =>
  mounts.split('\n').flatMap((line) => {
    const [source = '', path = '', type, options = ''] = line.split(' ');
    const isDrive = type === 'drvfs' || options.includes('aname=drvfs');
    return isDrive ? [{ path: path.replaceAll('\\040', ' '), isC: /^C:(?:\\134)?$/i.test(source) }] : [];
  });

/** Returns a test for paths on Windows' drives. Outside of WSL, there are none. */
export function windowsPaths(
  env: Environment = process.env,
  mounts = textOf('/proc/mounts'),
): (path: string) => boolean {
  if (!isWsl(env, mounts)) return () => false;
  const drives = mountedDrives(mounts);
  return (path) =>
    /^\/mnt\/[a-z](?:\/|$)/.test(path) || drives.some((drive) => `${path}/`.startsWith(`${drive.path}/`));
}

/** Where C: is mounted; null outside of WSL. WSL's own disk is a file there, and claims 1 TB whatever is left on C:. */
export function systemDrive(env: Environment = process.env, mounts = textOf('/proc/mounts')): string | null {
  return isWsl(env, mounts) ? (mountedDrives(mounts).find(({ isC }) => isC)?.path ?? '/mnt/c') : null;
}

/** A WSL without `wslinfo` is older than the mirrored mode. */
export async function isBehindWslNat(env: Environment): Promise<boolean> {
  if (!isWsl(env)) return false;
  const { failed, stdout } = await run('wslinfo', ['--networking-mode'], { env });
  return failed || stdout.trim() === 'nat';
}

export const natText =
  "WSL's NAT keeps other PCs from reaching a peer inside it: set networkingMode=mirrored in .wslconfig, or forward TCP 4001 in Windows and use `peer join --address WINDOWS-ADDRESS`, or let a PC without WSL invite; see docs/systems.md";

export const keepRunningText =
  'WSL stops soon after its last terminal closes, and the peer with it: set instanceIdleTimeout=-1 under [general] in .wslconfig, and open WSL once after each start of Windows; see docs/systems.md';

/** Opens a page in Windows' browser. Unlike `cmd.exe /c start`, it gives no character of an address a meaning. */
export const windowsOpener = ['rundll32.exe', 'url.dll,FileProtocolHandler'] as const;
