import type { CommitChecks } from '../../git/commit/commit.ts';
import { findCommitForEvent } from '../../git/pull-branch.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Job } from '../../protocol/agent.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { PublishedResult } from './require-free-branch.ts';

/** Work that the mesh has already published for a task. */
export interface PublishedWork {
  readonly commit: CommitId;
  /** The test and review results from the commit's trailers. Null if unknown. */
  readonly checks: CommitChecks | null;
  /** The branch that holds the commit. Defaults to the task's usual branch. */
  readonly branch?: string;
}

/**
 * Returns the work that is already published for a task, or null. For a task that follows up on a pull request, any
 * commit that responds to `event` counts.
 */
export async function findPublishedWork(
  {
    workspace,
    publishedResult: result,
  }: { readonly workspace: Workspace; readonly publishedResult: PublishedResult | null },
  { task, notes = [] }: Job,
  event: string,
  signal: AbortSignal,
): Promise<PublishedWork | null> {
  if (task.body.source.type === 'pull') {
    const commit = await findCommitForEvent(workspace.mirror.dir, workspace.base.commit, event, signal);
    return commit && { commit, checks: null };
  }
  // Do not reuse the commit if users have sent notes to the task: the agent that made the commit may have missed some
  // (invariant I17 in docs/protocol.md).
  if (result === null || notes.length > 0) return null;
  return { commit: result.tip.commit, checks: result.tip, branch: result.branch };
}
