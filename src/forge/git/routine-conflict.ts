import { join } from 'node:path';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { tryMerge } from '../../git/commit/merge.ts';
import type { GitRemote } from '../../git/git.ts';
import { planRoutineMerge } from '../../git/workspace/merging/routine-merge.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { fetchCommits } from './fetch-commits.ts';
import type { Revision } from './undone-change.ts';

/** Whether a worker can resolve the conflict with the base branch's tip without an agent. @throws GitError */
export async function isConflictRoutine(
  remote: GitRemote,
  { head: ours, mergeBase }: Revision,
  theirs: CommitId,
  scratchDir: string,
): Promise<boolean> {
  await using folder = await createTempFolder('conflict-', scratchDir);
  const [publishDir, scratch] = [join(folder.path, 'commits.git'), folder.path];
  const options = { ...(await fetchCommits(remote, [ours, theirs, mergeBase], publishDir)), scratch };
  const { conflicts } = await tryMerge({ ...options, publishDir }, [mergeBase], ours, theirs);
  const { isRoutine, resolvedPaths = [] } = await planRoutineMerge({ ours, theirs, mergeBase, conflicts }, options);
  return isRoutine && resolvedPaths.length > 0;
}
