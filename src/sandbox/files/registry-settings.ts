import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parse as parseToml, stringify as tomlText } from 'smol-toml';
import { parse as parseYaml, stringify as yamlText } from 'yaml';
import { parseJson } from '../../base/parse-json.ts';

/**
 * Where the person's package managers download from, without their tokens. If a sandbox lacked this, it would ask a
 * public registry for a private name, and install a stranger's package.
 */
export interface RegistrySettings {
  /** Path in a home → text. */
  readonly files: Readonly<Record<string, string>>;
  readonly variables: Readonly<Record<string, string>>;
  /** Entries for the allow-list. */
  readonly hosts: readonly string[];
}

type Environment = Readonly<Record<string, string | undefined>>;
/** Keeps only the listed settings, so that an unknown one can never leak a token. */
type Filter = (text: string, logins: readonly string[]) => string;

const lines =
  (wanted: RegExp): Filter =>
  (text) =>
    `${text
      .split(/\r?\n/)
      .filter((line) => wanted.test(line))
      .join('\n')}\n`;

/** Each path lists the keys that lead to a value. `*` is any key or index. */
function pick(value: unknown, paths: readonly (readonly string[])[]): unknown {
  if (typeof value !== 'object' || value === null) return paths.some((path) => path.length === 0) ? value : undefined;
  const picked = Object.entries(value).flatMap(([key, inner]) => {
    const rest = paths.filter(([first]) => first === key || first === '*').map((path) => path.slice(1));
    const kept = rest.length === 0 ? undefined : pick(inner, rest);
    return kept === undefined ? [] : [[key, kept] as const];
  });
  if (picked.length === 0) return undefined;
  return Array.isArray(value) ? picked.map(([, inner]) => inner) : Object.fromEntries(picked);
}

const structured =
  (parse: (text: string) => unknown, format: (value: object) => string) =>
  (...paths: readonly string[]): Filter =>
  (text) =>
    format(
      pick(
        parse(text),
        paths.map((path) => path.split('.')),
      ) ?? {},
    );
const toml = structured(parseToml, tomlText);
const yaml = structured(parseYaml, yamlText);
const json = structured(parseJson, JSON.stringify);

const elements = (xml: string, ...names: readonly string[]): readonly string[] =>
  xml.replaceAll(/<!--.*?-->/gs, '').match(new RegExp(`<(${names.join('|')})>.*?</\\1>`, 'gs')) ?? [];

const maven: Filter = (xml) => {
  const profiles = elements(xml, 'profile').map(
    (one) => `<profile>${elements(one, 'id', 'activation', 'repositories', 'pluginRepositories').join('')}</profile>`,
  );
  return `<settings>${elements(xml, 'mirrors', 'activeProfiles').join('')}<profiles>${profiles.join('')}</profiles></settings>\n`;
};

const nuget: Filter = (xml) =>
  `<configuration>${elements(xml, 'packageSources', 'packageSourceMapping', 'disabledPackageSources').join('')}</configuration>\n`;

/** The first of these URLs that needs a login: it has one, or `.netrc` has one for its host. */
const privateIn = (urls: string, logins: readonly string[]): string | undefined =>
  urls.match(address)?.find((url) => /:\/\/[^/]*@/.test(url) || logins.includes(URL.parse(url)?.hostname ?? ''));

