import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { createSecureContext, getCACertificates, type SecureContext } from 'node:tls';
import { parse as parseToml, stringify as tomlText } from 'smol-toml';
import { writeFileAtomic } from '../../../base/files/atomic.ts';
import { readFileOrEmpty } from '../../../base/files/inspect.ts';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { isSystemPath } from '../../files/system-files.ts';
import { isWithin, tryRealpath } from '../../files/visible-files.ts';
import { certificateVariables } from '../../processes/environment.ts';
import type { SupervisedCommand } from '../../processes/supervised.ts';
import {
  type AttemptPaths,
  type OnDenied,
  type Sandbox,
  type SandboxNeeds,
  sandboxHomeOf,
  withConfine,
} from '../../sandbox.ts';
import { DenialTracker } from '../denial-tracker.ts';
import { formatTarget } from '../dial.ts';
import type { PublicAccess } from '../public-access.ts';
import { filteredRegistryHosts } from '../registries.ts';
import { loadCertificate } from './certificate.ts';
import { DownloadFilter } from './download-filter.ts';

const maxFileBytes = 4 * 1024 ** 2;
const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const npmCafilePattern = /^\s*cafile\s*=\s*"?([^"\r\n]*[^"\s])/m;

/** The settings that make a package manager ignore `NODE_EXTRA_CA_CERTS`, and the variables that override them. */
const cafileSettings = [
  {
    variable: 'npm_config_cafile',
    file: '.npmrc',
    systemFiles: ['/usr/local/etc/npmrc', '/usr/etc/npmrc', '/etc/npmrc'],
    pattern: npmCafilePattern,
  },
  {
    variable: 'YARN_HTTPS_CA_FILE_PATH',
    file: '.yarnrc.yml',
    systemFiles: [],
    pattern: /^httpsCaFilePath:\s*["']?([^"'\r\n]*[^"'\s])/m,
  },
];

/** Gives a sandbox the filter for npm's registry, and makes its package managers trust that filter too. */
export function withDownloadFilter(
  sandbox: Sandbox & { readonly publicAccess: PublicAccess },
  { peerHome, userHome }: { readonly peerHome: string; readonly userHome: string },
  onDenied: OnDenied,
): Sandbox {
  const denials = new DenialTracker(onDenied);
  /** What commands would trust without the filter. */
  const roots = new Set<string>();
  const bundles = new Map<string, Promise<string>>();
  let ownContext: Promise<SecureContext> | undefined;
  let registryContext: SecureContext | undefined;
  const filter = new DownloadFilter({
    getOwnContext: () => (ownContext ??= loadCertificate(peerHome).then(createSecureContext)),
    getRegistryContext: async () =>
      (registryContext ??= createSecureContext({ ca: [...new Set([...listRootsOfPc(userHome), ...roots])] })),
    onDenied: (target, error) => denials.report(formatTarget(target), error),
  });
  sandbox.publicAccess.downloadFilter = filter;

  async function writeBundle(certificates: readonly string[], { stateDir }: AttemptPaths): Promise<string> {
    if (certificates.some((certificate) => !roots.has(certificate))) registryContext = undefined;
    for (const certificate of certificates) roots.add(certificate);
    const text = `${[...new Set(certificates), (await loadCertificate(peerHome)).authority].join('\n')}\n`;
    const key = `${stateDir}\n${text}`;
    const count = [...bundles.keys()].filter((other) => other.startsWith(`${stateDir}\n`)).length;
    const file = join(stateDir, `roots-${count + 1}.pem`);
    const write = async (): Promise<string> => {
      await mkdir(stateDir, { recursive: true, mode: 0o700 });
      await writeFile(file, text);
      return file;
    };
    return bundles.getOrInsertComputed(key, write);
  }

  const filtered = withConfine(sandbox, async (command, needs, paths) => {
    denials.clearBlockedHosts();
    filter.onCommandStart();
    const env = { ...command.env };
    const readablePaths = [...needs.readablePaths];
    for (const { variables, certificates } of await findTrusted(sandbox, command, needs, paths)) {
      const file = await writeBundle(certificates, paths);
      readablePaths.push(file);
      for (const name of variables) env[name] = file;
    }
    const confined = await sandbox.confine({ ...command, env }, { ...needs, readablePaths }, paths);
    if (env.npm_config_cafile !== undefined) await nameCafileInHome(env.npm_config_cafile, sandboxHomeOf(paths));
    return confined;
  });
  return { ...filtered, blockedHosts: () => [...new Set([...sandbox.blockedHosts(), ...denials.blockedHosts()])] };
}

