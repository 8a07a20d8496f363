import { z } from 'zod';
import type { TargetCheckResult } from '../../agents/intake/check-target.ts';
import type { Environment } from '../../base/process-context.ts';
import type { SubmissionLookups } from '../../daemon/requests/draft.ts';
import { gitHubRoutePaths } from '../../daemon/requests/github-paths.ts';
import type { BranchPull, PullQuery } from '../../forge/branch-pull.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { ControlErrorCode } from '../../peer/control/errors.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import type { IssueSnapshot } from '../../watch/intake/read-issue.ts';

export const issueSchema = z.object({
  repository: z.object({ owner: z.string(), name: z.string() }),
  key: z.string().transform((key) => key as TaskKey),
  number: z.int(),
  title: z.string(),
  text: z.string(),
  truncated: z.boolean(),
  /** The number of omitted comments by strangers (users without write access). */
  strangers: z.int(),
  labels: z.array(z.string()),
  url: z.string(),
  author: z.string(),
  state: z.enum(['open', 'closed']),
  branch: z.string().exactOptional(),
  blockedBy: z.array(z.string()).exactOptional(),
  /** The open pull requests that will close this issue when merged. */
  solvedBy: z.array(z.string()).exactOptional(),
});
/** The result of checking a task's target: its repository, base branch and folder. */
export const targetCheckSchema = z.discriminatedUnion('type', [
  /** The target exists. */
  z.object({ type: z.literal('there'), note: z.string().exactOptional() }),
  /**
   * `hidden`: the repository was not found, but may be private. `unasked`: the check was inconclusive, for example
   * after a timeout.
   */
  z.object({ type: z.enum(['hidden', 'unasked']), reason: z.string() }),
]);
export const loginSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('none') }),
  z.object({ type: z.literal('valid'), login: z.string() }),
  z.object({ type: z.literal('refused'), reason: z.string() }),
]);
/** A GitHub permission, such as `contents: write`. `what` is the action that needs it, such as "push". */
const permissionSchema = z.object({ what: z.string(), permission: z.string() });
/**
 * The permissions that the peer's login lacks (`missing`), and those that GitHub cannot confirm (`unknown`). Null if
 * the peer has no login.
 */
export const permissionReportSchema = z
  .object({ missing: z.array(permissionSchema), unknown: z.array(permissionSchema) })
  .nullable();
export type GitHubLoginView = z.infer<typeof loginSchema>;

export const branchPullSchema = z
  .object({
    number: z.int(),
    url: z.string(),
    branch: z.string(),
    base: z.string(),
    isOpen: z.boolean(),
    isInFork: z.boolean(),
    isIntegrationBranch: z.boolean(),
  })
  .nullable();

/**
 * Creates a function that asks the local peer, which uses its own GitHub login. If that fails, the function falls back
 * to the login in this shell's environment.
 */
const createRequester =
  (client: ControlClient, env: Environment) =>
  async <T>(path: string, schema: z.ZodType<T>, body: object, lookUpLocally: () => Promise<T>): Promise<T> => {
    try {
      return await client.requestJson(path, schema, { method: 'POST', body });
    } catch (error) {
      // The route does not exist if the CLI joined the mesh as a temporary client, without a local peer.
      if (hasCode(error, 'not-found')) return lookUpLocally();
      if (!hasCode(error, 'forge') || !(await hasShellLogin(env))) throw error;
      // If this shell's login fails too, report the peer's error: the shell's login may be stale or wrong.
      return lookUpLocally().catch(() => Promise.reject(error));
    }
  };

export const findPull = (client: ControlClient, env: Environment, query: PullQuery): Promise<BranchPull | null> =>
  createRequester(client, env)(gitHubRoutePaths.pull, branchPullSchema, query, async () =>
    (await import('../../forge/branch-pull.ts')).findBranchPull(await loadForge(env), query),
  );

/** Creates the GitHub lookups that submitting a task needs. */
export function createSubmissionLookups(client: ControlClient, env: Environment): SubmissionLookups {
  const requestWithFallback = createRequester(client, env);
  return {
    fetchIssue: ({ owner, name }, number, allComments) =>
      requestWithFallback<IssueSnapshot>(
        gitHubRoutePaths.issue,
        issueSchema,
        { owner, name, number, allComments },
        async () => {
          const { fetchIssueWithBlockers } = await import('../../watch/intake/read-issue.ts');
          return fetchIssueWithBlockers((await loadForge(env)).repository({ owner, name }), number, allComments);
        },
      ),
    checkTarget: async ({ repository, base, path }) => {
      const { checkTarget } = await import('../../agents/intake/check-target.ts');
      const lookUpLocally = () => checkTarget(env, { repository, base, path });
      // For repositories outside GitHub, git uses the user's own keys, so the peer is not needed.
      if (repository.type !== 'github') return lookUpLocally();
      const peerResult = await requestWithFallback<TargetCheckResult>(
        gitHubRoutePaths.checkLocation,
        targetCheckSchema,
        { repository, base, path },
        lookUpLocally,
      );
      return peerResult.type !== 'there' && (await hasShellLogin(env)) ? lookUpLocally() : peerResult;
    },
    hasTaskFor: async (issue) => {
      try {
        await client.task(issue);
        return true;
      } catch (error) {
        if (hasCode(error, 'not-found')) return false;
        throw error;
      }
    },
    isOnlyPeer: async () => (await client.peers()).peers.every(({ self }) => self),
  };
}

const hasCode = (error: unknown, code: ControlErrorCode): boolean =>
  error instanceof ControlError && error.code === code;

const loadForge = async (env: Environment) => (await import('../../forge/open.ts')).openForge(env);

const hasShellLogin = async (env: Environment): Promise<boolean> => (await loadForge(env)).hasLogin();

/** Fetches the running peer's GitHub login. Returns null if the peer does not respond. */
export async function fetchPeerLogin(client: ControlClient): Promise<GitHubLoginView | null> {
  try {
    return await client.requestJson(gitHubRoutePaths.login, loginSchema);
  } catch (error) {
    if (error instanceof ControlError) return null;
    throw error;
  }
}
