import { lutimes, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { memoize } from '../../../base/memoize.ts';
import { type GitFileEntry, isAttributesFile, listModifiedFiles, refreshIndex } from '../../file-entries.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitOutputOrNull, joinNul } from '../../git-queries.ts';
import { withoutContentConversion } from '../bundle.ts';

/** A sentinel mtime for untouched files that git wrongly reports as modified. No agent would set this date. */
export const untouchedMtime = new Date('2001-01-01T00:00:00Z');

/**
 * Makes `git status` clean in a fresh clone. A file can look modified right after checkout if its committed line
 * endings violate `.gitattributes`. Such a file would end up in the agent's work as an unrelated change.
 *
 * This function refreshes the index with git's content conversion disabled. Any file that still looks modified gets
 * `--assume-unchanged`.
 *
 * `files` lists the commit's files, if the caller already has them.
 */
export async function markUnmodified(
  clone: string,
  options: GitOptions,
  files?: readonly GitFileEntry[],
): Promise<void> {
  // Searching for modified files rereads every file of a new clone. Skip the search if every file must be identical to
  // its blob.
  const modifiedPaths =
    files !== undefined && (await isCheckoutVerbatim(files, options)) ? [] : await listModifiedFiles(options);
  if (modifiedPaths.length > 0) await clearFalseModifications(modifiedPaths, clone, options);
  // All files now match the index. Update the index's mtime, because git rereads every file that is not at least a
  // second older than the index.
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
 * Whether every file in a new clone must be identical to its blob. Only two things can cause a difference:
 * `.gitattributes` rules, and two paths that differ only in case, which collide on a case-insensitive disk.
 */
async function isCheckoutVerbatim(files: readonly GitFileEntry[], options: GitOptions): Promise<boolean> {
  if (hasCaseCollision(files)) return false;
  if (!files.some(isAttributesFile)) return true;
  const rules = await gitOutputOrNull(
    ['grep', '-h', '--text', '-e', '', 'HEAD', '--', ':(glob)**/.gitattributes'],
    options,
  );
  return !conversionAttributePattern.test(`${rules}\n`);
}

const hasCaseCollision = memoize(
  (files: readonly GitFileEntry[]) =>
    new Set(files.map(({ path }) => path.normalize().toLowerCase())).size !== files.length,
);

async function clearFalseModifications(
  modifiedPaths: readonly string[],
  clone: string,
  options: GitOptions,
): Promise<void> {
  // Make the files older than the index. Otherwise git would distrust their entries and compare them every time.
  for (const path of modifiedPaths) await lutimes(join(clone, path), untouchedMtime, untouchedMtime);
  await withoutContentConversion(join(clone, '.git'), () => refreshIndex(options));
  // Refresh again with conversion enabled: files that need conversion looked modified in the first pass.
  await refreshIndex(options);
  const input = joinNul(await listModifiedFiles(options));
  if (input !== '') await git(['update-index', '--assume-unchanged', '-z', '--stdin'], { ...options, input });
}
