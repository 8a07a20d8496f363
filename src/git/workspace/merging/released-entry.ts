import type { CommitId } from '../../../protocol/values/ids.ts';
import type { GitOptions } from '../../git.ts';
import { gitOutput, isAncestor, readCommitFile } from '../../git-queries.ts';
import { findReleaseWithNewEntry, isChangeLog } from './change-log.ts';

interface MergedChange {
  /** The tip of the base branch, and a commit that has both that tip and the change. */
  readonly base: CommitId;
  readonly merge: CommitId;
  /** The commit that this attempt has started from. */
  readonly start: CommitId;
  readonly changedPaths: readonly string[];
}

/**
 * Finds a change log in which a new entry has slipped under a released version. That may have happened in an earlier
 * merge, such as an update of the branch, so the entry is compared with the last commit that has edited the file.
 */
export async function findEntryInRelease(
  { base, merge, start, changedPaths }: MergedChange,
  options: GitOptions,
): Promise<{ readonly path: string; readonly heading: string } | null> {
  for (const path of changedPaths.filter(isChangeLog)) {
    const args = ['--literal-pathspecs', 'rev-list', '-1', '--no-merges', merge, `^${base}`, '--', path];
    const edit = await gitOutput(args, options);
    if (edit === '') continue;
    const read = async (commit: string): Promise<string> => (await readCommitFile(commit, path, options)) ?? '';
    // This attempt's own commits may have been squashed onto a newer base than its agent has seen.
    const seen = (await isAncestor(edit as CommitId, start, options)) ? edit : start;
    const texts = { written: await read(seen), base: await read(base), merged: await read(merge) };
    const heading = findReleaseWithNewEntry(texts);
    if (heading !== null) return { path, heading };
  }
  return null;
}
