import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { copyPlainFile } from '../../../base/files/plain-file.ts';
import { found, joined, separated } from '../../git-answers.ts';
import { inPublish, type WorkRequest } from '../import.ts';
import { foldersOf } from './artifacts.ts';

const maxIgnoreBytes = 1024 ** 2;

/**
 * Finds links that are named like a folder which `.gitignore` ignores. The rule `vendor/` matches only a folder, so git
 * would commit a link `vendor` to the dependencies of another project. This creates folders with the names of the
 * links, next to copies of the `.gitignore` files, and asks git about those.
 */
export async function linksToIgnore(request: WorkRequest, links: readonly string[]): Promise<readonly string[]> {
  if (links.length === 0) return [];
  const { clone, scratch } = request;
  const root = join(scratch, 'links');
  for (const folder of new Set(['.', ...links.flatMap(foldersOf)])) {
    await mkdir(join(root, folder), { recursive: true });
    await copyPlainFile(join(clone, folder, '.gitignore'), join(root, folder, '.gitignore'), maxIgnoreBytes);
  }
  for (const link of links) await mkdir(join(root, link), { recursive: true });
  const options = { ...inPublish(request), cwd: root, env: { GIT_WORK_TREE: root }, input: joined(links) };
  return separated((await found(['check-ignore', '--no-index', '-z', '--stdin'], options)) ?? '');
}
