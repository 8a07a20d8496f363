import { cp, readdir, readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { readText } from '../../base/typed/text-file.ts';
import { readToml } from '../../base/typed/toml.ts';
import { programsIn } from '../../sandbox/files/tools.ts';
import type { Needs } from '../../sandbox/sandbox.ts';

type Names = Readonly<Record<string, string>>;
type Env = Readonly<Record<string, string | undefined>>;

/** In the format of Claude Code. */
export type McpServer =
  | { readonly command: string; readonly args: readonly string[]; readonly env: Names }
  | { readonly type: 'http' | 'sse'; readonly url: string; readonly headers: Names };

/** What agents get of the person's own set-up for Claude Code and Codex: the setting `personal`. */
export interface Personal extends Pick<Needs, 'readable' | 'hosts'> {
  readonly instructions: string;
  /** The folder of each skill. */
  readonly skills: readonly string[];
  readonly servers: Readonly<Record<string, McpServer>>;
  /** What was asked for, but is not there. */
  readonly missing: readonly string[];
}

export const noPersonal: Personal = { instructions: '', skills: [], servers: {}, readable: [], hosts: [], missing: [] };

const names = z.record(z.string(), z.string()).default({});
/** Claude Code's fields, and those of Codex. */
const serverSchema = z.union([
  z.object({
    command: z.string(),
    args: z.array(z.string()).default([]),
    env: names,
    env_vars: z.array(z.string()).catch([]),
  }),
  z.object({
    url: z.string(),
    type: z.enum(['http', 'sse']).catch('http'),
    headers: names,
    http_headers: names,
    bearer_token_env_var: z.string().optional(),
  }),
]);
const servers = z.record(z.string(), z.unknown()).default({});
const configSchema = z.object({ mcpServers: servers, mcp_servers: servers });

/** Reads what `wanted` names. An agent gets the files of its own program first, and else those of the other one. */
export async function readPersonal(wanted: readonly string[], env: Env, agent: string): Promise<Personal> {
  if (wanted.length === 0) return noPersonal;
  const home = env.HOME || homedir();
  const [claude, codex] = [env.CLAUDE_CONFIG_DIR || join(home, '.claude'), env.CODEX_HOME || join(home, '.codex')];
  const ownFirst = <T>(ofClaude: T, ofCodex: T): readonly T[] =>
    agent === 'codex' ? [ofCodex, ofClaude] : [ofClaude, ofCodex];
  const files = wanted.includes('instructions') ? ownFirst(join(claude, 'CLAUDE.md'), join(codex, 'AGENTS.md')) : [];
  const texts = await Promise.all(files.map((file) => readText(file, { limit: 256 * 1024 }).catch(() => null)));
  const instructions = texts.find((one) => one !== null)?.text.trim() ?? '';
  const folders = [...ownFirst(claude, codex), join(home, '.agents')].map((folder) => join(folder, 'skills'));
  const skills = wanted.includes('skills') ? await skillsIn(folders) : [];
  const configs = ownFirst(
    parseJson(await readFile(join(env.CLAUDE_CONFIG_DIR || home, '.claude.json'), 'utf8').catch(() => '')),
    await readToml(join(codex, 'config.toml')),
  ).flatMap((config) => configSchema.safeParse(config).data ?? []);
  const found = wanted.flatMap((item) => {
    const name = item.startsWith('mcp:') ? item.slice('mcp:'.length) : null;
    const all =
      name === null
        ? []
        : configs.map(({ mcpServers, mcp_servers }) => serverOf(mcpServers[name] ?? mcp_servers[name], env));
    const server = all.find((one) => one !== null);
    return name === null || server === undefined ? [] : [[name, server] as const];
  });
  const there = [
    instructions !== '' && 'instructions',
    skills.length > 0 && 'skills',
    ...found.map(([name]) => `mcp:${name}`),
  ];
  const words = found.flatMap(([, one]) => ('command' in one ? [one.command, ...one.args] : []));
  return {
    instructions,
    skills,
    servers: Object.fromEntries(found),
    readable: await programsIn(words.map((word) => `'${word}'`).join(' '), home),
    hosts: found.flatMap(([, one]) => ('url' in one ? [new URL(one.url).host] : [])),
    missing: wanted.filter((item) => !there.includes(item)),
  };
}

/** Of two skills with one name, the first wins. */
async function skillsIn(folders: readonly string[]): Promise<readonly string[]> {
  const found = new Map<string, string>();
  for (const folder of folders) {
    for (const name of await readdir(folder).catch(() => []))
      if (!name.startsWith('.') && !found.has(name)) found.set(name, join(folder, name));
  }
  return [...found.values()];
}

/** Fills in the variables that the server names, and remembers its secrets. Null if it is not a server. */
function serverOf(given: unknown, env: Env): McpServer | null {
  const server = serverSchema.safeParse(given).data;
  if (server === undefined) return null;
  const filled = (text: string): string =>
    text.replaceAll(/\$\{(\w+)(?::-([^}]*))?\}/g, (_, name, otherwise = '') => env[name] ?? otherwise);
  const allFilled = (all: Names): Names =>
    Object.fromEntries(Object.entries(all).map(([name, text]) => [name, filled(text)]));
  if ('command' in server) {
    const passed = Object.fromEntries(server.env_vars.map((name) => [name, env[name] ?? '']));
    const own = { ...passed, ...allFilled(server.env) };
    secrets.learnVariables(own);
    const args = server.args.map(filled);
    for (const arg of args) secrets.learnVariables({ MCP_ARGUMENT: arg.replace(/^--?[\w-]+=/, '') });
    return { command: filled(server.command), args, env: own };
  }
  const token = env[server.bearer_token_env_var ?? ''];
  const headers = {
    ...allFilled(server.headers),
    ...server.http_headers,
    ...(token && { Authorization: `Bearer ${token}` }),
  };
  for (const [name, value] of Object.entries(headers))
    secrets.learnVariables({
      [name.replaceAll('-', '_').replace(/^authorization$/i, 'MCP_TOKEN')]: value.replace(/^\w+ /, ''),
    });
  const url = filled(server.url);
  secrets.learnVariables({ MCP_URL: url });
  return URL.canParse(url) ? { type: server.type, url, headers } : null;
}

/** Agents get copies, so the person's own stay as they are. A skill that cannot be read is left out. */
export async function copySkills({ skills }: Personal, to: string): Promise<void> {
  for (const skill of skills)
    await cp(skill, join(to, basename(skill)), { recursive: true, dereference: true }).catch(() => {});
}
