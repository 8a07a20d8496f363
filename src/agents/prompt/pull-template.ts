import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** GitHub looks for the template in these folders, in this order. */
const templateFolders = ['.github', '.', 'docs'];
const templateFilePattern = /^pull_request_template\.(?:md|txt)$/i;

/** A pull request template: a path in the clone, or the text itself if the template is not in the repository. */
export type PullTemplate = { readonly path: string } | { readonly text: string };

/** Returns the repository's own template, or null if it has none. */
export async function findPullTemplate(clone: string): Promise<PullTemplate | null> {
  for (const folder of templateFolders) {
    // Use lstat: a symlink could point outside the clone.
    const stats = await lstat(join(clone, folder)).catch(() => null);
    if (stats?.isDirectory() !== true) continue;
    const file = (await readdir(join(clone, folder))).find((name) => templateFilePattern.test(name));
    if (file !== undefined) return { path: folder === '.' ? file : `${folder}/${file}` };
  }
  return null;
}
