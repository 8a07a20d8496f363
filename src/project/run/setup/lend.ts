import { appendFile, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { exists, isInsideClone, lstatOrNull } from '../../../base/files/inspect.ts';
import { registerFileSecrets } from '../../../base/secrets/private-text.ts';
import type { LentFile } from '../../../git/commit/checks/leaks.ts';
import { gitOutput } from '../../../git/git-queries.ts';

/** Size limit of each copied file. Ample for any config or key file. */
export const maxFileBytes = 1024 * 1024;

/** The result of lending, which means copying the user's local files into a clone for the duration of an attempt. */
export interface LendResult {
  readonly files: readonly LentFile[];
  /** The files that could not be copied, each with the reason. */
  readonly missing: readonly { readonly path: string; readonly why: string }[];
}

/**
 * Copies the user's local files, such as `.env`, into a fresh clone, and registers their contents as secrets to redact.
 * Copying, unlike linking, protects the originals from code that runs in the clone.
 */
export async function lendFiles(
  clone: string,
  sourcePathsByClonePath: Readonly<Record<string, string>>,
): Promise<LendResult> {
  const files: LentFile[] = [];
  const uncopiedFiles: { readonly path: string; readonly why: string }[] = [];
  for (const [path, sourcePath] of Object.entries(sourcePathsByClonePath)) {
    const failureReason = await lendFile(clone, path, sourcePath.replace(/^~(?=\/)/, homedir()), files);
    if (failureReason !== null) uncopiedFiles.push({ path, why: failureReason });
  }
  const excludePatterns = files.map(({ path }) => `/${path.replaceAll(/[\\*?[\]!# ]/g, '\\$&')}\n`);
  if (excludePatterns.length > 0) await appendFile(join(clone, '.git', 'info', 'exclude'), excludePatterns.join(''));
  return { files, missing: uncopiedFiles };
}

/** Copies one file and appends it to `files`. Returns null on success, or the reason for the failure. */
async function lendFile(clone: string, path: string, source: string, files: LentFile[]): Promise<string | null> {
  const stats = await stat(source).catch(() => null);
  if (stats === null) return `this PC has no ${source}`;
  if (!stats.isFile()) return `${source} is not a file`;
  if (stats.size > maxFileBytes) return `${source} has more than 1 MiB`;
  const target = join(clone, path);
  if (await exists(target)) return 'the repository has a file with this name';
  if (!(await isInsideClone(clone, dirname(target)))) return 'the repository has a link in the place of its folder';
  const content = await readFile(source).catch(() => null);
  if (content === null) return `${source} cannot be read`;
  registerFileSecrets(path, content);
  try {
    await mkdir(dirname(target), { recursive: true });
    await writeFile(target, content, { flag: 'wx', mode: 0o400 });
  } catch {
    return 'the repository has a file in the place of its folder';
  }
  const hashArgs = ['hash-object', '--no-filters', '--', target];
  files.push({
    path,
    blobId: content.length === 0 ? null : await gitOutput(hashArgs, { gitDir: join(clone, '.git') }),
    readContent: () => content,
  });
  return null;
}

/** Removes the copied files from the clone, which may outlive the agent's run. */
export async function removeLentFiles(clone: string, files: readonly LentFile[]): Promise<void> {
  for (const { path } of files) {
    const target = join(clone, path);
    if (await isInsideClone(clone, dirname(target))) await rm(target, { recursive: true, force: true });
  }
}

/** Runs `action` while the clone lacks the lent files. They come back as they were, because a step may have edited them. */
export async function withoutLentFiles<T>(
  clone: string,
  paths: readonly string[],
  action: () => Promise<T>,
): Promise<T> {
  const removed: { readonly target: string; readonly content: Buffer; readonly mode: number }[] = [];
  try {
    for (const target of paths.map((path) => join(clone, path))) {
      const stats = (await isInsideClone(clone, dirname(target))) ? lstatOrNull(target) : null;
      if (!stats?.isFile()) continue;
      removed.push({ target, content: await readFile(target), mode: stats.mode & 0o777 });
      await rm(target);
    }
    return await action();
  } finally {
    for (const { target, content, mode } of removed) {
      if (!(await isInsideClone(clone, dirname(target)))) continue;
      await rm(target, { recursive: true, force: true });
      await mkdir(dirname(target), { recursive: true });
      await writeFile(target, content, { flag: 'wx', mode });
    }
  }
}
