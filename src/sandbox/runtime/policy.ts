import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { hideRestricted } from '../files/system-files.ts';
import { realOf } from '../files/visible-files.ts';
import { SandboxError } from '../sandbox.ts';

/** Where Linux and macOS keep people's files. The runtime shows everything that it is not told to hide. */
const privateRoots = [
  '/Users',
  '/Volumes',
  '/home',
  '/root',
  '/mnt',
  '/media',
  '/srv',
  '/run/user',
  '/tmp',
  '/var/tmp',
];

/** The runtime lets every command write here, so attempts could change each other's files. */
const sharedByRuntime = ['/tmp/claude', '/private/tmp/claude'];

/** @throws SandboxError if the runtime would take a path for a pattern, and so hide something else. */
export async function hiddenPaths(own: readonly string[]): Promise<readonly string[]> {
  const restricted = process.getuid?.() === 0 ? await hideRestricted(['/etc']) : [];
  const paths = [...privateRoots, tmpdir(), ...own, ...restricted.map(({ path }) => path)];
  const real = await realPaths(paths);
  const pattern = real.find((path) => /[*?[\]]/.test(path));
  if (pattern !== undefined) throw new SandboxError(`it cannot hide ${pattern}, whose name has one of * ? [ ]`);
  return real;
}

export const realPaths = async (paths: readonly string[]): Promise<readonly string[]> => [
  ...new Set(await Promise.all(paths.filter((path) => existsSync(path)).map(realOf))),
];

export interface Policy {
  readonly hidden: readonly string[];
  readonly readable: readonly string[];
  readonly writable: readonly string[];
  readonly proxyPort: number;
  /** On macOS, commands can start servers only if they may reach every port of localhost. */
  readonly allowsServers: boolean;
}

/** The runtime's settings file. The peer's own proxy decides about hosts, so both sandboxes have the same rules. */
export const settingsFor = ({ hidden, readable, writable, proxyPort, allowsServers }: Policy) => ({
  network: {
    allowedDomains: [],
    deniedDomains: [],
    httpProxyPort: proxyPort,
    socksProxyPort: proxyPort,
    allowLocalBinding: allowsServers,
    allowUnixSockets: writable,
  },
  filesystem: {
    denyRead: hidden,
    allowRead: [...readable, ...writable],
    allowWrite: writable,
    denyWrite: sharedByRuntime,
    // The peer never runs git with the settings of a clone.
    allowGitConfig: true,
  },
});
