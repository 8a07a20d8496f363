import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readWholeFile } from '../../../base/files/regular-file.ts';
import { gitOutputOrNull, joinNul, splitNul } from '../../git-queries.ts';
import { publishGitOptions, type ReadWorkRequest } from '../import.ts';
import { parentFoldersOf } from './artifacts.ts';

/**
 * Returns the symlinks that `.gitignore` would ignore if they were folders. For example, the rule `vendor/` matches
 * only a folder, so git would commit a symlink named `vendor`.
 *
 * The function recreates each symlink as a folder in a temporary tree, copies the `.gitignore` files there, and runs
 * `git check-ignore`.
 */
export async function findIgnoredSymlinks(request: ReadWorkRequest, entries: readonly { readonly path: string }[]) {
  const symlinks = entries.map(({ path }) => path);
  if (symlinks.length === 0) return [];
  const { clone, scratch } = request;
  const root = join(scratch, 'links');
  for (const folder of new Set(['.', ...symlinks.flatMap(parentFoldersOf)])) {
    await mkdir(join(root, folder), { recursive: true });
    const path = join(folder, '.gitignore');
    await writeFile(join(root, path), (await readWholeFile(clone, path)) ?? '');
  }
  for (const symlink of symlinks) await mkdir(join(root, symlink), { recursive: true });
  const options = { ...publishGitOptions(request), cwd: root, env: { GIT_WORK_TREE: root }, input: joinNul(symlinks) };
  return splitNul((await gitOutputOrNull(['check-ignore', '--no-index', '-z', '--stdin'], options)) ?? '');
}
