import type { Environment } from '../../../base/process-context.ts';
import { ForgeError } from '../../errors.ts';
import { GitHub } from './github.ts';
import { gitHubSettings } from './settings.ts';

export type TokenCheckResult =
  | { readonly type: 'none' }
  | { readonly type: 'valid'; readonly login: string }
  | { readonly type: 'refused'; readonly error: ForgeError };

/** Whether this PC has GitHub credentials, including those of the `gh` CLI. */
export async function hasGitHubCredentials(env: Environment): Promise<boolean> {
  const { login } = gitHubSettings(env);
  if (login.type === 'gh') await login.token(null);
  return login.isAvailable;
}

/** Checks whether GitHub accepts the token, and whose token it is. */
export async function checkToken(env: Environment): Promise<TokenCheckResult> {
  const settings = gitHubSettings(env);
  try {
    if ((await settings.login.token(null)) === null) return { type: 'none' };
    return { type: 'valid', login: await new GitHub(settings).fetchLoginName() };
  } catch (error) {
    if (error instanceof ForgeError) return { type: 'refused', error };
    throw error;
  }
}
