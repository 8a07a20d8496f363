import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { configFolderOf } from '../../../base/agents/config-paths.ts';
import { claudeCodeProfile, modelNameVariables } from '../../../base/agents/profiles.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import type { Environment } from '../../../base/process-context.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { readTextOrEmpty } from '../../../base/user-input/text-file.ts';
import { buildAgentEnvironment } from '../../../sandbox/processes/environment.ts';
import type { BilledLogin } from '../api-proxy/api-proxy.ts';
import { customHeadersFromEnv } from '../api-proxy/headers.ts';
import { selfHostedModelFromEnv } from '../self-hosted-model.ts';

/**
 * The login of a Claude subscription plan. Under Anthropic's terms (code.claude.com/docs/en/legal-and-compliance), only
 * Claude Code may use it. The peer therefore leaves this login to the CLI.
 */
export type ClaudePlanLogin =
  /** A token from `claude setup-token`, in CLAUDE_CODE_OAUTH_TOKEN. */
  | { readonly type: 'oauth-token' }
  /** The subscription login that the CLI stored when the user logged in on this PC. */
  | { readonly type: 'plan'; readonly isUsageBased?: true };

/** How the Claude Code CLI authenticates to the API. */
export type ClaudeLogin = (BilledLogin & KeyOrigin) | ClaudePlanLogin;

interface KeyOrigin {
  /** Where the key comes from, for display. Absent if it comes from an environment variable. */
  readonly origin?: string;
}

/** The user's own CLI installation, which stores the login. */
export interface UserClaudeCli {
  readonly home: string;
  readonly configDir: string;
  /** Whether `configDir` is the CLI's default, `~/.claude`. */
  readonly isDefaultConfigDir: boolean;
  readonly env: Readonly<Record<string, string>>;
}

export const anthropicUrl = 'https://api.anthropic.com';

/** Variables that the CLI reads itself. The peer only passes them through. */
export const passthroughVariables = [
  'CLAUDE_CONFIG_DIR',
  'CLAUDE_CODE_OAUTH_TOKEN',
  'ANTHROPIC_BASE_URL',
  'ANTHROPIC_CUSTOM_HEADERS',
];

/** Matches the variables that select the API endpoint and the login. */
const loginVariablePattern =
  /^(?:ANTHROPIC_(?:API_KEY|AUTH_TOKEN|BASE_URL|CUSTOM_HEADERS|WORKSPACE_ID|MODEL)|CLAUDE_CODE_(?:OAUTH_TOKEN|USE_\w+))$/;
const userSettingsSchema = z.object({
  apiKeyHelper: z.string().min(1).optional().catch(undefined),
  model: z.string().min(1).optional().catch(undefined),
  env: z.record(z.string(), z.coerce.string()).default({}),
});

export type ClaudeCodeSettings = ReturnType<typeof readClaudeCodeSettings>;

/**
 * Reads the settings of the `claude-code` executor from the environment and from the user's settings.json. The file
 * takes precedence, as it does in the CLI. If the peer ignored a gateway URL in the file, it would send the gateway's
 * key to Anthropic.
 */
export function readClaudeCodeSettings(shellEnv: Environment) {
  const { apiKeyHelper = null, model = null, env: settingsEnv = {} } = readUserSettings(shellEnv) ?? {};
  // If the shell selects a self-hosted server and settings.json names no server, ignore the credentials in
  // settings.json. They are not meant for that server.
  const isServerFromShellOnly = selfHostedModelFromEnv(shellEnv) !== null && !settingsEnv.ANTHROPIC_BASE_URL;
  const entries = isServerFromShellOnly ? [] : Object.entries(settingsEnv);
  const loginEnv = Object.fromEntries(entries.filter(([name]) => loginVariablePattern.test(name)));
  secrets.registerVariables(loginEnv);
  const modelEnv = Object.fromEntries(entries.filter(([name]) => modelNameVariables.includes(name)));
  const env: Environment = { ...shellEnv, ...loginEnv, ...modelEnv };
  const userCli = userCliFromEnv(env);
  const ignoresKey = prefersSubscription(env, userCli);
  return {
    /** The path of the executable. Null means `claude` on the PATH. */
    path: env.CLAUDE_CODE_PATH || null,
    searchPath: env.PATH ?? '',
    login: loginFromEnv(ignoresKey ? { ...env, ANTHROPIC_API_KEY: undefined } : env),
    /** Whether the user has a subscription, and has told Claude Code not to use ANTHROPIC_API_KEY. */
    ignoresKey,
    /**
     * A command that prints an API key, and the environment to run it in. Takes precedence over a subscription plan.
     */
    keyHelper: apiKeyHelper === null ? null : { command: apiKeyHelper, env },
    /**
     * The name of the variable that points the user's CLI at a cloud platform such as Bedrock, or null if none is set.
     */
    cloudPlatformVariable:
      ['BEDROCK', 'VERTEX', 'FOUNDRY']
        .map((name) => `CLAUDE_CODE_USE_${name}`)
        .find((name) => /^(?:1|true|yes|on)$/i.test(env[name] ?? '')) ?? null,
    headers: customHeadersFromEnv(env),
    /** The URL of the API. Null means Anthropic's own API. */
    baseUrl: env.ANTHROPIC_BASE_URL || null,
    selfHostedModel: selfHostedModelFromEnv(env),
    /** The value for ENABLE_TOOL_SEARCH. As in a terminal, it is off by default for a gateway, which may not support it. */
    toolSearch:
      settingsEnv.ENABLE_TOOL_SEARCH ||
      env.ENABLE_TOOL_SEARCH ||
      String(URL.parse(env.ANTHROPIC_BASE_URL || anthropicUrl)?.origin === anthropicUrl),
    modelNames: pickVariables(env, modelNameVariables),
    /** The model that `claude` uses in a terminal, if the user has chosen one. */
    terminalModel: env.ANTHROPIC_MODEL || model,
    /** The context window of the self-hosted model. Null means that the peer asks the model's server. */
    contextTokens: Number(env.CLAUDE_CODE_MAX_CONTEXT_TOKENS) || null,
    /** How many times the CLI retries a call after a transient failure. The waits add up to about 90 s. */
    retries: 8,
    userCli,
  };
}

