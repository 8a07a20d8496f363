import { createHash } from 'node:crypto';
import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { runGraphql } from '../api/graphql.ts';

/**
 * The overview is a batched GraphQL query that shows which pull requests have changed. With this many pull requests or
 * fewer, the overview is skipped: GraphQL queries count against the rate limit, but conditional REST requests do not.
 */
const maxPullsWithoutOverview = 3;
/** Batch size. GitHub aborts a query after 10 seconds. */
const pullsPerQuery = 50;
/**
 * Each pull request is fully read at least once per interval, because the overview misses some changes, such as new
 * rules or permissions.
 */
const fullReadIntervalMs = 24 * 3_600_000;

const fieldsFragment = `fragment Fields on PullRequest {
  state updatedAt totalCommentsCount headRefOid mergeable isInMergeQueue
  mergeStateStatus @include(if: $isMerging)
  commits(last: 1) { nodes { commit { statusCheckRollup { state } } } }
}`;

const rollupSchema = z.object({ commit: z.object({ statusCheckRollup: z.object({ state: z.string() }).nullable() }) });

const fingerprintSchema = z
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
  .transform(({ state, commits, mergeable, mergeStateStatus, ...otherFields }) => ({
    ...otherFields,
    state: state.toLowerCase() as Lowercase<typeof state>,
    /** The combined state of all checks. Null if there are no checks, or if the token may not see them. */
    checks: commits.nodes[0]?.commit.statusCheckRollup?.state ?? null,
    // `mergeable` and `mergeStateStatus` are `UNKNOWN` for a while after each push to the base. Reduce them to
    // booleans, so that `UNKNOWN` rarely changes the fingerprint.
    hasConflict: mergeable === 'CONFLICTING',
    isBehind: mergeStateStatus === 'BEHIND',
  }));

/** The fields of a pull request that reveal whether it has changed. */
export type PullFingerprint = z.infer<typeof fingerprintSchema>;

const overviewResponseSchema = z.object({ repository: z.record(z.string(), fingerprintSchema.nullable().catch(null)) });

/**
 * Fetches the fingerprints of many pull requests in batches. Returns null on a network or server error. The caller must
 * read each pull request that is missing from the result.
 *
 * If `isAutoMergeEnabled` is true, also requests `mergeStateStatus`, which GitHub is slow to compute.
 */
export async function readOverview(
  octokit: Octokit,
  repository: RepositoryName,
  numbers: readonly number[],
  isAutoMergeEnabled: boolean,
): Promise<ReadonlyMap<number, PullFingerprint> | null> {
  const fingerprints = new Map<number, PullFingerprint>();
  if (numbers.length <= maxPullsWithoutOverview) return fingerprints;
  try {
    for (let offset = 0; offset < numbers.length; offset += pullsPerQuery) {
      const batch = numbers.slice(offset, offset + pullsPerQuery);
      const pulls = batch.map((number) => `p${number}: pullRequest(number: ${number}) { ...Fields }`).join('\n');
      const query = `query Overview($owner: String!, $name: String!, $isMerging: Boolean!) {
        repository(owner: $owner, name: $name) { ${pulls} }
      } ${fieldsFragment}`;
      const request = {
        query,
        schema: overviewResponseSchema,
        problem: 'GitHub shows no overview',
        fix: 'try again later',
        isPartial: true,
      };
      const response = await runGraphql(octokit, repository, request, { isMerging: isAutoMergeEnabled });
      for (const [alias, fingerprint] of Object.entries(response.repository))
        if (fingerprint) fingerprints.set(Number(alias.slice(1)), fingerprint);
    }
  } catch (error) {
    if (!(error instanceof ForgeError)) throw error;
    if (error.code === 'network') return null;
  }
  return fingerprints;
}

/**
 * Hashes a fingerprint together with the caller's `extraState`. The digest is the same on every PC. It also changes
 * once a day, to force a full read.
 */
export function pullDigestOf(number: number, fingerprint: PullFingerprint, extraState: unknown, now: number): string {
  // Offset the day by a fraction derived from the pull request number, so that the digests do not all change at once.
  // The golden ratio spreads the offsets evenly.
  const day = Math.floor(now / fullReadIntervalMs + ((number * 0.618034) % 1));
  return createHash('sha256')
    .update(JSON.stringify([fingerprint, extraState, day]))
    .digest('hex')
    .slice(0, 16);
}
