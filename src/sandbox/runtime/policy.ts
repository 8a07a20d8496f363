import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { mountsMaskingNonPublicFiles } from '../files/system-files.ts';
import { tryRealpath } from '../files/visible-files.ts';
import { SandboxError } from '../sandbox.ts';

/**
 * Folders where Linux and macOS keep user files. They must be listed, because sandbox-runtime exposes everything that
 * is not explicitly hidden.
 */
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

/**
 * Folders that sandbox-runtime makes writable for every command by default. The peer's settings deny writes there, so
 * that attempts cannot change each other's files.
 */
const runtimeSharedDirs = ['/tmp/claude', '/private/tmp/claude'];

/**
 * Returns the real paths to hide.
 * @throws SandboxError if a path contains glob characters, because the runtime would then hide something else.
 */
export async function findHiddenPaths(extraPaths: readonly string[]): Promise<readonly string[]> {
  const nonPublicFileMasks = process.getuid?.() === 0 ? await mountsMaskingNonPublicFiles(['/etc']) : [];
  const paths = [...privateRoots, tmpdir(), ...extraPaths, ...nonPublicFileMasks.map(({ path }) => path)];
  const realPaths = await existingRealPaths(paths);
  const globLikePath = realPaths.find((path) => /[*?[\]]/.test(path));
  if (globLikePath !== undefined)
    throw new SandboxError(`it cannot hide ${globLikePath}, whose name has one of * ? [ ]`);
  return realPaths;
}

export const existingRealPaths = async (paths: readonly string[]): Promise<readonly string[]> => [
  ...new Set(await Promise.all(paths.filter((path) => existsSync(path)).map(tryRealpath))),
];

export interface RuntimePolicy {
  readonly hiddenPaths: readonly string[];
  readonly readablePaths: readonly string[];
  readonly writablePaths: readonly string[];
  readonly proxyPort: number;
  /** Whether commands may listen on local ports. On macOS, this also lets them connect to every port of localhost. */
  readonly allowsServers: boolean;
}

/** Builds the runtime's settings file. The peer's proxy enforces the host rules, so both sandboxes behave the same. */
export const toRuntimeSettings = ({
  hiddenPaths,
  readablePaths,
  writablePaths,
  proxyPort,
  allowsServers,
}: RuntimePolicy) => ({
  network: {
    allowedDomains: [],
    deniedDomains: [],
    httpProxyPort: proxyPort,
    socksProxyPort: proxyPort,
    allowLocalBinding: allowsServers,
    allowUnixSockets: writablePaths,
    // Without this service of macOS, watching a folder fails with EMFILE.
    allowMachLookup: ['com.apple.FSEvents'],
  },
  filesystem: {
    denyRead: hiddenPaths,
    allowRead: [...readablePaths, ...writablePaths],
    allowWrite: writablePaths,
    denyWrite: runtimeSharedDirs,
    // Letting the agent edit the git config is safe, because the peer never runs git with a clone's config.
    allowGitConfig: true,
  },
});
