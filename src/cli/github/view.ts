import { z } from 'zod';
import type { Sight } from '../../agents/intake/place.ts';
import type { Sources } from '../../daemon/requests/draft.ts';
import { paths } from '../../daemon/requests/github-paths.ts';
import type { Environment } from '../../github/api/settings.ts';
import type { FoundIssue } from '../../github/blocked/blockers.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { ControlErrorCode } from '../../peer/control/errors.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';

export const issueSchema = z.object({
  repository: z.object({ owner: z.string(), name: z.string() }),
  key: z.string().transform((key) => key as TaskKey),
  number: z.int(),
  title: z.string(),
  text: z.string(),
  truncated: z.boolean(),
  strangers: z.int(),
  labels: z.array(z.string()),
  url: z.string(),
  author: z.string(),
  state: z.enum(['open', 'closed']),
  branch: z.string().exactOptional(),
  blockedBy: z.array(z.string()).exactOptional(),
  solvedBy: z.array(z.string()).exactOptional(),
});
export const sightSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('there') }),
  z.object({ type: z.enum(['hidden', 'unasked']), reason: z.string() }),
]);
export const loginSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('none') }),
  z.object({ type: z.literal('valid'), login: z.string() }),
  z.object({ type: z.literal('refused'), reason: z.string() }),
]);
const rightSchema = z.object({ what: z.string(), permission: z.string() });
/** Null if the peer has no login. */
export const rightsSchema = z.object({ missing: z.array(rightSchema), unknown: z.array(rightSchema) }).nullable();
/** The GitHub login of the peer. */
export type GitHubLoginView = z.infer<typeof loginSchema>;

/** Asks the running peer. It answers about GitHub with its own login; if that fails, the login of this shell is used. */
export function sourcesOf(client: ControlClient, env: Environment): Sources {
  const ask = async <T>(path: string, schema: z.ZodType<T>, body: object, here: () => Promise<T>): Promise<T> => {
    try {
      return await client.ask(path, schema, { method: 'POST', body });
    } catch (error) {
      // A temporary client does not have these routes.
      if (hasCode(error, 'not-found')) return here();
      if (!hasCode(error, 'forge') || !(await hasLoginHere(env))) throw error;
      // If this login fails too, the peer's error is the one to report: this shell's login may be old or wrong.
      return here().catch(() => Promise.reject(error));
    }
  };
  return {
    issue: ({ owner, name }, number, allComments) =>
      ask<FoundIssue>(paths.issue, issueSchema, { owner, name, number, allComments }, async () => {
        const { findIssue } = await import('../../github/blocked/blockers.ts');
        return findIssue(env, { owner, name }, number, { allComments });
      }),
    place: async ({ repository, base, path }) => {
      const { checkPlace } = await import('../../agents/intake/place.ts');
      const here = () => checkPlace(env, { repository, base, path });
      // For repositories outside GitHub, git uses the user's own keys, so the peer is not needed.
      if (repository.type !== 'github') return here();
      const seen = await ask<Sight>(paths.place, sightSchema, { repository, base, path }, here);
      return seen.type !== 'there' && (await hasLoginHere(env)) ? here() : seen;
    },
    isKnown: async (issue) => {
      try {
        await client.task(issue);
        return true;
      } catch (error) {
        if (hasCode(error, 'not-found')) return false;
        throw error;
      }
    },
    isAlone: async () => (await client.peers()).peers.every(({ self }) => self),
  };
}

const hasCode = (error: unknown, code: ControlErrorCode): boolean =>
  error instanceof ControlError && error.code === code;

const hasLoginHere = async (env: Environment): Promise<boolean> =>
  (await import('../../github/api/access.ts')).hasLogin(env);

/** The login of the running peer; null if it does not answer. */
export async function loginOfPeer(client: ControlClient): Promise<GitHubLoginView | null> {
  try {
    return await client.ask(paths.login, loginSchema);
  } catch (error) {
    if (error instanceof ControlError) return null;
    throw error;
  }
}
