import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { delimiter, join, relative, resolve } from 'node:path';
import { parse as parseToml, stringify as tomlText } from 'smol-toml';
import { parse as parseYaml, stringify as yamlText } from 'yaml';
import { parseJson } from '../../base/parse-json.ts';
import type { Environment } from '../../base/process-context.ts';
import { projectRegistryHosts } from '../network/registries.ts';
import { findExecutable } from '../processes/search-path.ts';
import { findInInstallation } from './installations.ts';
import { isWithin } from './visible-files.ts';

/**
 * The user's package registry settings, with tokens removed. Without these settings, a package manager in the sandbox
 * would look up a private package in a public registry and could install a malicious one (dependency confusion).
 */
export interface RegistrySettings {
  /** File contents, keyed by path relative to the home folder. */
  readonly files: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
  readonly urls: readonly string[];
  /** The registries' `host:port` entries for the sandbox's allow-list, without those that only some repositories get. */
  readonly hosts: readonly string[];
}

/** Filters a config file down to known settings, so that an unknown setting can never leak a token. */
type ConfigFilter = (text: string, netrcHosts: readonly string[]) => string;

const lineFilter =
  (pattern: RegExp): ConfigFilter =>
  (text) =>
    `${text
      .split(/\r?\n/)
      .filter((line) => pattern.test(line))
      .join('\n')}\n`;

/** Picks the values at the given key paths. `*` matches any key or index. */
function pick(value: unknown, paths: readonly (readonly string[])[]): unknown {
  if (typeof value !== 'object' || value === null) return paths.some((path) => path.length === 0) ? value : undefined;
  const pickedEntries = Object.entries(value).flatMap(([key, child]) => {
    const remainingPaths = paths
      .filter(([firstKey]) => firstKey === key || firstKey === '*')
      .map((path) => path.slice(1));
    const pickedValue = remainingPaths.length === 0 ? undefined : pick(child, remainingPaths);
    return pickedValue === undefined ? [] : [[key, pickedValue] as const];
  });
  if (pickedEntries.length === 0) return undefined;
  return Array.isArray(value) ? pickedEntries.map(([, child]) => child) : Object.fromEntries(pickedEntries);
}

const structuredFilter =
  (parse: (text: string) => unknown, format: (value: object) => string) =>
  (...paths: readonly string[]): ConfigFilter =>
  (text) =>
    format(
      pick(
        parse(text),
        paths.map((path) => path.split('.')),
      ) ?? {},
    );
const tomlFilter = structuredFilter(parseToml, tomlText);
const yamlFilter = structuredFilter(parseYaml, yamlText);
const jsonFilter = structuredFilter(parseJson, JSON.stringify);

const findXmlElements = (xml: string, ...names: readonly string[]): readonly string[] =>
  xml.replaceAll(/<!--.*?-->/gs, '').match(new RegExp(`<(${names.join('|')})>.*?</\\1>`, 'gs')) ?? [];

const mavenFilter: ConfigFilter = (xml) => {
  const profiles = findXmlElements(xml, 'profile').map(
    (profile) =>
      `<profile>${findXmlElements(profile, 'id', 'activation', 'repositories', 'pluginRepositories').join('')}</profile>`,
  );
  const list = (name: string): string => `<${name}s>${[...new Set(findXmlElements(xml, name))].join('')}</${name}s>`;
  return `<settings>${list('mirror')}${list('activeProfile')}<profiles>${profiles.join('')}</profiles></settings>\n`;
};

const nugetFilter: ConfigFilter = (xml) =>
  `<configuration>${findXmlElements(xml, 'packageSources', 'packageSourceMapping', 'disabledPackageSources').join('')}</configuration>\n`;

/** Returns the first URL that needs credentials: either it embeds them, or `.netrc` has an entry for its host. */
const findPrivateUrl = (urls: string, netrcHosts: readonly string[]): string | undefined =>
  urls.match(urlPattern)?.find((url) => /:\/\/[^/]*@/.test(url) || netrcHosts.includes(URL.parse(url)?.hostname ?? ''));

/**
 * Filters pip's config. If an extra index is private, it becomes the only index. Its token is removed, so the index may
 * reject pip's requests, and pip must not then fall back to a PyPI package of the same name.
 */