/** If an extra index refuses the login, pip installs the same name from PyPI. So a private index becomes the only one. */
const pip: Filter = (text, logins) => {
  const unfolded = text.replaceAll(/\r?\n[ \t]+(?=[a-z+]+:\/\/)/g, ' ');
  const extra = privateIn(lines(/^\s*extra[-_]index[-_]url\b/)(unfolded, logins), logins);
  if (extra !== undefined) return `[global]\nindex-url = ${extra}\n`;
  return lines(/^\s*(?:\[|(?:extra[-_])?index[-_]url\b|trusted[-_]host\b)/)(unfolded, logins);
};

const npm = lines(/^\s*(?:@[^\s:]+:)?registry\s*=/);
const cargo = toml('registries.*.index', 'registry.default', 'source.*.registry', 'source.*.replace-with');
const goVariables = ['GOPROXY', 'GOPRIVATE', 'GONOPROXY', 'GONOSUMDB', 'GOSUMDB'];
const composer = json('repositories.*.type', 'repositories.*.url');

const filters: Readonly<Record<string, Filter>> = {
  '.npmrc': npm,
  '.config/pnpm/rc': npm,
  '.yarnrc': lines(/^\s*"?(?:@[^\s:]+:)?registry"?\s/),
  '.yarnrc.yml': yaml('npmRegistryServer', 'npmScopes.*.npmRegistryServer', 'unsafeHttpWhitelist.*'),
  '.bunfig.toml': toml('install.registry', 'install.registry.url', 'install.scopes.*', 'install.scopes.*.url'),
  '.config/pip/pip.conf': pip,
  '.pip/pip.conf': pip,
  '.config/uv/uv.toml': toml(
    'index-url',
    'extra-index-url.*',
    'index.*.name',
    'index.*.url',
    'index.*.default',
    'index.*.explicit',
  ),
  '.cargo/config.toml': cargo,
  '.cargo/config': cargo,
  '.config/go/env': lines(new RegExp(`^(?:${goVariables.join('|')})=`)),
  '.m2/settings.xml': maven,
  '.nuget/NuGet/NuGet.Config': nuget,
  '.bundle/config': lines(/^(?:---|"?BUNDLE_MIRROR__)/),
  '.config/composer/config.json': composer,
  '.composer/config.json': composer,
};

export const registryVariable = new RegExp(
  `^(?:npm_config_registry|COREPACK_(?:DEFAULT_TO_LATEST|INTEGRITY_KEYS)|(?:COREPACK_NPM|YARN|BUN_CONFIG)_REGISTRY|YARN_NPM_REGISTRY_SERVER|(?:PIP|UV)_(?:EXTRA_)?INDEX_URL|UV_(?:DEFAULT_)?INDEX|CARGO_REGISTRIES_\\w+_INDEX|HEX_MIRROR|${goVariables.join('|')})$`,
  'i',
);

export async function readRegistrySettings(home: string, env: Environment): Promise<RegistrySettings> {
  const moved: Environment = { '.npmrc': env.NPM_CONFIG_USERCONFIG ?? env.npm_config_userconfig };
  const netrc = await readFile(join(home, '.netrc'), 'utf8').catch(() => '');
  const logins = netrc.match(/(?<=\bmachine\s)\S+/g) ?? [];
  const files: Record<string, string> = {};
  for (const [path, filter] of Object.entries(filters)) {
    // A tool refuses a malformed file outside of the sandbox too.
    const text = await readFile(resolve(home, moved[path] ?? path), 'utf8')
      .then((read) => filter(read, logins))
      .catch(() => null);
    if (text !== null) files[path] = withoutTokens(text);
  }
  const variables = registryVariables(env, logins);
  return { files, variables, hosts: hostsIn([...Object.values(files), ...Object.values(variables)].join('\n')) };
}

function registryVariables(env: Environment, logins: readonly string[]): Readonly<Record<string, string>> {
  const extra = privateIn(env.PIP_EXTRA_INDEX_URL ?? '', logins);
  const given = extra === undefined ? env : { ...env, PIP_INDEX_URL: extra, PIP_EXTRA_INDEX_URL: undefined };
  return Object.fromEntries(
    Object.entries(given).flatMap(([name, value]) =>
      value && registryVariable.test(name) ? [[name, withoutTokens(value)]] : [],
    ),
  );
}

const address = /https?:\/\/[^\s"'<>,|]+/g;
/** Some registries take the token as a part of the path: it looks like a key, or stands where they are known to put it. */
const tokensInPath = [
  /(?<=[^/]\/)(?=[^/]*\d)[\w-]*[A-Za-z0-9]{16}[\w-]*(?=\/|$)/g,
  /(?<=\/(?:auth|t)\/)[^/]{12,}/g,
  /(?<=\.(?:fury|cloudsmith)\.io\/)[^/]{16,}/g,
];

const withoutTokens = (text: string): string =>
  text
    .replaceAll(/(?<=:\/\/)[^\s/]*@/g, '')
    .replaceAll(address, (url) =>
      tokensInPath.reduce((rest, token) => rest.replaceAll(token, 'no-token'), url.replace(/\?.*/, '')),
    );

/** With its port, an entry may also be on the person's own network. */
function hostsIn(text: string): readonly string[] {
  const urls = (text.match(address) ?? [])
    .flatMap((one) => URL.parse(one) ?? [])
    // Maven's default settings block plain HTTP with a mirror at this address, which leads to this PC.
    .filter(({ hostname }) => hostname !== '0.0.0.0');
  return [
    ...new Set(urls.map(({ hostname, port, protocol }) => `${hostname}:${port || (protocol === 'http:' ? 80 : 443)}`)),
  ];
}
