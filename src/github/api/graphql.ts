import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { oneLine } from '../../base/lines.ts';
import type { RepositoryName } from '../logins/login.ts';
import { parsed } from './answers.ts';
import { ForgeError } from './errors.ts';

interface Question<T> {
  readonly query: string;
  readonly schema: z.ZodType<T>;
  /** For the error if GitHub refuses, such as `GitHub does not say who edited the issue`. */
  readonly problem: string;
  readonly fix: string;
  /** Whether an answer is of use even if GitHub refuses some of its fields, which are then null. */
  readonly isPartial?: boolean;
}

/** Asks what the REST API does not know. The repository decides which login is used. @throws ForgeError */
export async function askGraphql<T>(
  octokit: Octokit,
  { owner, name }: RepositoryName,
  { query, schema, problem, fix, isPartial }: Question<T>,
  variables: Readonly<Record<string, unknown>>,
): Promise<T> {
  const answer = await octokit.graphql(query, { owner, name, ...variables }).catch((error) => {
    if (isPartial && schema.safeParse(error?.data).success) return error.data;
    throw refusalIn(error, problem, fix);
  });
  return parsed(schema, answer);
}

const refusalSchema = z.object({
  errors: z
    .array(z.object({ type: z.string().optional(), locations: z.unknown().optional(), message: z.string() }))
    .min(1),
});

/** GraphQL reports errors in answers with the status 200. */
function refusalIn(error: unknown, problem: string, fix: string): unknown {
  const [first] = refusalSchema.safeParse(error).data?.errors ?? [];
  if (first === undefined) return error;
  const what = `${problem} (${oneLine(first.message, 200)})`;
  // GitHub itself has failed. Otherwise it says what kind of refusal it is, or which part of the question is wrong.
  if (first.type === undefined && first.locations === undefined)
    return new ForgeError('network', what, 'try again later', 200);
  // GitHub says `RATE_LIMITED` or `RATE_LIMIT`.
  const isLimit = first.type?.startsWith('RATE_LIMIT');
  const code = isLimit ? 'rate-limited' : first.type === 'NOT_FOUND' ? 'not-found' : 'forbidden';
  return new ForgeError(code, what, code === 'rate-limited' ? 'try again later' : fix, 200);
}
