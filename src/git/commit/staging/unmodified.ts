import { lutimes, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { withoutConversion } from '../../bundle.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitOutputOrNull, joinNul, splitNul } from '../../git-queries.ts';
import { isAttributesFile } from '../checks/lfs.ts';
import type { IndexFile } from './index-files.ts';

/** Sentinel mtime for untouched files that git reports as modified. No agent sets this time. */
export const untouchedMtime = new Date('2001-01-01T00:00:00Z');

/**
 * Marks files as unmodified that look modified in a fresh clone because their line endings violate the repository's own
 * rules. Otherwise the agent's work would include unrelated changes.
 *
 * git compares these files again with all conversion disabled. The few files that git partly converted get
 * `--assume-unchanged`.
 *
 * `files` lists the commit's files, if the caller already has them.
 */
export async function markUnmodified(clone: string, options: GitOptions, files?: readonly IndexFile[]): Promise<void> {
  // Skip the comparison if possible: git would reread every file of a new clone.
  const modified =
    files !== undefined && (await isCheckoutVerbatim(files, options)) ? [] : await listModifiedFiles(options);
  if (modified.length > 0) await markClean(modified, clone, options);
  // All files now match the index. Touch the index, because git rereads each file whose mtime is in the same second or
  // later.
  const now = new Date();
  await utimes(join(clone, '.git', 'index'), now, now);
}

/**
 * Matches attributes that make git convert files. Excludes `text=auto`, which leaves committed line endings alone, and
 * `filter=lfs`, because an agent's clone has no LFS filter.
 */
const conversionAttributePattern =
  /\s(?:text(?!=auto\s)|eol|crlf|ident|working-tree-encoding|filter(?!=lfs\s))(?:=|\s)/;

/**
 * Whether every file in a new clone is identical to its blob. A new clone has no conversion settings, so only
 * `.gitattributes` can convert files. Returns false if two paths differ only in case: on a case-insensitive disk, one
 * of them looks modified.
 */
async function isCheckoutVerbatim(files: readonly IndexFile[], options: GitOptions): Promise<boolean> {
  const names = new Set(files.map(({ path }) => path.normalize().toLowerCase()));
  if (names.size !== files.length) return false;
  if (!files.some(isAttributesFile)) return true;
  const rules = await gitOutputOrNull(
    ['grep', '-h', '--text', '-e', '', 'HEAD', '--', ':(glob)**/.gitattributes'],
    options,
  );
  return !conversionAttributePattern.test(`${rules}\n`);
}

async function markClean(modified: readonly string[], clone: string, options: GitOptions): Promise<void> {
  // Make the files older than the index. Otherwise git would distrust their entries and compare them every time.
  for (const path of modified) await lutimes(join(clone, path), untouchedMtime, untouchedMtime);
  await withoutConversion(join(clone, '.git'), () => refreshIndex(options));
  // Other files looked modified while conversion was disabled. Compare them again.
  await refreshIndex(options);
  const input = joinNul(await listModifiedFiles(options));
  if (input !== '') await git(['update-index', '--assume-unchanged', '-z', '--stdin'], { ...options, input });
}

const listModifiedFiles = async (options: GitOptions): Promise<readonly string[]> =>
  splitNul((await git(['diff-files', '--name-only', '--ignore-submodules=all', '-z'], options)).stdout);

/** Refreshes the index. Ignores the exit code, which is 1 if a file looks modified. */
const refreshIndex = async (options: GitOptions): Promise<void> => {
  await git(['update-index', '-q', '--refresh'], options).catch(() => {});
};
