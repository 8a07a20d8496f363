import { cp, readdir, readFile, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { getProxyForUrl } from 'proxy-from-env';
import { z } from 'zod';
import { configFolderOf, mcpServersFileOf } from '../../base/agents/config-paths.ts';
import { cliProfiles, findAgentProfile } from '../../base/agents/profiles.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { Environment } from '../../base/process-context.ts';
import { registerFileSecrets, registerTokens } from '../../base/secrets/private-text.ts';
import { decodeAnyText, readText } from '../../base/user-input/text-file.ts';
import { readToml } from '../../base/user-input/toml.ts';
import { isSecretFileName } from '../../git/local/changes.ts';
import { findCommandLinePaths } from '../../sandbox/files/tools.ts';
import type { SandboxNeeds } from '../../sandbox/sandbox.ts';

type StringMap = Readonly<Record<string, string>>;

/** An MCP server definition, in Claude Code's format. */
export type McpServer =
  | { readonly command: string; readonly args: readonly string[]; readonly env: StringMap }
  | { readonly type: 'http' | 'sse'; readonly url: string; readonly headers: StringMap };

/**
 * The parts of the user's own Claude Code and Codex configuration that are passed to agents. The `personal` setting
 * lists which parts.
 */
export interface PersonalConfig extends Pick<SandboxNeeds, 'readablePaths' | 'hosts'> {
  /** The text of the user's CLAUDE.md or AGENTS.md. */
  readonly instructions: string;
  readonly skillDirs: readonly string[];
  readonly mcpServers: Readonly<Record<string, McpServer>>;
  /** Items of the `personal` setting that were not found on this PC. */
  readonly missingItems: readonly string[];
}

export const emptyPersonalConfig: PersonalConfig = {
  instructions: '',
  skillDirs: [],
  mcpServers: {},
  readablePaths: [],
  hosts: [],
  missingItems: [],
};

const stringMapSchema = z.record(z.string(), z.string()).default({});
/** An MCP server definition, in Claude Code's or Codex's format. */
const serverSchema = z.union([
  z.object({
    command: z.string(),
    args: z.array(z.string()).default([]),
    env: stringMapSchema,
    env_vars: z.array(z.string()).catch([]),
  }),
  z.object({
    url: z.string(),
    type: z.enum(['http', 'sse']).catch('http'),
    headers: stringMapSchema,
    http_headers: stringMapSchema,
    bearer_token_env_var: z.string().optional(),
  }),
]);
const serverMapSchema = z.record(z.string(), z.unknown()).default({});
const configSchema = z.object({ mcpServers: serverMapSchema, mcp_servers: serverMapSchema });

/**
 * Reads the requested items of the user's configuration: `instructions`, `skills` or `mcp:<name>`. Prefers the files
 * of `agent`'s own CLI.
 */
export async function readPersonalConfig(
  requestedItems: readonly string[],
  env: Environment,
  agent: string,
): Promise<PersonalConfig> {
  if (requestedItems.length === 0) return emptyPersonalConfig;
  const home = env.HOME || homedir();
  const ownCli = findAgentProfile(agent)?.cli;
  const clis = cliProfiles.toSorted((a, b) => Number(b === ownCli) - Number(a === ownCli));
  const instructionFiles = requestedItems.includes('instructions')
    ? clis.map((cli) => join(configFolderOf(cli, env), cli.instructionsFile))
    : [];
  const texts = await Promise.all(
    instructionFiles.map((file) =>
      readText(file, { maxBytes: Infinity, replacesInvalidBytes: true }).catch(() => null),
    ),
  );
  const instructions = texts.find((text) => text !== null)?.trim() ?? '';
  const skillRoots = [...clis.map((cli) => configFolderOf(cli, env)), join(home, '.agents')].map((folder) =>
    join(folder, 'skills'),
  );
  const skillDirs = requestedItems.includes('skills') ? await findSkills(skillRoots) : [];
  const files = await Promise.all(clis.map((cli) => readSettingsFile(mcpServersFileOf(cli, env))));
  const configs = files.flatMap((config) => configSchema.safeParse(config).data ?? []);
  const namedServers = requestedItems.flatMap((item) => {
    const name = item.startsWith('mcp:') ? item.slice('mcp:'.length) : null;
    const candidates =
      name === null
        ? []
        : configs.map(({ mcpServers, mcp_servers }) => parseMcpServer(mcpServers[name] ?? mcp_servers[name], env));
    const server = candidates.find((entry) => entry !== null);
    return name === null || server === undefined ? [] : [[name, server] as const];
  });
  const availableItems = [
    instructions !== '' && 'instructions',
    skillDirs.length > 0 && 'skills',
    ...namedServers.map(([name]) => `mcp:${name}`),
  ];
  const commandLineArgs = namedServers.flatMap(([, entry]) =>
    'command' in entry ? [entry.command, ...entry.args] : [],
  );
  const readablePaths = await findCommandLinePaths(commandLineArgs.map((arg) => `'${arg}'`).join(' '), home);
  for (const [name, server] of namedServers) registerFileSecrets(`the MCP server ${name}`, describeServer(server));
  for (const path of [...skillDirs, ...readablePaths.filter((one) => commandLineArgs.includes(one))])
    await registerSecretsIn(path);
  return {
    instructions,
    skillDirs,
    mcpServers: Object.fromEntries(namedServers),
    readablePaths,
    hosts: namedServers.flatMap(([, entry]) => ('url' in entry ? [toAllowedHost(new URL(entry.url))] : [])),
    missingItems: requestedItems.filter((item) => !availableItems.includes(item)),
  };
}

const readSettingsFile = async (file: string): Promise<unknown> =>
  file.endsWith('.toml') ? readToml(file) : parseJson(await readFile(file, 'utf8').catch(() => ''));

/** Only a host with a port may be on the local network, but only one without goes through the user's proxy. */
const toAllowedHost = ({ href, host, port, protocol }: URL): string =>
  port !== '' || getProxyForUrl(href) !== '' ? host : `${host}:${protocol === 'http:' ? 80 : 443}`;

/** Writes a definition so that each value follows its name, as in a file of settings. */
function describeServer(server: McpServer): string {
  const pairs = 'url' in server ? Object.entries(server.headers) : Object.entries(server.env);
  const words = 'url' in server ? [server.url] : server.args;
  return [...pairs.map((pair) => JSON.stringify(pair)), words.join(' ')]
    .join('\n')
    .replaceAll(/authorization\W+\w+ /gi, 'TOKEN","');
}

/** Dependencies and their checksums are public, and an agent may need the same ones. */
const publicNamePattern = /^(?:node_modules|\.git|\.venv)$|[.-]lock(?:\.json|\.yaml)?$/;

/** Registers the secrets in a file, or in all files of a folder. */
async function registerSecretsIn(path: string, depth = 0): Promise<void> {
  const stats = await stat(path).catch(() => null);
  if (stats === null || depth > 8 || publicNamePattern.test(basename(path))) return;
  for (const name of stats.isDirectory() ? await readdir(path).catch(() => []) : [])
    await registerSecretsIn(join(path, name), depth + 1);
  const bytes = stats.isFile() && stats.size <= 256 * 1024 ? await readFile(path).catch(() => null) : null;
  if (bytes === null) return;
  const text = decodeAnyText(bytes);
  if (isSecretFileName(path)) registerFileSecrets(basename(path), bytes);
  // Prose and code have short words that look random, and many words after `key` that are no secrets. A pinned
  // commit, as in `actions/checkout@…`, is public.
  else if (!text.includes('\0')) registerTokens(basename(path), text.replaceAll(/@[\da-f]{40}\b/g, ''), 16);
}

/** Returns the folder of each skill. If two skills have the same name, the first wins. */
async function findSkills(folders: readonly string[]): Promise<readonly string[]> {
  const foldersByName = new Map<string, string>();
  for (const folder of folders) {
    for (const name of await readdir(folder).catch(() => []))
      if (!name.startsWith('.') && !foldersByName.has(name)) foldersByName.set(name, join(folder, name));
  }
  return [...foldersByName.values()];
}

/** Parses an MCP server definition, and expands its environment variables. Returns null if it is invalid. */
function parseMcpServer(definition: unknown, env: Environment): McpServer | null {
  const server = serverSchema.safeParse(definition).data;
  if (server === undefined) return null;
  const expandVariables = (text: string): string =>
    text.replaceAll(/\$\{(\w+)(?::-([^}]*))?\}/g, (_, name, fallback = '') => env[name] ?? fallback);
  const expandAll = (values: StringMap): StringMap =>
    Object.fromEntries(Object.entries(values).map(([name, text]) => [name, expandVariables(text)]));
  if ('command' in server) {
    const inheritedEnv = Object.fromEntries(server.env_vars.map((name) => [name, env[name] ?? '']));
    const serverEnv = { ...inheritedEnv, ...expandAll(server.env) };
    const args = server.args.map(expandVariables);
    return { command: expandVariables(server.command), args, env: serverEnv };
  }
  const token = env[server.bearer_token_env_var ?? ''];
  const headers = {
    ...expandAll(server.headers),
    ...server.http_headers,
    ...(token && { Authorization: `Bearer ${token}` }),
  };
  const url = expandVariables(server.url);
  return URL.canParse(url) ? { type: server.type, url, headers } : null;
}

/** Copies the skills for an agent, so that it cannot modify the user's originals. Skips unreadable skills. */
export async function copySkills({ skillDirs }: PersonalConfig, targetDir: string): Promise<void> {
  for (const skill of skillDirs)
    await cp(skill, join(targetDir, basename(skill)), { recursive: true, dereference: true }).catch(() => {});
}
