import { createHash } from 'node:crypto';
import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { askGraphql } from '../api/graphql.ts';

/** Up to this many pull requests are read one by one: conditional requests are free, and a query never is. */
const mostWithoutOverview = 3;
/** GitHub ends a query after 10 seconds. */
const perQuery = 50;
/** The overview does not show everything, such as new rules or rights. So each pull request is read once in this time. */
const sweepMs = 24 * 3_600_000;

const fields = `fragment Fields on PullRequest {
  state updatedAt totalCommentsCount headRefOid mergeable isInMergeQueue
  mergeStateStatus @include(if: $isMerging)
  commits(last: 1) { nodes { commit { statusCheckRollup { state } } } }
}`;

const rollupSchema = z.object({ commit: z.object({ statusCheckRollup: z.object({ state: z.string() }).nullable() }) });

const rowSchema = z
  .object({
    state: z.enum(['OPEN', 'CLOSED', 'MERGED']),
    updatedAt: z.string(),
    totalCommentsCount: z.int().nullable(),
    headRefOid: z.string(),
    mergeable: z.string(),
    isInMergeQueue: z.boolean(),
    mergeStateStatus: z.string().optional(),
    commits: z.object({ nodes: z.array(rollupSchema.nullable()) }),
  })
  .transform(({ state, commits, mergeable, mergeStateStatus, ...others }) => ({
    ...others,
    state: state.toLowerCase() as Lowercase<typeof state>,
    /** Null if there are no checks, or if this login may not see them. */
    checks: commits.nodes[0]?.commit.statusCheckRollup?.state ?? null,
    // Both are `UNKNOWN` for a while after each push to the base.
    hasConflict: mergeable === 'CONFLICTING',
    isBehind: mergeStateStatus === 'BEHIND',
  }));

/** Enough of a pull request to tell that it has changed. */
export type PullFingerprint = z.infer<typeof rowSchema>;

const schema = z.object({ repository: z.record(z.string(), rowSchema.nullable().catch(null)) });

/**
 * Reads many pull requests with few requests. Leaves out what GitHub does not show in this way: the caller then reads
 * these one by one. `isMerging` adds what auto-merge needs, which is slow to compute. Null if GitHub fails.
 */
export async function readOverview(
  octokit: Octokit,
  repository: RepositoryName,
  numbers: readonly number[],
  isMerging: boolean,
): Promise<ReadonlyMap<number, PullFingerprint> | null> {
  const rows = new Map<number, PullFingerprint>();
  if (numbers.length <= mostWithoutOverview) return rows;
  try {
    for (let from = 0; from < numbers.length; from += perQuery) {
      const some = numbers.slice(from, from + perQuery);
      const pulls = some.map((number) => `p${number}: pullRequest(number: ${number}) { ...Fields }`).join('\n');
      const query = `query Overview($owner: String!, $name: String!, $isMerging: Boolean!) {
        repository(owner: $owner, name: $name) { ${pulls} }
      } ${fields}`;
      const question = { query, schema, problem: 'GitHub shows no overview', fix: 'try again later', isPartial: true };
      const found = await askGraphql(octokit, repository, question, { isMerging });
      for (const [alias, row] of Object.entries(found.repository)) if (row) rows.set(Number(alias.slice(1)), row);
    }
  } catch (error) {
    if (!(error instanceof ForgeError)) throw error;
    if (error.code === 'network') return null;
  }
  return rows;
}

/** Stays the same on every PC while neither the row nor `context` changes, for up to a day. */
export function digestOf(number: number, row: PullFingerprint, context: unknown, now: number): string {
  // The golden ratio spreads consecutive numbers evenly over the day.
  const day = Math.floor(now / sweepMs + ((number * 0.618034) % 1));
  return createHash('sha256')
    .update(JSON.stringify([row, context, day]))
    .digest('hex')
    .slice(0, 16);
}
