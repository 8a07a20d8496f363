import { checkTarget } from '../../agents/intake/check-target.ts';
import type { Environment } from '../../base/process-context.ts';
import type { SubmissionLookups } from '../../daemon/requests/draft.ts';
import type { BranchPull, PullQuery } from '../../forge/pulls/branch-pull.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { ControlErrorCode } from '../../peer/control/errors.ts';
import type { RouteInput, RouteName, RouteReply } from '../../peer/control/routes.ts';

/**
 * Creates a function that asks the local peer, which uses its own GitHub login. If that fails, the function falls back
 * to the login in this shell's environment.
 */
const createRequester =
  (client: ControlClient, env: Environment) =>
  async <Name extends RouteName, T>(
    name: Name,
    request: RouteInput<Name>,
    lookUpLocally: () => Promise<T>,
  ): Promise<RouteReply<Name> | T> => {
    try {
      return await client.call(name, request);
    } catch (error) {
      // The route does not exist if the CLI joined the mesh as a temporary client, without a local peer.
      if (hasCode(error, 'not-found')) return lookUpLocally();
      if (!hasCode(error, 'forge') || !(await hasShellLogin(env))) throw error;
      // If this shell's login fails too, report the peer's error: the shell's login may be stale or wrong.
      return lookUpLocally().catch(() => Promise.reject(error));
    }
  };

export const findPull = (client: ControlClient, env: Environment, query: PullQuery): Promise<BranchPull | null> =>
  createRequester(client, env)('forgePull', { body: query }, async () =>
    (await import('../../forge/pulls/branch-pull.ts')).findBranchPull(await loadForge(env), query),
  );

/** Creates the GitHub lookups that submitting a task needs. */
export function createSubmissionLookups(client: ControlClient, env: Environment): SubmissionLookups {
  const requestWithFallback = createRequester(client, env);
  return {
    fetchIssue: ({ owner, name }, number, allComments) =>
      requestWithFallback('forgeIssue', { body: { owner, name, number, allComments } }, async () => {
        const { fetchIssueWithBlockers } = await import('../../watch/conversation/read/read-issue.ts');
        return fetchIssueWithBlockers((await loadForge(env)).repository({ owner, name }), number, allComments);
      }),
    checkTarget: async ({ repository, base, path }) => {
      const lookUpLocally = () => checkTarget(env, { repository, base, path });
      // For repositories outside GitHub, git uses the user's own keys, so the peer is not needed.
      if (repository.type !== 'github') return lookUpLocally();
      const peerResult = await requestWithFallback('forgeTarget', { body: { repository, base, path } }, lookUpLocally);
      return peerResult.type !== 'there' && (await hasShellLogin(env)) ? lookUpLocally() : peerResult;
    },
    findTaskFor: (issue) =>
      client.task(issue).catch((error) => (hasCode(error, 'not-found') ? null : Promise.reject(error))),
    isOnlyPeer: async () => (await client.peers()).peers.every(({ self }) => self),
  };
}

const hasCode = (error: unknown, code: ControlErrorCode): boolean =>
  error instanceof ControlError && error.code === code;

const loadForge = async (env: Environment) => (await import('../../forge/open.ts')).openForge(env);

const hasShellLogin = async (env: Environment): Promise<boolean> => (await loadForge(env)).hasLogin();

/** Fetches the running peer's GitHub login. Returns null if the peer does not respond. */
export async function fetchPeerLogin(client: ControlClient): Promise<RouteReply<'forgeLogin'> | null> {
  try {
    return await client.call('forgeLogin');
  } catch (error) {
    if (error instanceof ControlError) return null;
    throw error;
  }
}
