import { lstat, mkdir, readdir, realpath, rm, stat, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';

/**
 * With a person's login, the CLI keeps its conversations in the person's folder. This link makes it keep the one of this
 * clone in the attempt's session. Returns what removes the link.
 */
export async function linkConversations(
  configDir: string,
  cwd: string,
  projects: string,
): Promise<() => Promise<void>> {
  const all = join(configDir, 'projects');
  await mkdir(all, { recursive: true });
  await removeDeadLinks(all);
  const link = join(all, (await realpath(cwd)).replaceAll(/[^a-zA-Z0-9]/g, '-'));
  await symlink(await folderOfConversation(projects), link);
  return () => rm(link, { force: true });
}

/** The CLI looks for a conversation in the folder of the clone, which may have had another name on another PC. */
async function folderOfConversation(projects: string): Promise<string> {
  const names = await readdir(projects, { recursive: true });
  const saved = names.find((name) => name.endsWith('.jsonl'));
  const folder = saved === undefined ? join(projects, 'clone') : join(projects, dirname(saved));
  await mkdir(folder, { recursive: true });
  return folder;
}

/** A peer that was killed leaves its links behind. */
async function removeDeadLinks(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const path = join(folder, name);
    const isDead = (await lstat(path)).isSymbolicLink() && (await stat(path).catch(() => null)) === null;
    if (isDead) await rm(path, { force: true });
  }
}
