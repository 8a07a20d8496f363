import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { agentEnvironment } from '../../../sandbox/processes/environment.ts';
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
export type Login = Key | Plan;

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
const ownVariables = ['CLAUDE_CONFIG_DIR', 'CLAUDE_CODE_OAUTH_TOKEN', 'ANTHROPIC_BASE_URL'];

export type ClaudeCodeSettings = ReturnType<typeof claudeCodeSettings>;

/** What the `claude-code` executor takes from the environment. */
export const claudeCodeSettings = (env: Env) => ({
  /** Null means `claude` on the PATH. */
  path: env.CLAUDE_CODE_PATH || null,
  searchPath: env.PATH ?? '',
  login: loginOf(env),
  /** Null means Anthropic's own API. */
  baseUrl: env.ANTHROPIC_BASE_URL || null,
  ownModel: ownModel(env),
  /** How many tokens the own model can read. Null: ask its server. */
  contextTokens: Number(env.CLAUDE_CODE_MAX_CONTEXT_TOKENS) || null,
  /** How often the CLI retries a call after a temporary failure. It waits for a minute and a half in total. */
  retries: 8,
  own: ownCli(env),
});

function loginOf(env: Env): Login {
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
export const isBilled = (login: Login): login is Key => login.type === 'api-key' || login.type === 'auth-token';

/** For people: the login that agents use here. */
export function loginText({ type }: Login): string {
  switch (type) {
    case 'api-key':
      return 'with ANTHROPIC_API_KEY';
    case 'auth-token':
      return 'with ANTHROPIC_AUTH_TOKEN';
    case 'oauth-token':
      return 'with the plan of CLAUDE_CODE_OAUTH_TOKEN';
    case 'plan':
      return 'with the plan that `claude` is logged in to';
  }
}
