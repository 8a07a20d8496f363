import { checkTarget } from '../../agents/intake/check-target.ts';
import { RepositoryError } from '../../agents/intake/errors.ts';
import type { Environment } from '../../base/process-context.ts';
import { isTransient } from '../../base/retry.ts';
import { ForgeError } from '../../forge/errors.ts';
import { checkPermissions, checkToken, openForge } from '../../forge/open.ts';
import { resolveOtherRepositories } from '../../forge/other-repositories.ts';
import { findBranchPull } from '../../forge/pulls/branch-pull.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { Handlers, RouteReply } from '../../peer/control/routes.ts';
import { fetchIssueWithBlockers } from '../../watch/conversation/read/read-issue.ts';

export async function readLogin(env: Environment): Promise<RouteReply<'forgeLogin'>> {
  const token = await checkToken(env);
  if (token.type !== 'refused') return token;
  return { type: 'refused', reason: token.error.message, ...(isTransient(token.error) && { isTransient: true }) };
}

export const forgeHandlers = (env: Environment): Handlers => ({
  forgeLogin: () => readLogin(env),
  forgeIssue: ({ body: { number, allComments, ...repository } }) =>
    askForge(() => fetchIssueWithBlockers(openForge(env).repository(repository), number, allComments)),
  forgePull: ({ body }) => askForge(() => findBranchPull(openForge(env), body)),
  forgeRights: ({ body }) => askForge(() => checkPermissions(env, body)),
  forgeOthers: async ({ body: { repository, others } }) => {
    const found = await askForge(() => resolveOtherRepositories(openForge(env).repository(repository), others));
    return found.map(({ id, owner, name }) => ({ id, owner, name }));
  },
  forgeTarget: ({ body }) => askForge(() => checkTarget(env, body, { formatError })),
});

/**
 * Returns the error's message. For a rejected token, adds that the token must be fixed in the peer's environment, not
 * in the user's current shell.
 */
const formatError = (error: Error): string =>
  error instanceof ForgeError && error.code === 'unauthorized'
    ? `${error.message} where the peer runs, then run \`peer stop\` and \`peer start\``
    : error.message;

export async function askForge<T>(ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    const isExpected = error instanceof ForgeError || error instanceof RepositoryError;
    throw isExpected ? new ControlError('forge', formatError(error)) : error;
  }
}
