import { lutimes, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { withoutConversion } from '../../bundle.ts';
import { type GitOptions, git } from '../../git.ts';
import { found, joined, separated } from '../../git-answers.ts';
import { isAttributes } from '../checks/lfs.ts';
import type { IndexFile } from './index-files.ts';

/** The modification time for files that look modified although nobody has touched them. No agent uses this time. */
export const untouchedSince = new Date('2001-01-01T00:00:00Z');

/**
 * Records files as unmodified that only look modified in a fresh clone, because their line ends break the repository's
 * own rules. Otherwise, the agent's work would include changes that nobody asked for. To do that, git compares these
 * files again without any rules. The few that it has converted in part get the flag `--assume-unchanged`.
 *
 * `files` are those of the commit, if the caller knows them.
 */
export async function markUnmodified(clone: string, own: GitOptions, files?: readonly IndexFile[]): Promise<void> {
  // git would read all files again, because they are new.
  const modified = files !== undefined && (await areAsStored(files, own)) ? [] : await modifiedFiles(own);
  if (modified.length > 0) await trust(modified, clone, own);
  // All files are as the index says. If that is newer than they are, git need not read them again: it does so for each
  // file of the same second or a later one.
  const now = new Date();
  await utimes(join(clone, '.git', 'index'), now, now);
}

/**
 * Rules by which git converts files. With `text=auto`, it leaves a file alone that was committed with other line ends. A
 * clone for an agent has no filter for LFS.
 */
const converting = /\s(?:text(?!=auto\s)|eol|crlf|ident|working-tree-encoding|filter(?!=lfs\s))(?:=|\s)/;

/**
 * Whether each file in a new clone is the same as in git. Only rules in `.gitattributes` convert any, because a new clone
 * has no settings for that. Where names that differ only in case are one file, one of the two looks modified.
 */
async function areAsStored(files: readonly IndexFile[], own: GitOptions): Promise<boolean> {
  const names = new Set(files.map(({ path }) => path.normalize().toLowerCase()));
  if (names.size !== files.length) return false;
  if (!files.some(isAttributes)) return true;
  const rules = await found(['grep', '-h', '--text', '-e', '', 'HEAD', '--', ':(glob)**/.gitattributes'], own);
  return !converting.test(`${rules}\n`);
}

async function trust(modified: readonly string[], clone: string, own: GitOptions): Promise<void> {
  // Make the files older than the index. Otherwise git would not trust its record and compare them every time.
  for (const path of modified) await lutimes(join(clone, path), untouchedSince, untouchedSince);
  await withoutConversion(join(clone, '.git'), () => refresh(own));
  // Without the rules, other files have looked modified. Compare these again.
  await refresh(own);
  const input = joined(await modifiedFiles(own));
  if (input !== '') await git(['update-index', '--assume-unchanged', '-z', '--stdin'], { ...own, input });
}

const modifiedFiles = async (own: GitOptions): Promise<readonly string[]> =>
  separated((await git(['diff-files', '--name-only', '--ignore-submodules=all', '-z'], own)).stdout);

/** Ignores the exit code, which is 1 if a file looks modified. */
const refresh = async (own: GitOptions): Promise<void> => {
  await git(['update-index', '-q', '--refresh'], own).catch(() => {});
};
