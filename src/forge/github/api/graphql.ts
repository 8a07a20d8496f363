import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../logins/login.ts';
import { parseResponse } from './responses.ts';

interface GraphqlQuery<T> {
  readonly query: string;
  readonly schema: z.ZodType<T>;
  /** The error message to use if GitHub rejects the query. */
  readonly problem: string;
  /** What the user should do if GitHub rejects the query. */
  readonly fix: string;
  /**
   * Whether to accept a partial response instead of throwing. In a partial response, the fields that GitHub denied are
   * null.
   */
  readonly isPartial?: boolean;
}

/**
 * Runs a GraphQL query and validates the response. Uses the credentials for the given repository.
 *
 * @throws ForgeError
 */
export async function runGraphql<T>(
  octokit: Octokit,
  { owner, name }: RepositoryName,
  { query, schema, problem, fix, isPartial }: GraphqlQuery<T>,
  variables: Readonly<Record<string, unknown>>,
): Promise<T> {
  const response = await octokit.graphql(query, { owner, name, ...variables }).catch((error) => {
    if (isPartial && schema.safeParse(error?.data).success) return error.data;
    throw toForgeError(error, problem, fix);
  });
  return parseResponse(schema, response);
}

const graphqlErrorsSchema = z.object({
  errors: z
    .array(z.object({ type: z.string().optional(), locations: z.unknown().optional(), message: z.string() }))
    .min(1),
});

/** Converts GraphQL errors, which arrive with HTTP status 200, to a ForgeError. */
function toForgeError(error: unknown, problem: string, fix: string): unknown {
  const [firstError] = graphqlErrorsSchema.safeParse(error).data?.errors ?? [];
  if (firstError === undefined) return error;
  const message = `${problem} (${oneLine(firstError.message, 200)})`;
  // An error with no type and no query location is an internal GitHub failure.
  if (firstError.type === undefined && firstError.locations === undefined)
    return new ForgeError('network', message, 'try again later', 200);
  // The type is `RATE_LIMITED` or `RATE_LIMIT`.
  const isRateLimit = firstError.type?.startsWith('RATE_LIMIT');
  const code = isRateLimit ? 'rate-limited' : firstError.type === 'NOT_FOUND' ? 'not-found' : 'forbidden';
  return new ForgeError(code, message, code === 'rate-limited' ? 'try again later' : fix, 200);
}
