import { awaitAll } from '../../../base/await-all.ts';
import type { CommittedWork, SnapshotRequest, StagedWork } from '../work.ts';
import type { WorkProblem } from '../work-problem.ts';
import { findLeaks } from './leaks.ts';
import { findLargeFiles, findLfsChanges, isAttributesFile } from './lfs.ts';

/**
 * Checks a new commit for content that must not or cannot be published: secrets, LFS changes and oversized files.
 * Returns null if there is none.
 */
export async function findContentProblem(
  request: SnapshotRequest,
  { commit, parents }: CommittedWork,
  { baseFiles, files }: Pick<StagedWork, 'baseFiles' | 'files'>,
): Promise<WorkProblem | null> {
  const { publishDir: gitDir, scratch, lentFiles, isOnGitHub, signal } = request;
  const commitToCheck = { gitDir, commit, parents, scratch, signal };
  const [leaks, lfsFiles, oversizedFiles] = await awaitAll([
    findLeaks({ gitDir, commit, remoteCommits: parents, lentFiles, signal }),
    baseFiles.some(isAttributesFile) || files.some(isAttributesFile) ? findLfsChanges(commitToCheck) : [],
    isOnGitHub ? findLargeFiles(commitToCheck) : [],
  ]);
  if (leaks.length > 0) return { code: 'secrets', leaks };
  if (lfsFiles.length > 0) return { code: 'lfs-changes', files: lfsFiles };
  return oversizedFiles.length > 0 ? { code: 'large-files', files: oversizedFiles } : null;
}
