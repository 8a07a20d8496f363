import { readFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { parseAs } from '../../../base/parse-json.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { agentEnvironment } from '../../../sandbox/processes/environment.ts';
import { customHeaders } from '../gate/gate-headers.ts';
import type { Key } from '../gate/key-gate.ts';
import { ownModel } from '../own-model.ts';

/**
 * The login of a Claude plan. By Anthropic's terms (code.claude.com/docs/en/legal-and-compliance), only Claude Code may
 * use it, so the peer does not: the CLI finds it by itself.
 */
export type Plan =
  /** In CLAUDE_CODE_OAUTH_TOKEN, from `claude setup-token`. */
  | { readonly type: 'oauth-token' }
  /** A person has logged in on this PC, and the CLI stores that login. */
  | { readonly type: 'plan' };

/** How the CLI authenticates to the API, in the CLI's own order of preference. */
export type ClaudeLogin = (Key & Named) | Plan;

interface Named {
  /** For people: where the key is from. Absent: its variable. */
  readonly origin?: string;
}

/** The person's own CLI, which stores the login. */
export interface OwnCli {
  readonly home: string;
  readonly configDir: string;
  /** Whether `configDir` is the CLI's default. */
  readonly isDefault: boolean;
  readonly env: Readonly<Record<string, string>>;
}

type Env = Readonly<Record<string, string | undefined>>;

/** The CLI reads these by itself. The peer only hands them on, as a shell does. */
const ownVariables = ['CLAUDE_CONFIG_DIR', 'CLAUDE_CODE_OAUTH_TOKEN', 'ANTHROPIC_BASE_URL', 'ANTHROPIC_CUSTOM_HEADERS'];

/** The variables that say where calls go, and with which login. */
const ofLogin =
  /^(?:ANTHROPIC_(?:API_KEY|AUTH_TOKEN|BASE_URL|CUSTOM_HEADERS|WORKSPACE_ID|MODEL)|CLAUDE_CODE_(?:OAUTH_TOKEN|USE_\w+))$/;
const ownSettingsSchema = z.object({
  apiKeyHelper: z.string().min(1).optional().catch(undefined),
  env: z.record(z.string(), z.coerce.string()).default({}),
});

export type ClaudeCodeSettings = ReturnType<typeof claudeCodeSettings>;

/**
 * What the `claude-code` executor takes from the environment, and from the login in the person's settings.json. As in
 * the CLI, that file wins: otherwise the key for a gateway would go to Anthropic.
 */
export function claudeCodeSettings(shell: Env) {
  const { apiKeyHelper = null, env: stored = {} } = ownSettings(shell) ?? {};
  // The file's login is not meant for a server that only the shell names.
  const isOtherServer = ownModel(shell) !== null && !stored.ANTHROPIC_BASE_URL;
  const added = Object.fromEntries(Object.entries(stored).filter(([name]) => !isOtherServer && ofLogin.test(name)));
  secrets.learnVariables(added);
  const env: Env = { ...shell, ...added };
  return {
    /** Null means `claude` on the PATH. */
    path: env.CLAUDE_CODE_PATH || null,
    searchPath: env.PATH ?? '',
    login: loginOf(env),
    /** A command that prints a key, and the environment that it gets. It goes before a plan. */
    keyHelper: apiKeyHelper === null ? null : { command: apiKeyHelper, env },
    /** The variable that sends the person's own CLI to a cloud platform. */
    platform:
      ['BEDROCK', 'VERTEX', 'FOUNDRY']
        .map((name) => `CLAUDE_CODE_USE_${name}`)
        .find((name) => /^(?:1|true|yes|on)$/i.test(env[name] ?? '')) ?? null,
    headers: customHeaders(env),
    /** Null means Anthropic's own API. */
    baseUrl: env.ANTHROPIC_BASE_URL || null,
    ownModel: ownModel(env),
    /** How many tokens the own model can read. Null: ask its server. */
    contextTokens: Number(env.CLAUDE_CODE_MAX_CONTEXT_TOKENS) || null,
    /** How often the CLI retries a call after a temporary failure. It waits for a minute and a half in total. */
    retries: 8,
    own: ownCli(env),
  };
}

function ownSettings({ CLAUDE_CONFIG_DIR: given, HOME: home }: Env) {
  const folder = given || (home && join(home, '.claude'));
  try {
    return folder ? parseAs(ownSettingsSchema, readFileSync(join(folder, 'settings.json'), 'utf8')) : null;
  } catch {
    return null;
  }
}

function loginOf(env: Env): ClaudeLogin {
  if (env.ANTHROPIC_AUTH_TOKEN) return { type: 'auth-token', key: env.ANTHROPIC_AUTH_TOKEN };
  if (env.ANTHROPIC_API_KEY) return { type: 'api-key', key: env.ANTHROPIC_API_KEY };
  // Own servers need no key, and must not get the login of a plan.
  if (ownModel(env) !== null) return { type: 'api-key', key: 'none' };
  if (env.CLAUDE_CODE_OAUTH_TOKEN) return { type: 'oauth-token' };
  return { type: 'plan' };
}

function ownCli(env: Env): OwnCli {
  const home = env.HOME || homedir();
  const given = env.CLAUDE_CONFIG_DIR || null;
  const passed = ownVariables.flatMap((name) => (env[name] ? [[name, env[name]]] : []));
  return {
    home,
    configDir: given ?? join(home, '.claude'),
    isDefault: given === null,
    env: {
      ...agentEnvironment(tmpdir(), env),
      ...Object.fromEntries(passed),
      DISABLE_AUTOUPDATER: '1',
    },
  };
}

/** Whether each call costs money. A plan is already paid for. */
export const isBilled = (login: ClaudeLogin): login is Key & Named => 'key' in login;
