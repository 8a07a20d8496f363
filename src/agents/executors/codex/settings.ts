import { homedir, tmpdir } from 'node:os';
import { configFolderOf } from '../../../base/agents/config-paths.ts';
import { codexProfile } from '../../../base/agents/profiles.ts';
import type { Environment } from '../../../base/process-context.ts';
import { buildAgentEnvironment } from '../../../sandbox/processes/environment.ts';

/** An API key that is billed by usage. Agents use it through the peer's API proxy. */
export interface OpenAiKey {
  readonly type: 'api-key';
  readonly key: string;
  /** Where the key comes from, for display, such as the name of an environment variable. */
  readonly origin: string;
  /** The server that the key is meant for. Defaults to `CodexSettings.baseUrl`. */
  readonly baseUrl?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The model of a custom provider, which may not offer Codex's default models. */
  readonly model?: string;
  /** Set if a custom provider offers OpenAI's endpoint for web searches. */
  readonly hasWebSearch?: true;
}

export type CodexLogin =
  | OpenAiKey
  /** The Codex CLI's own stored login, usually for a ChatGPT plan. The peer never uses this login directly. */
  | { readonly type: 'own' };

/** The user's own CLI installation, which stores the login. */
export interface UserCodexCli {
  readonly home: string;
  /** CODEX_HOME, which contains `auth.json`. */
  readonly configDir: string;
  readonly env: Readonly<Record<string, string>>;
}

export const openAiUrl = 'https://api.openai.com/v1';

export type CodexSettings = ReturnType<typeof readCodexSettings>;

/** Reads the settings of the `codex` executor from the environment. */
export const readCodexSettings = (env: Environment) => ({
  /** The path of the executable. Null means `codex` on the PATH. */
  path: env.CODEX_PATH || null,
  searchPath: env.PATH ?? '',
  /** This key takes precedence over a stored login, as it does in the CLI. */
  key: keyFromEnv(env, 'CODEX_API_KEY'),
  /**
   * This key is used only if there is no stored login. Many users set OPENAI_API_KEY for other tools, and expect Codex
   * to use their subscription.
   */
  fallbackKey: keyFromEnv(env, 'OPENAI_API_KEY'),
  baseUrl: env.OPENAI_BASE_URL || openAiUrl,
  /** Overrides the ChatGPT URL for the stored login. Only tests set it. */
  chatGptUrl: null as string | null,
  /** Delays before resuming a run after the API was overloaded. */
  backoffMs: [5_000, 20_000, 60_000],
  userCli: userCliFromEnv(env),
  /** The full environment, because the user's config.toml may refer to any variable. */
  env,
});

function keyFromEnv(env: Environment, variable: string): OpenAiKey | null {
  const key = env[variable];
  return key ? { type: 'api-key', key, origin: variable } : null;
}

function userCliFromEnv(env: Environment): UserCodexCli {
  const home = env.HOME || homedir();
  const configDir = configFolderOf(codexProfile.cli, env);
  return { home, configDir, env: { ...buildAgentEnvironment(tmpdir(), env), CODEX_HOME: configDir } };
}

/** Describes the login for display to the user. */
export const describeCodexLogin = (login: CodexLogin): string =>
  login.type === 'api-key' ? `with ${login.origin}` : 'with the login of `codex`';

/** A gateway or a local server would answer each search with 404. */
export const canSearchWeb = ({ baseUrl, hasWebSearch }: OpenAiKey, settings: CodexSettings): boolean =>
  hasWebSearch ?? (baseUrl ?? settings.baseUrl).replace(/\/$/, '') === openAiUrl;
