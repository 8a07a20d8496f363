import type { Environment } from '../../base/process-context.ts';
import { createProxyAwareFetch } from '../http/http.ts';
import type { ForgeAddress } from '../server.ts';
import type { GitHubSettings } from './api/api.ts';
import { TokenLogin } from './api/login.ts';
import { AppLogin } from './logins/app-login.ts';
import { GhLogin } from './logins/gh-login.ts';

/** Caches the settings per environment, so that all callers share the same credentials and cached tokens. */
const settingsCache = new WeakMap<Environment, GitHubSettings>();

/**
 * Reads GITHUB_API_URL, GITHUB_SERVER_URL and the credentials. Prefers a GitHub App, then GH_TOKEN or GITHUB_TOKEN,
 * then the `gh` login. An empty variable counts as unset.
 */
export function gitHubSettings(env: Environment): GitHubSettings {
  return settingsCache.getOrInsertComputed(env, () => readSettings(env));
}

export function gitHubAddress(env: Environment): ForgeAddress {
  const { serverUrl: url, login } = gitHubSettings(env);
  const loginAdvice = 'set GITHUB_TOKEN or run `gh auth login`';
  return { name: 'GitHub', url, urlVariable: 'GITHUB_SERVER_URL', loginAdvice, isLoginShared: login.type === 'gh' };
}

/** In order of precedence, as in `gh`. */
const tokenVariables = ['GH_TOKEN', 'GITHUB_TOKEN'] as const;

const defaultServerUrl = 'https://github.com';

/** Returns the API URL for GitHub.com, GitHub Enterprise Cloud on its own domain, or Enterprise Server. */
function apiUrlFor(serverUrl: string): string {
  const [, host] = /^https?:\/\/(?:www\.)?(github\.com|[^./]+\.ghe\.com)$/i.exec(serverUrl) ?? [];
  return host === undefined ? `${serverUrl}/api/v3` : `https://api.${host.toLowerCase()}`;
}

function readSettings(env: Environment): GitHubSettings {
  const serverUrl = env.GITHUB_SERVER_URL || defaultServerUrl;
  const apiUrl = env.GITHUB_API_URL || apiUrlFor(serverUrl);
  const { GITHUB_APP_ID: appId = '', GITHUB_APP_PRIVATE_KEY_FILE: keyFile = '' } = env;
  const tokenVariable = tokenVariables.find((name) => env[name]);
  const fetch = createProxyAwareFetch(env);
  const login =
    appId !== '' || keyFile !== ''
      ? new AppLogin({ apiUrl, serverUrl, fetch, appId, keyFile })
      : tokenVariable !== undefined
        ? new TokenLogin(env[tokenVariable] ?? '', tokenVariable)
        : new GhLogin(env, serverUrl);
  return { apiUrl, serverUrl, login, fetch };
}
