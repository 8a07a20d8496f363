import { allEnded } from '../../../base/all-ended.ts';
import type { CommittedWork, SnapshotRequest, Staged } from '../work.ts';
import type { WorkProblem } from '../work-problem.ts';
import { findLeaks } from './leaks.ts';
import { isAttributes, largeFiles, lfsChanges } from './lfs.ts';

/** Finds what must not be published, or cannot be, in a new commit. Null if there is nothing of the kind. */
export async function findContentProblem(
  request: SnapshotRequest,
  { commit, parents }: CommittedWork,
  { inBase, files }: Pick<Staged, 'inBase' | 'files'>,
): Promise<WorkProblem | null> {
  const { publishDir: gitDir, scratch, lent, isOnGitHub, signal } = request;
  const check = { gitDir, commit, parents, scratch, signal };
  const [leaks, inLfs, large] = await allEnded([
    findLeaks({ gitDir, commit, known: parents, lent, signal }),
    inBase.some(isAttributes) || files.some(isAttributes) ? lfsChanges(check) : [],
    isOnGitHub ? largeFiles(check) : [],
  ]);
  if (leaks.length > 0) return { code: 'secrets', leaks };
  if (inLfs.length > 0) return { code: 'lfs-changes', files: inLfs };
  return large.length > 0 ? { code: 'large-files', files: large } : null;
}
