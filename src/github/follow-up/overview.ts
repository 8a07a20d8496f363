import { createHash } from 'node:crypto';
import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { runGraphql } from '../api/graphql.ts';

/**
 * Skip the overview for this many pull requests or fewer: conditional REST requests are free, but a GraphQL query is
 * not.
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
    /** Null if there are no checks, or if this login may not see them. */
    checks: commits.nodes[0]?.commit.statusCheckRollup?.state ?? null,
    // Both fields are `UNKNOWN` for a while after each push to the base.
    hasConflict: mergeable === 'CONFLICTING',
    isBehind: mergeStateStatus === 'BEHIND',
  }));

/** The fields of a pull request that reveal whether it has changed. */
export type PullFingerprint = z.infer<typeof fingerprintSchema>;

const schema = z.object({ repository: z.record(z.string(), fingerprintSchema.nullable().catch(null)) });

/**
 * Fetches the fingerprints of many pull requests in batches. The caller must read any missing pull request
 * individually. `isAutoMergeEnabled` adds the merge state, which is slow to compute. Returns null on a network or
 * server error.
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
      const request = { query, schema, problem: 'GitHub shows no overview', fix: 'try again later', isPartial: true };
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
 * Hashes a fingerprint and its `context`. The digest is the same on every PC, and also changes once a day to force a
 * full read.
 */
export function digestOf(number: number, fingerprint: PullFingerprint, context: unknown, now: number): string {
  // The golden ratio spreads the daily change of consecutive numbers evenly over the day.
  const day = Math.floor(now / fullReadIntervalMs + ((number * 0.618034) % 1));
  return createHash('sha256')
    .update(JSON.stringify([fingerprint, context, day]))
    .digest('hex')
    .slice(0, 16);
}
