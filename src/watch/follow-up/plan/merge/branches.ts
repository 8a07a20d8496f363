/** The rules about the two branches of a pull request. `forge/long-lived.ts` says which branches are long-lived. */
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { type PlanInput, type PullQuery, queryIfStale } from '../state.ts';

const branchTtlMs = 5 * 60_000;

/** Returns a reason if the mesh may neither update nor repair the pull request's branch. */
export function findLongLivedHead(input: PlanInput): MergeReason | PullQuery | null {
  const { pull, cache } = input;
  if (pull.fork !== null) return null;
  return (
    queryIfStale(input, 'isHeadLongLived', pull.branch, branchTtlMs) ??
    (cache.queryResults.isHeadLongLived?.value ? { type: 'long-lived-head', branch: pull.branch } : null)
  );
}

/** In a stack, a merge into the branch of a finished pull request would never reach the default branch. */
export function findEndedBase(input: PlanInput): MergeReason | PullQuery | null {
  const { base } = input.pull;
  const pull = input.cache.queryResults.endedBasePull?.value;
  return queryIfStale(input, 'endedBasePull', base, branchTtlMs) ?? (pull ? { type: 'base-ended', base, pull } : null);
}
