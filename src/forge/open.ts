import { tmpdir } from 'node:os';
import type { Environment } from '../base/process-context.ts';
import { Limits } from '../protocol/values/limits.ts';
import { ForgeError } from './errors.ts';
import type { ForgeResolver } from './forge.ts';
import { GitForge } from './git/git-forge.ts';
import { giteaAddress } from './gitea/address.ts';
import { openGitea } from './gitea/server.ts';
import { openGitHub } from './github/server.ts';
import type { RepositoryName } from './names.ts';
import { PullRequestForge } from './pull-request-forge.ts';
import type { ForgeOptions, ForgeServer } from './server.ts';

/** Opens the forge that the environment names. Sends no request. */
export function openForge(env: Environment, options: ForgeOptions = {}): ForgeServer {
  const gitea = giteaAddress(env);
  return gitea === null ? openGitHub(env, options) : openGitea(gitea, env, options);
}

/** Returns a function that says where a repository's work is published. `scratchDir` holds temporary files. */
export async function createForgeResolver(
  env: Environment,
  scratchDir: string = tmpdir(),
  options: ForgeOptions = {},
): Promise<ForgeResolver> {
  const server = openForge(env, options);
  // The resolver cannot wait, and `loginProblem` knows the login of `gh` only once `gh` has answered.
  await server.hasLogin();
  return (repository, fork, watchBase) => {
    if (repository.type === 'git') return new GitForge(repository.url, scratchDir);
    if (repository.type === 'path') return new GitForge(repository.path, scratchDir);
    if (repository.server !== server.id)
      return { noAccess: { code: 'other-forge', server: server.url.slice(0, Limits.serverUrl) } };
    const problem = server.loginProblem();
    if (problem?.code === 'no-token') return { noAccess: problem };
    return new PullRequestForge(server.repository(repository), scratchDir, fork, watchBase);
  };
}

export type TokenCheckResult =
  | { readonly type: 'none' }
  | { readonly type: 'valid'; readonly login: string }
  | { readonly type: 'refused'; readonly error: ForgeError };

/** Checks whether the forge accepts this PC's token, and whose token it is. */
export async function checkToken(env: Environment): Promise<TokenCheckResult> {
  const server = openForge(env);
  try {
    return (await server.hasLogin()) ? { type: 'valid', login: await server.fetchLoginName() } : { type: 'none' };
  } catch (error) {
    if (error instanceof ForgeError) return { type: 'refused', error };
    throw error;
  }
}

/** Checks the permissions of this PC's login in a repository. Returns null if there is no login. */
export async function checkPermissions(env: Environment, repository: RepositoryName) {
  const server = openForge(env, { retryDelaysMs: [] });
  return (await server.hasLogin()) ? server.repository(repository).host.checkPermissions() : null;
}