function readUserSettings({ CLAUDE_CONFIG_DIR: customConfigDir, HOME: home }: Environment) {
  const folder = customConfigDir || (home && join(home, '.claude'));
  return folder ? parseJsonAs(userSettingsSchema, readTextOrEmpty(join(folder, 'settings.json'))) : null;
}

const pickVariables = (env: Environment, names: readonly string[]): Readonly<Record<string, string>> =>
  Object.fromEntries(names.flatMap((name) => (env[name] ? [[name, env[name]]] : [])));

const storedAccountSchema = z.object({
  primaryApiKey: z.string().min(1).optional().catch(undefined),
  oauthAccount: z
    .object({ accountUuid: z.string().min(1), seatTier: z.string().optional().catch(undefined) })
    .optional()
    .catch(undefined),
  /** The CLI asks once whether to use a key of the environment, and remembers the last 20 characters of a rejected one. */
  customApiKeyResponses: z
    .object({ rejected: z.array(z.string()) })
    .optional()
    .catch(undefined),
});

/**
 * Reads the CLI's `.claude.json`, which holds the account id and, after a login to the Anthropic Console, an API key.
 */
export const readStoredAccount = ({ home, configDir, isDefaultConfigDir }: UserClaudeCli) =>
  parseJsonAs(storedAccountSchema, readTextOrEmpty(join(isDefaultConfigDir ? home : configDir, '.claude.json')));

/** Whether the user has answered No when Claude Code asked whether to use this key. */
export const isRejectedKey = (key: string, env: Environment): boolean =>
  readStoredAccount(userCliFromEnv(env))?.customApiKeyResponses?.rejected.includes(key.trim().slice(-20)) === true;

/** Any other key wins over a subscription, because a service or a shared mesh has nobody who could approve it. */
function prefersSubscription(env: Environment, userCli: UserClaudeCli): boolean {
  const key = env.ANTHROPIC_API_KEY?.trim();
  if (!key || selfHostedModelFromEnv(env) !== null) return false;
  const { oauthAccount, primaryApiKey } = readStoredAccount(userCli) ?? {};
  const isLoggedInToPlan = oauthAccount !== undefined && primaryApiKey === undefined;
  const hasSubscription = isLoggedInToPlan || Boolean(env.CLAUDE_CODE_OAUTH_TOKEN);
  return hasSubscription && isRejectedKey(key, env);
}

function loginFromEnv(env: Environment): ClaudeLogin {
  if (env.ANTHROPIC_AUTH_TOKEN) return { type: 'auth-token', key: env.ANTHROPIC_AUTH_TOKEN };
  if (env.ANTHROPIC_API_KEY) return { type: 'api-key', key: env.ANTHROPIC_API_KEY };
  // Self-hosted servers need no key, and must not receive a subscription login.
  if (selfHostedModelFromEnv(env) !== null) return { type: 'api-key', key: 'none' };
  if (env.CLAUDE_CODE_OAUTH_TOKEN) return { type: 'oauth-token' };
  return { type: 'plan' };
}

function userCliFromEnv(env: Environment): UserClaudeCli {
  const home = env.HOME || homedir();
  return {
    home,
    configDir: configFolderOf(claudeCodeProfile.cli, env),
    isDefaultConfigDir: !env.CLAUDE_CONFIG_DIR,
    env: {
      ...buildAgentEnvironment(tmpdir(), env),
      ...pickVariables(env, passthroughVariables),
      DISABLE_AUTOUPDATER: '1',
    },
  };
}

/** Whether each call costs money. A subscription plan is prepaid. */
export const isBilled = (login: ClaudeLogin): login is BilledLogin & KeyOrigin => 'key' in login;
