import { AppLogin } from '../logins/app-login.ts';
import { GhLogin } from '../logins/gh-login.ts';
import { type GitHubLogin, TokenLogin } from '../logins/login.ts';
import { type Fetch, fetchFor } from './proxy.ts';

/** Which GitHub to use, and with which login. */
export interface GitHubSettings {
  /** Neither URL ends with a slash. */
  readonly apiUrl: string;
  readonly serverUrl: string;
  readonly login: GitHubLogin;
  /** For every request to GitHub, so that it goes through the company's proxy. */
  readonly fetch: Fetch;
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** A login remembers its tokens, so an environment always gets the same one. */
const known = new WeakMap<Environment, GitHubSettings>();

/**
 * Reads GITHUB_API_URL and GITHUB_SERVER_URL, and the login: a GitHub App if its variables are set, else GH_TOKEN or
 * GITHUB_TOKEN, else that of `gh`. An empty variable counts as unset.
 */
export function gitHubSettings(env: Environment): GitHubSettings {
  const settings = known.get(env) ?? settingsIn(env);
  known.set(env, settings);
  return settings;
}

/** The first one that is set wins, as for `gh`. */
const tokenVariables = ['GH_TOKEN', 'GITHUB_TOKEN'] as const;

const gitHubCom = 'https://github.com';

/** Where each kind of GitHub has its API: GitHub.com, GitHub Enterprise Cloud on its own domain, and Enterprise Server. */
function apiOf(serverUrl: string): string {
  const [, host] = /^https?:\/\/(?:www\.)?(github\.com|[^./]+\.ghe\.com)$/i.exec(serverUrl) ?? [];
  return host === undefined ? `${serverUrl}/api/v3` : `https://api.${host.toLowerCase()}`;
}

function settingsIn(env: Environment): GitHubSettings {
  const serverUrl = env.GITHUB_SERVER_URL || gitHubCom;
  const apiUrl = env.GITHUB_API_URL || apiOf(serverUrl);
  const { GITHUB_APP_ID: appId = '', GITHUB_APP_PRIVATE_KEY_FILE: keyFile = '' } = env;
  const variable = tokenVariables.find((name) => env[name]);
  const fetch = fetchFor(env);
  const login =
    appId !== '' || keyFile !== ''
      ? new AppLogin({ apiUrl, serverUrl, fetch, appId, keyFile })
      : variable !== undefined
        ? new TokenLogin(env[variable] ?? '', variable)
        : new GhLogin(env, serverUrl);
  return { apiUrl, serverUrl, login, fetch };
}
