import { isTestFile } from '../../../ecosystems/table.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { diffTrees } from '../../file-entries.ts';
import type { GitOptions } from '../../git.ts';

/** Finds the test files that were deleted between two commits, and not renamed. The pull request lists them. */
export async function findDeletedTests(from: CommitId, to: CommitId, options: GitOptions): Promise<readonly string[]> {
  const changes = await diffTrees(from, to, options, ['--find-renames', '--diff-filter=D']);
  return changes.map(({ path }) => path).filter(isTestFile);
}
