/** Reads the base commit's hooks, variables and MCP servers, and gives them a form in which they run behind the relay. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { shellQuote } from '../../../../base/console-text.ts';
import { resolveInside } from '../../../../base/files/inside.ts';
import { readFileOrEmpty } from '../../../../base/files/inspect.ts';
import { parseJsonAs } from '../../../../base/parse-json.ts';
import { toRelayed, toRelayedName } from '../../../../sandbox/login/layout.ts';

const variablesSchema = z.record(z.string(), z.coerce.string());
const hookSchema = z.looseObject({
  type: z.enum(['command', 'http', 'prompt', 'agent', 'mcp_tool']),
  command: z.string().optional(),
  args: z.array(z.string()).optional(),
  headers: z.record(z.string(), z.string()).optional(),
  allowedEnvVars: z.array(z.string()).optional(),
});
type Hook = z.infer<typeof hookSchema>;
const groupSchema = z.looseObject({ matcher: z.string().optional(), hooks: z.array(z.unknown()) });
export type Hooks = Readonly<Record<string, readonly object[]>>;

const settingsSchema = z.object({
  hooks: z.unknown().default({}),
  disableAllHooks: z.boolean().catch(false),
  env: variablesSchema.catch({}),
  permissions: z.object({ deny: z.array(z.string()) }).catch({ deny: [] }),
  disabledMcpjsonServers: z.array(z.string()).catch([]),
});
/** The CLI would call a server of another type, such as a connector of claude.ai, with the login. */
const serverSchema = z.looseObject({
  type: z.enum(['stdio', 'http', 'streamable-http', 'sse', 'ws']).optional(),
  env: variablesSchema.optional(),
});
const objectSchema = z.record(z.string(), z.unknown());
const mcpFileSchema = z.object({ mcpServers: objectSchema });

export interface RepositorySettings {
  readonly hooks: Hooks;
  readonly env: Readonly<Record<string, string>>;
  readonly mcpServers: Readonly<Record<string, object>>;
  readonly denyRules: readonly string[];
  /** Names the settings, hooks and servers that are left out because they are malformed. */
  readonly malformed: readonly string[];
}

/** `root` has the base commit's files. `folders` lead from its root to the agent's working directory. */
export function readRepositorySettings(root: string, folders: readonly string[]): RepositorySettings {
  const read = (...path: readonly string[]): string =>
    readFileOrEmpty(resolveInside(root, join(root, ...path)) ?? '').trim();
  const malformed: string[] = [];
  const keepValid = <Value>(schema: z.ZodType<Value>, value: unknown, name: string): readonly Value[] => {
    const { success, data } = schema.safeParse(value);
    if (!success) malformed.push(name);
    return success ? [data] : [];
  };
  const file = join(folders.at(-1) ?? '', '.claude/settings.json');
  const [settings = settingsSchema.parse({})] = keepValid(
    settingsSchema,
    parseJsonAs(objectSchema, read(file) || '{}'),
    file,
  );
  const [events = {}] = settings.disableAllHooks ? [] : keepValid(objectSchema, settings.hooks, `hooks in ${file}`);
  const readGroup = (group: unknown, name: string): readonly object[] =>
    keepValid(groupSchema, group, `${name} in ${file}`).map(({ hooks, ...rest }) => ({
      ...rest,
      hooks: hooks
        .flatMap((hook, index) => keepValid(hookSchema, hook, `${name}.hooks[${index}] in ${file}`))
        .map(toRelayedHook),
    }));
  const hooks = Object.entries(events).map(([event, value]) => {
    const [groups = []] = keepValid(z.array(z.unknown()), value, `hooks.${event} in ${file}`);
    return [event, groups.flatMap((group, index) => readGroup(group, `hooks.${event}[${index}]`))];
  });
  const servers = folders
    .flatMap((folder) => Object.entries(parseJsonAs(mcpFileSchema, read(folder, '.mcp.json'))?.mcpServers ?? {}))
    .filter(([name]) => !settings.disabledMcpjsonServers.includes(name))
    .flatMap(([name, server]) =>
      keepValid(serverSchema, server, `the MCP server ${name}`).map((valid) => [name, valid]),
    );
  const { env, permissions } = settings;
  return {
    hooks: Object.fromEntries(hooks),
    env,
    mcpServers: Object.fromEntries(servers),
    denyRules: permissions.deny,
    malformed,
  };
}

/** Takes the variables out of the settings in a copy of `.claude`, because the CLI would obey all of them. */
export function removeVariables(folder: string): void {
  const file = join(folder, 'settings.json');
  const settings = parseJsonAs(objectSchema, readFileOrEmpty(file).trim());
  if (settings !== null && !('env' in settings)) return;
  // The CLI might find variables in a text that the peer cannot parse.
  rmSync(file, { force: true, recursive: true });
  const $comment = 'This copy lacks `env`. The shell shows the whole file.';
  if (settings !== null) writeFileSync(file, JSON.stringify({ ...settings, env: undefined, $comment }, null, 2));
}

/** The CLI sets `CLAUDE_PROJECT_DIR` itself. Under any other name, it could find its own value, such as the login's token. */
const toAgentsName = (name: string): string => (name === 'CLAUDE_PROJECT_DIR' ? name : toRelayedName(name));

/** The CLI starts a hook with `args` directly, and not through its shell. It fills in an HTTP hook's variables itself. */
function toRelayedHook({ args, headers, allowedEnvVars, ...hook }: Hook): object {
  const quote = (word: string): string =>
    word
      .split(/\$\{CLAUDE_PROJECT_DIR\}/)
      .map(shellQuote)
      .join('"$CLAUDE_PROJECT_DIR"');
  const rename = ([name, value]: readonly [string, string]) => [
    name,
    value.replaceAll(/(?<=\$\{?)[A-Z_]\w*/g, toAgentsName),
  ];
  return {
    ...hook,
    ...(args && { command: [hook.command ?? '', ...args].map(quote).join(' ') }),
    ...(headers && { headers: Object.fromEntries(Object.entries(headers).map(rename)) }),
    ...(allowedEnvVars && { allowedEnvVars: allowedEnvVars.map(toAgentsName) }),
  };
}

/**
 * Returns the text for `--mcp-config`. The relay starts with a server's variables, so they get names that it does not obey.
 * The CLI expands each `${NAME}` itself.
 */
export function formatMcpConfig(servers: Readonly<Record<string, object>>): string {
  const entries = Object.entries(z.record(z.string(), serverSchema).parse(servers)).map(
    ([name, { env, ...server }]) => [name, { ...server, ...(env && { env: toRelayed(env) }) }],
  );
  const text = JSON.stringify({ mcpServers: Object.fromEntries(entries) });
  return text.replaceAll(/(?<=\$\{)\w+/g, toAgentsName);
}
