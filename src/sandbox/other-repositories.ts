/**
 * Leads the git URLs of the other repositories to their mirrors. A mirror has every commit and tag that a lock file may
 * pin, and needs no token. git rewrites a URL only as it connects, so package managers record the forge's URL.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type AttemptPaths, type OtherFolder, type Sandbox, withConfine } from './sandbox.ts';

/** Wraps a sandbox so that git and package managers can fetch the other repositories of a command's working copy. */
export function withOtherRepositories(sandbox: Sandbox, { others = [], stateDir }: AttemptPaths): Sandbox {
  if (others.length === 0) return sandbox;
  const configFile = join(stateDir, 'gitconfig');
  const prepare = async () => {
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    await writeFile(configFile, formatGitConfig(others));
    return {
      // Unlike `GIT_CONFIG_KEY_0`, this name passes the filters by which agents keep keys out of their shells.
      GIT_CONFIG_PARAMETERS: `'include.path=${configFile.replaceAll("'", "'\\''")}'`,
      CARGO_NET_GIT_FETCH_WITH_CLI: 'true',
      ...(await listGoVariables(others)),
    };
  };
  let variables: ReturnType<typeof prepare> | undefined;
  // For a GitHub URL, npm first asks this host for a tarball. It uses git only after an HTTP error, such as a 404.
  const hosts = others.some(({ url }) => new URL(url).host === 'github.com') ? ['codeload.github.com'] : [];
  return withConfine(sandbox, async (command, needs, paths) => {
    const sharedHosts = [...(needs.sharedHosts ?? []), ...hosts];
    // A database server gets no repository. But it may be the first command, which sets up the sandbox's network.
    if (paths.stateDir !== stateDir) return sandbox.confine(command, { ...needs, sharedHosts }, paths);
    variables ??= prepare();
    const readablePaths = [...needs.readablePaths, configFile, ...others.map(({ mirrorDir }) => mirrorDir)];
    return sandbox.confine(
      { ...command, env: { ...command.env, ...(await variables) } },
      { ...needs, readablePaths, sharedHosts },
      paths,
    );
  });
}

/** Lists the ways in which manifests write the repository's URL, without `.git`. */
function listSpellings({ url, slug }: OtherFolder): readonly string[] {
  const { hostname, protocol, host, pathname } = new URL(url);
  const path = pathname.replace(/\.git$/, '');
  const spellings = [
    ...[`${protocol}//${host}`, `${protocol}//git@${host}`, `https://${hostname}`].map((origin) => origin + path),
    ...['ssh://git@', 'git+ssh://git@', 'ssh://', 'git://'].map((prefix) => `${prefix}${hostname}/${slug}`),
    `git@${hostname}:${slug}`,
  ];
  return [...new Set([...spellings, ...spellings.map((one) => one.toLowerCase())])];
}

const nameCharacters = [...'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.'];

/**
 * `insteadOf` replaces a prefix, and the longest one wins. So `acme/api` would also catch `acme/api-docs`, unless a
 * longer rule leads `acme/api-` to itself.
 */
export function formatGitConfig(others: readonly OtherFolder[]): string {
  const targets = new Map<string, string>();
  for (const prefix of others.flatMap(listSpellings))
    for (const character of nameCharacters) targets.set(prefix + character, prefix + character);
  for (const other of others) {
    for (const prefix of listSpellings(other))
      for (const suffix of ['', '.git']) targets.set(prefix + suffix, pathToFileURL(other.mirrorDir).href);
  }
  return [...targets].map(([prefix, target]) => `[url "${target}"]\n\tinsteadOf = "${prefix}"\n`).join('');
}

/** Go would send a module's name to the public proxy and checksum database. Extends the user's own lists. */
async function listGoVariables(others: readonly OtherFolder[]): Promise<Record<string, string>> {
  // Its parsers are slow to load.
  const { readRegistrySettings } = await import('./files/registry-settings.ts');
  const { files, variables } = await readRegistrySettings(homedir(), process.env);
  const modules = others.flatMap(({ url }) => {
    const { hostname, pathname } = new URL(url);
    return [pathname, pathname.replace(/\.git$/, '')].flatMap((path) =>
      [path, path.toLowerCase()].map((one) => hostname + one),
    );
  });
  const entries = ['GOPRIVATE', 'GONOPROXY', 'GONOSUMDB'].flatMap((name) => {
    const own = variables[name] ?? new RegExp(`^${name}=(.+)$`, 'm').exec(files['.config/go/env'] ?? '')?.[1];
    // The other two lists default to GOPRIVATE.
    return own || name === 'GOPRIVATE' ? [[name, [...new Set([own || [], modules].flat())].join(',')]] : [];
  });
  return Object.fromEntries(entries);
}
