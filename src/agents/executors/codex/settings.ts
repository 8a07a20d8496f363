import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { agentEnvironment } from '../../../sandbox/processes/environment.ts';

/** A key that is billed by use. Agents use it through the peer's gate. */
export interface OpenAiKey {
  readonly type: 'api-key';
  readonly key: string;
  /** For people: the variable that it is from, or another place. */
  readonly variable: string;
  /** The server that it is meant for. Absent: `baseUrl` of the settings. */
  readonly baseUrl?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The model of a provider of one's own, which may not have those that Codex would choose. */
  readonly model?: string;
}

export type CodexLogin =
  | OpenAiKey
  /** A login that the CLI stores, usually of a ChatGPT plan. The peer never uses it: the CLI finds it by itself. */
  | { readonly type: 'own' };

/** The person's own CLI, which stores the login. */
export interface OwnCodex {
  readonly home: string;
  /** CODEX_HOME, with `auth.json`. */
  readonly folder: string;
  readonly env: Readonly<Record<string, string>>;
}

type Env = Readonly<Record<string, string | undefined>>;

export const openAiUrl = 'https://api.openai.com/v1';

export type CodexSettings = ReturnType<typeof codexSettings>;

/** What the `codex` executor takes from the environment. */
export const codexSettings = (env: Env) => ({
  /** Null means `codex` on the PATH. */
  path: env.CODEX_PATH || null,
  searchPath: env.PATH ?? '',
  /** Like the CLI, the peer prefers it to a stored login. */
  key: keyIn(env, 'CODEX_API_KEY'),
  /** Many people have set it for other programs, so a stored login, which may be paid for, goes first. */
  spareKey: keyIn(env, 'OPENAI_API_KEY'),
  baseUrl: env.OPENAI_BASE_URL || openAiUrl,
  /** Another ChatGPT for the stored login. Only tests set it. */
  chatGptUrl: null as string | null,
  /** Pauses before a run goes on after the API was overloaded, in milliseconds. */
  backoffMs: [5_000, 20_000, 60_000],
  own: ownCodex(env),
  /** The person's config.toml may name variables. */
  env,
});

function keyIn(env: Env, variable: string): OpenAiKey | null {
  const key = env[variable];
  return key ? { type: 'api-key', key, variable } : null;
}

function ownCodex(env: Env): OwnCodex {
  const home = env.HOME || homedir();
  const folder = env.CODEX_HOME || join(home, '.codex');
  return { home, folder, env: { ...agentEnvironment(tmpdir(), env), CODEX_HOME: folder } };
}

/** For people: the login that agents use here. */
export const loginText = (login: CodexLogin): string =>
  login.type === 'api-key' ? `with ${login.variable}` : 'with the login of `codex`';
