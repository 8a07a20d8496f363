/** Reads the base commit's hooks, variables and MCP servers, and gives them a form in which they run behind the relay. */
import { join } from 'node:path';
import { z } from 'zod';
import { shellQuote } from '../../../../base/console-text.ts';
import { resolveInside } from '../../../../base/files/inside.ts';
import { readFileOrEmpty } from '../../../../base/files/inspect.ts';
import { parseJsonAs } from '../../../../base/parse-json.ts';
import { toRelayed } from '../../../../sandbox/login/layout.ts';

const variablesSchema = z.record(z.string(), z.coerce.string());
const hookSchema = z.looseObject({ command: z.string().optional(), args: z.array(z.string()).optional() });
const hooksSchema = z.record(z.string(), z.array(z.looseObject({ hooks: z.array(hookSchema) })));
export type Hooks = z.infer<typeof hooksSchema>;

const settingsSchema = z.object({
  hooks: hooksSchema.catch({}),
  disableAllHooks: z.boolean().catch(false),
  env: variablesSchema.catch({}),
  disabledMcpjsonServers: z.array(z.string()).catch([]),
});
const serversSchema = z.record(z.string(), z.looseObject({ env: variablesSchema.optional() }));
const mcpFileSchema = z.object({ mcpServers: serversSchema });

export interface RepositorySettings {
  readonly hooks: Hooks;
  readonly env: Readonly<Record<string, string>>;
  readonly mcpServers: z.infer<typeof serversSchema>;
}

/** `root` has the base commit's files. `folders` lead from its root to the agent's working directory. */
export function readRepositorySettings(root: string, folders: readonly string[]): RepositorySettings {
  const read = (...path: readonly string[]): string =>
    readFileOrEmpty(resolveInside(root, join(root, ...path)) ?? '').trim();
  const text = read(folders.at(-1) ?? '', '.claude/settings.json');
  const settings = parseJsonAs(settingsSchema, text) ?? settingsSchema.parse({});
  const servers = folders.flatMap((folder) =>
    Object.entries(parseJsonAs(mcpFileSchema, read(folder, '.mcp.json'))?.mcpServers ?? {}),
  );
  return {
    hooks: settings.disableAllHooks ? {} : toShellForm(settings.hooks),
    env: settings.env,
    mcpServers: Object.fromEntries(servers.filter(([name]) => !settings.disabledMcpjsonServers.includes(name))),
  };
}

/** The CLI starts a hook with `args` directly, and not through its shell. */
function toShellForm(hooks: Hooks): Hooks {
  const quote = (word: string): string =>
    word
      .split(/\$\{CLAUDE_PROJECT_DIR\}/)
      .map(shellQuote)
      .join('"$CLAUDE_PROJECT_DIR"');
  const convert = ({ args, ...hook }: z.infer<typeof hookSchema>) =>
    args === undefined ? hook : { ...hook, command: [hook.command ?? '', ...args].map(quote).join(' ') };
  return Object.fromEntries(
    Object.entries(hooks).map(([event, groups]) => [
      event,
      groups.map((group) => ({ ...group, hooks: group.hooks.map(convert) })),
    ]),
  );
}

/**
 * Returns the text for `--mcp-config`. The relay starts with a server's variables, so they get names that it does not obey.
 * The CLI would expand `${HOME}` and `${PATH}` to its own values.
 */
export function formatMcpConfig(servers: Readonly<Record<string, object>>): string {
  const entries = Object.entries(serversSchema.parse(servers)).map(([name, { env, ...server }]) => [
    name,
    { ...server, ...(env && { env: toRelayed(env) }) },
  ]);
  const text = JSON.stringify({ mcpServers: Object.fromEntries(entries) });
  return text.replaceAll(/(?<=\$\{)(?:HOME|PATH)(?=[:}])/g, (name) => Object.keys(toRelayed({ [name]: '' })).join());
}
