import type { Checks } from '../../git/commit/commit.ts';
import { answerIn } from '../../git/pull-branch.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Job } from '../../protocol/agent.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { PublishedResult } from './free-branch.ts';

/** Work that the mesh has published for a task already. */
export interface PublishedWork {
  readonly commit: CommitId;
  /** Null if unknown. */
  readonly checks: Checks | null;
  /** Absent: the task's usual branch. */
  readonly branch?: string;
}

/** For a task about a pull request, this is a commit that answers the same event. */
export async function publishedWork(
  { workspace, result }: { readonly workspace: Workspace; readonly result: PublishedResult | null },
  { task, notes = [] }: Job,
  event: string,
  signal: AbortSignal,
): Promise<PublishedWork | null> {
  if (task.body.source.type === 'pull') {
    const commit = await answerIn(workspace.mirror.dir, workspace.base.commit, event, signal);
    return commit && { commit, checks: null };
  }
  // I17: nobody knows which notes the agent of that commit has heard.
  if (result === null || notes.length > 0) return null;
  return { commit: result.tip.commit, checks: result.tip, branch: result.branch };
}
