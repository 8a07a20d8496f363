import type { CommitChecks } from '../../git/commit/commit.ts';
import { findCommitForEvent } from '../../git/pull-branch.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Job } from '../../protocol/agent.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { PublishedResult } from './free-branch.ts';

/** Work that the mesh has already published for a task. */
export interface PublishedWork {
  readonly commit: CommitId;
  /** Null if unknown. */
  readonly checks: CommitChecks | null;
  /** Defaults to the task's usual branch. */
  readonly branch?: string;
}

/**
 * Returns the task's already published work, or null. For a follow-up task, that is a commit that responds to the same
 * event.
 */
export async function findPublishedWork(
  { workspace, result }: { readonly workspace: Workspace; readonly result: PublishedResult | null },
  { task, notes = [] }: Job,
  event: string,
  signal: AbortSignal,
): Promise<PublishedWork | null> {
  if (task.body.source.type === 'pull') {
    const commit = await findCommitForEvent(workspace.mirror.dir, workspace.base.commit, event, signal);
    return commit && { commit, checks: null };
  }
  // I17: do not reuse the commit if the task has notes, because it is unknown which of them its agent received.
  if (result === null || notes.length > 0) return null;
  return { commit: result.tip.commit, checks: result.tip, branch: result.branch };
}