const pipFilter: ConfigFilter = (text, netrcHosts) => {
  const textWithJoinedLines = text.replaceAll(/\r?\n[ \t]+(?=[a-z+]+:\/\/)/g, ' ');
  const privateIndex = findPrivateUrl(
    lineFilter(/^\s*extra[-_]index[-_]url\b/)(textWithJoinedLines, netrcHosts),
    netrcHosts,
  );
  if (privateIndex !== undefined) return `[global]\nindex-url = ${privateIndex}\n`;
  return lineFilter(/^\s*(?:\[|(?:extra[-_])?index[-_]url\b|trusted[-_]host\b)/)(textWithJoinedLines, netrcHosts);
};

/** Without these permissions, npm 12 skips the install scripts of dependencies, and refuses those from git or a URL. */
const npmPermissions = 'allow[-_](?:scripts|git|remote|file|directory)|dangerously[-_]allow[-_]all[-_]scripts';
const npmFilter = lineFilter(new RegExp(`^\\s*(?:(?:@[^\\s:]+:)?registry|${npmPermissions})(?:\\[\\])?\\s*(?:=|$)`));
const cargoFilter = tomlFilter('registries.*.index', 'registry.default', 'source.*.registry', 'source.*.replace-with');
const goVariables = ['GOPROXY', 'GOPRIVATE', 'GONOPROXY', 'GONOSUMDB', 'GOSUMDB'];
const composerFilter = jsonFilter('repositories.*.type', 'repositories.*.url');

const filtersByConfigPath: Readonly<Record<string, ConfigFilter>> = {
  '.npmrc': npmFilter,
  '.config/pnpm/rc': npmFilter,
  '.yarnrc': lineFilter(/^\s*"?(?:@[^\s:]+:)?registry"?\s/),
  '.yarnrc.yml': yamlFilter('npmRegistryServer', 'npmScopes.*.npmRegistryServer', 'unsafeHttpWhitelist.*'),
  '.bunfig.toml': tomlFilter('install.registry', 'install.registry.url', 'install.scopes.*', 'install.scopes.*.url'),
  '.config/pip/pip.conf': pipFilter,
  '.pip/pip.conf': pipFilter,
  '.config/uv/uv.toml': tomlFilter(
    'index-url',
    'extra-index-url.*',
    'index.*.name',
    'index.*.url',
    'index.*.default',
    'index.*.explicit',
  ),
  '.cargo/config.toml': cargoFilter,
  '.cargo/config': cargoFilter,
  '.config/go/env': lineFilter(new RegExp(`^(?:${goVariables.join('|')})=`)),
  '.m2/settings.xml': mavenFilter,
  '.nuget/NuGet/NuGet.Config': nugetFilter,
  '.bundle/config': lineFilter(/^(?:---|"?BUNDLE_MIRROR__)/),
  '.config/composer/config.json': composerFilter,
  '.composer/config.json': composerFilter,
};

/** Programs that also read a file in their installation, which the sandbox hides. The user's own file wins. */
const installedSettings = [
  ['npm', 'etc/npmrc', '.npmrc', (own: string, installed: string) => `${installed}\n${own}`],
  ['mvn', 'conf/settings.xml', '.m2/settings.xml', (own: string, installed: string) => own + installed],
  ['python3', 'pip.conf', '.pip/pip.conf', (own: string, installed: string) => (own.includes('://') ? own : installed)],
] as const;

export const registryVariablePattern = new RegExp(
  `^(?:npm_config_(?:registry|${npmPermissions})|COREPACK_(?:DEFAULT_TO_LATEST|INTEGRITY_KEYS)|(?:COREPACK_NPM|YARN|BUN_CONFIG)_REGISTRY|YARN_NPM_REGISTRY_SERVER|(?:PIP|UV)_(?:EXTRA_)?INDEX_URL|UV_(?:DEFAULT_)?INDEX|CARGO_REGISTRIES_\\w+_INDEX|HEX_MIRROR|${goVariables.join('|')})$`,
  'i',
);

/** Variables that name the file, or the folder, that a tool uses in place of this one in the home. */
const relocations: Readonly<Record<string, string>> = {
  NPM_CONFIG_USERCONFIG: '.npmrc',
  npm_config_userconfig: '.npmrc',
  UV_CONFIG_FILE: '.config/uv/uv.toml',
  // Of pip's two files this one wins, as the named file does.
  PIP_CONFIG_FILE: '.config/pip/pip.conf',
  GOENV: '.config/go/env',
  CARGO_HOME: '.cargo',
  COMPOSER_HOME: '.config/composer',
  BUNDLE_USER_CONFIG: '.bundle/config',
  BUNDLE_USER_HOME: '.bundle',
  XDG_CONFIG_HOME: '.config',
};
export const registryLocationVariables = [...Object.keys(relocations), 'NETRC'];

/** Returns where pnpm, ccache, Go and pip keep a file of `.config` on macOS. */
export const toMacosPath = (path: string): string =>
  path
    .replace(/^\.config(?=\/(?:pnpm|ccache)\/)/, 'Library/Preferences')
    .replace(/^\.config/, 'Library/Application Support');

/** Returns the places where a tool looks for the file that is usually at `path` in the home, the decisive one first. */
function locationsOf(path: string, home: string, env: Environment): readonly string[] {
  const relocated = Object.entries(relocations).flatMap(([name, usualPath]) =>
    env[name] && isWithin(path, usualPath) ? [resolve(home, env[name], relative(usualPath, path))] : [],
  );
  return [...relocated, join(home, toMacosPath(path)), join(home, path)];
}

export async function readRegistrySettings(home: string, env: Environment): Promise<RegistrySettings> {
  const netrc = await readFile(env.NETRC || join(home, '.netrc'), 'utf8').catch(() => '');
  const netrcHosts = netrc.match(/(?<=\bmachine\s)\S+/g) ?? [];
  const files: Record<string, string> = {};
  for (const [path, filter] of Object.entries(filtersByConfigPath)) {
    for (const location of new Set(locationsOf(path, home, env))) {
      if (!existsSync(location)) continue;
      // Skip a malformed file. The package manager would reject a malformed file outside the sandbox too.
      const text = await readFile(location, 'utf8')
        .then((content) => redactTokens(filter(content, netrcHosts)))
        .catch(() => null);
      if (text !== null) files[path] ??= text;
    }
  }
  for (const [name, file, path, merge] of installedSettings) {
    const program = await findExecutable((env.PATH ?? '').split(delimiter), name);
    for (const location of program === null ? [] : await findInInstallation(program, file)) {
      const text = merge(files[path] ?? '', await readFile(location, 'utf8').catch(() => ''));
      files[path] = redactTokens(filtersByConfigPath[path]?.(text, netrcHosts) ?? '');
    }
  }
  const variables = registryVariables(env, netrcHosts);
  const urls = extractUrls([...Object.values(files), ...Object.values(variables)].join('\n'));
  return {
    files,
    variables,
    urls: [...new Set(urls.map(({ href }) => href))],
    hosts: [...new Set(urls.filter(({ hostname }) => !projectRegistryHosts.includes(hostname)).map(toHostEntry))],
  };
}

/** Returns the user's settings that allow npm to run install scripts, or to fetch from elsewhere than a registry. */
export async function readNpmPermissions(home: string, env: Environment): Promise<readonly string[]> {
  const { files, variables } = await readRegistrySettings(home, env);
  const lines = [...(files['.npmrc'] ?? '').split('\n'), ...Object.entries(variables).map((entry) => entry.join('='))];
  return lines.filter((line) => new RegExp(npmPermissions, 'i').test(line));
}

function registryVariables(env: Environment, netrcHosts: readonly string[]): Readonly<Record<string, string>> {
  const privateIndex = findPrivateUrl(env.PIP_EXTRA_INDEX_URL ?? '', netrcHosts);
  const effectiveEnv =
    privateIndex === undefined ? env : { ...env, PIP_INDEX_URL: privateIndex, PIP_EXTRA_INDEX_URL: undefined };
  return Object.fromEntries(
    Object.entries(effectiveEnv).flatMap(([name, value]) =>
      value && registryVariablePattern.test(name) ? [[name, redactTokens(value)]] : [],
    ),
  );
}

const urlPattern = /https?:\/\/[^\s"'<>,|]+/g;
/**
 * Patterns for tokens in a URL path, where some registries expect them: segments that look like API keys, and the token
 * positions of known registries.
 */
const pathTokenPatterns = [
  /(?<=[^/]\/)(?=[^/]*\d)[\w-]*[A-Za-z0-9]{16}[\w-]*(?=\/|$)/g,
  /(?<=\/(?:auth|t)\/)[^/]{12,}/g,
  /(?<=\.(?:fury|cloudsmith)\.io\/)[^/]{16,}/g,
];

const redactTokens = (text: string): string =>
  text
    .replaceAll(/(?<=:\/\/)[^\s/]*@/g, '')
    .replaceAll(urlPattern, (url) =>
      pathTokenPatterns.reduce(
        (cleanedUrl, tokenPattern) => cleanedUrl.replaceAll(tokenPattern, 'no-token'),
        url.replace(/\?.*/, ''),
      ),
    );

const extractUrls = (text: string): readonly URL[] =>
  (text.match(urlPattern) ?? [])
    .flatMap((url) => URL.parse(url) ?? [])
    // Skip 0.0.0.0, which would connect to this PC. Maven's default settings use that address as a dummy mirror to
    // block plain HTTP.
    .filter(({ hostname }) => hostname !== '0.0.0.0');

/** The allow-list permits a host on the user's local network only if the entry has an explicit port. */
const toHostEntry = ({ hostname, port, protocol }: URL): string =>
  `${hostname}:${port || (protocol === 'http:' ? 80 : 443)}`;
