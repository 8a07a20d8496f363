/** Finds the settings of checks that a repair has edited. What a merge of the base branch brings is no edit. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { findSettingsComparison } from '../ecosystems/check-settings.ts';
import type { CommitId } from '../protocol/values/ids.ts';
import { type GitOptions, git } from './git.ts';
import { gitList, readCommitFile } from './git-queries.ts';

type Revision = Readonly<Record<'head' | 'mergeBase', CommitId>>;

/** `tempDir` is a folder for temporary files. @throws GitError */
export async function listEditedSettings(
  before: Revision,
  after: Revision,
  options: GitOptions,
  tempDir: string,
): Promise<readonly string[]> {
  const listChanged = ({ mergeBase, head }: Revision) =>
    gitList(['diff-tree', '-r', '-z', '--name-only', '--no-renames', mergeBase, head], options);
  const edited: string[] = [];
  for (const path of new Set([...(await listChanged(before)), ...(await listChanged(after))])) {
    const differs = findSettingsComparison(path);
    if (differs === null) continue;
    const read = async (commit: CommitId): Promise<string> => (await readCommitFile(commit, path, options)) ?? '';
    const texts = [await read(before.head), await read(before.mergeBase), await read(after.mergeBase)] as const;
    const repaired = await read(after.head);
    const isEdited = (expected: string): boolean =>
      withoutEndCommas(expected) !== withoutEndCommas(repaired) && differs(expected, repaired);
    if ((await listPlainMerges(texts, options, tempDir)).every(isEdited)) edited.push(path);
  }
  return edited;
}

/** Keeping the new last items of both sides of a JSON list takes one more comma. */
const withoutEndCommas = (text: string): string => text.replaceAll(/,$/gm, '').trimEnd();

/** Returns what the file can be after a merge that adds nothing: each conflict keeps one side, or both. */
async function listPlainMerges(
  texts: readonly [ours: string, ancestor: string, theirs: string],
  options: GitOptions,
  tempDir: string,
): Promise<readonly string[]> {
  const [ours, ancestor, theirs] = texts;
  if (ancestor === theirs) return [ours];
  if (ancestor === ours) return [theirs];
  // git cannot merge binary files.
  if (texts.some((text) => text.includes('\0'))) return [ours, theirs];
  const files = texts.map((_, index) => join(tempDir, `version-${index}`));
  await Promise.all(files.map((file, index) => writeFile(file, texts[index] ?? '')));
  const merges: string[] = [];
  for (const side of ['--ours', '--theirs', '--union'])
    merges.push((await git(['merge-file', '--stdout', side, ...files], options)).stdout);
  return merges;
}
