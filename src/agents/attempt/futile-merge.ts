import { gitOutput } from '../../git/git-queries.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Task } from '../../protocol/record.ts';
import { existingBranchOf } from '../../protocol/task/source.ts';
import type { FinishedOutcome } from './work-loop/outcome.ts';

/**
 * A repair starts from the merge with the base branch. Returns whether the agent has added nothing to that merge on
 * somebody else's pull request, and the checks still fail. Pushing it would only stop a bot from updating its branch.
 */
export async function isFutileMerge(
  { body }: Task,
  { publishDir, remoteBase }: Workspace,
  { commit, verdict }: Pick<FinishedOutcome, 'commit' | 'verdict'>,
): Promise<boolean> {
  const target = existingBranchOf(body);
  if (!target?.isAdopted || target.followUp?.why !== 'checks' || verdict.type !== 'failed') return false;
  // A merge commit contains only the merge (B3 in docs/internals/glossary.md).
  const parents = (await gitOutput(['log', '-1', '--format=%P', commit], { gitDir: publishDir })).split(' ');
  return parents.length === 2 && parents[0] === remoteBase;
}
