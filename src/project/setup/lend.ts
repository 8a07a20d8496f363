import { appendFile, lstat, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import type { LentFile } from '../../git/commit/checks/leaks.ts';
import { isInside } from '../../git/folders.ts';
import { line } from '../../git/git-answers.ts';
import { learnFile } from './learn-file.ts';

/** Larger than any file of settings or keys. */
const maxBytes = 1024 * 1024;

export interface Lent {
  readonly files: readonly LentFile[];
  readonly missing: readonly { readonly path: string; readonly why: string }[];
}

/**
 * Copies a person's files into a clone that no agent has touched yet, so nothing that runs there can change the
 * originals. `wanted`: path in the clone → path on this PC. Their values become secrets of this process.
 */
export async function lend(clone: string, wanted: Readonly<Record<string, string>>): Promise<Lent> {
  const files: LentFile[] = [];
  const missing: { readonly path: string; readonly why: string }[] = [];
  for (const [path, given] of Object.entries(wanted)) {
    const why = await lendOne(clone, path, given.replace(/^~(?=\/)/, homedir()), files);
    if (why !== null) missing.push({ path, why });
  }
  const patterns = files.map(({ path }) => `/${path.replaceAll(/[\\*?[\]!# ]/g, '\\$&')}\n`);
  if (patterns.length > 0) await appendFile(join(clone, '.git', 'info', 'exclude'), patterns.join(''));
  return { files, missing };
}

/** Returns why it was not possible. */
async function lendOne(clone: string, path: string, from: string, files: LentFile[]): Promise<string | null> {
  const found = await stat(from).catch(() => null);
  if (found === null) return `this PC has no ${from}`;
  if (!found.isFile()) return `${from} is not a file`;
  if (found.size > maxBytes) return `${from} has more than 1 MiB`;
  const to = join(clone, path);
  if ((await lstat(to).catch(() => null)) !== null) return 'the repository has a file with this name';
  if (!(await isInside(clone, dirname(to)))) return 'the repository has a link in the place of its folder';
  const content = await readFile(from).catch(() => null);
  if (content === null) return `${from} cannot be read`;
  learnFile(path, content.toString());
  try {
    await mkdir(dirname(to), { recursive: true });
    await writeFile(to, content, { flag: 'wx', mode: 0o400 });
  } catch {
    return 'the repository has a file in the place of its folder';
  }
  const id = ['hash-object', '--no-filters', '--', to];
  files.push({ path, blob: content.length === 0 ? null : await line(id, { gitDir: join(clone, '.git') }) });
  return null;
}

/** Removes the files from a clone that may be kept. Call it when no process of the agent is left. */
export async function takeBack(clone: string, files: readonly LentFile[]): Promise<void> {
  for (const { path } of files) {
    const to = join(clone, path);
    if (await isInside(clone, dirname(to))) await rm(to, { recursive: true, force: true });
  }
}
