import type { Context } from 'hono';
import { z } from 'zod';
import { checkTarget } from '../../agents/intake/check-target.ts';
import { RepositoryError } from '../../agents/intake/errors.ts';
import type { Environment } from '../../base/process-context.ts';
import { findBranchPull } from '../../forge/branch-pull.ts';
import { ForgeError } from '../../forge/errors.ts';
import { checkPermissions, checkToken, openForge } from '../../forge/open.ts';
import { type ControlAppDeps, errorResponse } from '../../peer/control/app.ts';
import { knownRepositorySchema } from '../../protocol/record.ts';
import { fetchIssueWithBlockers } from '../../watch/intake/read-issue.ts';
import { gitHubRoutePaths } from './github-paths.ts';

export const issueRequestSchema = z.strictObject({
  owner: z.string(),
  name: z.string(),
  number: z.int().positive(),
  allComments: z.boolean(),
});
export const repositoryNameSchema = z.strictObject({ owner: z.string(), name: z.string() });
export const pullRequestSchema = z.union([
  repositoryNameSchema.extend({ number: z.int().positive() }),
  repositoryNameSchema.extend({ branch: z.string() }),
]);
/** A task's target: a repository, a base branch and a subfolder. */
export const targetRequestSchema = z.strictObject({
  repository: knownRepositorySchema,
  base: z.string().nullable(),
  path: z.string().nullable(),
});

/** Adds routes that let CLI commands use the peer's GitHub login, because their own shell may have no token. */
export const gitHubRoutes =
  (env: Environment): ControlAppDeps['addExtraRoutes'] =>
  (app) => {
    app.get(gitHubRoutePaths.login, async (c) => {
      const tokenCheck = await checkToken(env);
      return c.json(tokenCheck.type === 'refused' ? { type: 'refused', reason: tokenCheck.error.message } : tokenCheck);
    });
    app.post(gitHubRoutePaths.issue, (c) =>
      handleRequest(c, issueRequestSchema, ({ number, allComments, ...repository }) =>
        fetchIssueWithBlockers(openForge(env).repository(repository), number, allComments),
      ),
    );
    app.post(gitHubRoutePaths.pull, (c) =>
      handleRequest(c, pullRequestSchema, (query) => findBranchPull(openForge(env), query)),
    );
    app.post(gitHubRoutePaths.rights, (c) =>
      handleRequest(c, repositoryNameSchema, (repository) => checkPermissions(env, repository)),
    );
    app.post(gitHubRoutePaths.checkLocation, (c) =>
      handleRequest(c, targetRequestSchema, (target) => checkTarget(env, target, { formatError })),
    );
  };

/**
 * Returns the error's message. For a rejected token, adds that the token must be fixed in the peer's environment, not
 * in the user's current shell.
 */
const formatError = (error: Error): string =>
  error instanceof ForgeError && error.code === 'unauthorized'
    ? `${error.message} where the peer runs, then run \`peer stop\` and \`peer start\``
    : error.message;

async function handleRequest<T>(
  c: Context,
  schema: z.ZodType<T>,
  handler: (request: T) => Promise<object | null>,
): Promise<Response> {
  const request = schema.safeParse(await c.req.json().catch(() => undefined));
  if (!request.success) return errorResponse(c, 'bad-request', 'malformed question about GitHub');
  try {
    return c.json(await handler(request.data));
  } catch (error) {
    if (error instanceof ForgeError || error instanceof RepositoryError)
      return errorResponse(c, 'forge', formatError(error));
    throw error;
  }
}