/** Returns each file of authorities that the command's package managers use, with the variables that can replace it. */
async function findTrusted(
  sandbox: Sandbox,
  { env, cwd }: SupervisedCommand,
  needs: SandboxNeeds,
  paths: AttemptPaths,
) {
  const sandboxClone = sandbox.toSandboxPath(paths.clone, paths);
  /** The agent can write these settings, so read only what it could read itself. */
  const read = async (path: string): Promise<string | null> => {
    const file = isWithin(path, sandboxClone) ? join(paths.clone, relative(sandboxClone, path)) : path;
    if (isWithin(file, paths.clone)) return readRegularFile(file, maxFileBytes, paths.clone);
    const isShared = needs.readablePaths.some((shared) => isWithin(file, shared));
    const isOwn = certificateVariables.some((name) => process.env[name] === file);
    if (isOwn) return readFileOrEmpty(file);
    return isShared || isSystemPath(file) || isWithin(file, '/etc')
      ? readRegularFile(await tryRealpath(file), maxFileBytes)
      : null;
  };
  const trusted: { readonly variables: readonly string[]; readonly certificates: readonly string[] }[] = [];
  const add = async (variables: readonly string[], file: string | undefined, more: readonly string[] = []) => {
    const text = file ? await read(resolve(cwd, file)) : '';
    // A file that only the sandbox has stays in force, because its authorities would otherwise be lost.
    if (text !== null) trusted.push({ variables, certificates: [...(text.match(certificatePattern) ?? []), ...more] });
  };
  const findInFiles = async (names: readonly string[], pattern: RegExp): Promise<string | undefined> => {
    for (const file of new Set(names.flatMap((name) => [resolve(cwd, name), resolve(paths.clone, name)]))) {
      const value = pattern.exec((await read(file)) ?? '')?.[1];
      if (value !== undefined) return resolve(dirname(file), value);
    }
    return undefined;
  };
  await add(['NODE_EXTRA_CA_CERTS'], env.NODE_EXTRA_CA_CERTS);
  for (const { variable, file, systemFiles, pattern } of cafileSettings) {
    const spellings = Object.keys(env).filter((name) => name.toLowerCase() === variable.toLowerCase());
    const own = env[spellings[0] ?? variable] || (await findInFiles([file], pattern));
    const system = own ? undefined : await findInFiles(systemFiles, pattern);
    if (own) await add([variable, ...spellings], own);
    // The variable also reaches an npm of another installation, which must keep Node's authorities.
    else if (system) await add([variable], system, getCACertificates('default'));
  }
  return trusted;
}

/** In pnpm 11 and Bun, a project's `cafile` wins over the variables, but not over these settings. */
async function nameCafileInHome(cafile: string, home: string): Promise<void> {
  const edit = async (name: string, change: (text: string) => string): Promise<void> => {
    const text = (await readRegularFile(join(home, name), maxFileBytes, home)) ?? '';
    if (!text.includes(cafile)) await writeFileAtomic(join(home, name), change(text));
  };
  // A command may have spoilt these files, which harms only itself.
  await Promise.allSettled([
    edit('.npmrc', (text) =>
      [text, ...filteredRegistryHosts.map((host) => `//${host}/:cafile=${cafile}`), ''].join('\n'),
    ),
    edit('.bunfig.toml', (text) => {
      const settings = parseToml(text);
      return tomlText({ ...settings, install: Object.assign({}, settings.install, { cafile }) });
    }),
  ]);
}

function listRootsOfPc(userHome: string): readonly string[] {
  const userCafile = npmCafilePattern.exec(readFileOrEmpty(join(userHome, '.npmrc')))?.[1];
  const variables = [...certificateVariables, 'npm_config_cafile', 'NPM_CONFIG_CAFILE'];
  const files = new Set([userCafile?.replace(/^~(?=\/)/, userHome), ...variables.map((name) => process.env[name])]);
  return [
    ...getCACertificates('default'),
    ...getCACertificates('system'),
    ...[...files].flatMap((file) => (file && readFileOrEmpty(file).match(certificatePattern)) || []),
  ];
}
