import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { hideRestricted } from '../files/system-files.ts';
import { tryRealpath } from '../files/visible-files.ts';
import { SandboxError } from '../sandbox.ts';

/** Folders where Linux and macOS keep user files. The runtime exposes everything that is not explicitly hidden. */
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

/** By default the runtime lets every command write here, so attempts could change each other's files. */
const runtimeSharedDirs = ['/tmp/claude', '/private/tmp/claude'];

/**
 * Returns the real paths to hide.
 * @throws SandboxError if a path contains glob characters, because the runtime would then hide something else.
 */
export async function findHiddenPaths(extraPaths: readonly string[]): Promise<readonly string[]> {
  const restricted = process.getuid?.() === 0 ? await hideRestricted(['/etc']) : [];
  const paths = [...privateRoots, tmpdir(), ...extraPaths, ...restricted.map(({ path }) => path)];
  const real = await existingRealPaths(paths);
  const globLikePath = real.find((path) => /[*?[\]]/.test(path));
  if (globLikePath !== undefined)
    throw new SandboxError(`it cannot hide ${globLikePath}, whose name has one of * ? [ ]`);
  return real;
}

export const existingRealPaths = async (paths: readonly string[]): Promise<readonly string[]> => [
  ...new Set(await Promise.all(paths.filter((path) => existsSync(path)).map(tryRealpath))),
];

export interface RuntimePolicy {
  readonly hidden: readonly string[];
  readonly readable: readonly string[];
  readonly writable: readonly string[];
  readonly proxyPort: number;
  /** On macOS, commands can start servers only if they may reach every port of localhost. */
  readonly allowsServers: boolean;
}

/** Builds the runtime's settings file. The peer's proxy enforces the host rules, so both sandboxes behave the same. */
export const toRuntimeSettings = ({ hidden, readable, writable, proxyPort, allowsServers }: RuntimePolicy) => ({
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
    denyWrite: runtimeSharedDirs,
    // Safe, because the peer never runs git with a clone's config.
    allowGitConfig: true,
  },
});
