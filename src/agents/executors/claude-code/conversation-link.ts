import { lstat, mkdir, readdir, realpath, stat, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { clearWayInside, listFilesInside } from '../../../base/files/inside.ts';
import { cleanUp } from '../../../base/files/remove.ts';

/**
 * Redirects the Claude Code conversations of `cwd` into `sessionProjectsDir`, so that they are saved with the attempt.
 * When the CLI uses the user's own login, it stores conversations in the user's config folder. This function creates a
 * symlink in that folder, and returns a function that removes the symlink.
 */
export async function linkConversations(
  configDir: string,
  cwd: string,
  sessionProjectsDir: string,
): Promise<() => Promise<void>> {
  const userProjectsDir = join(configDir, 'projects');
  await mkdir(userProjectsDir, { recursive: true });
  await removeDanglingLinks(userProjectsDir);
  const link = join(userProjectsDir, (await realpath(cwd)).replaceAll(/[^a-zA-Z0-9]/g, '-'));
  await symlink(await findConversationFolder(sessionProjectsDir), link);
  return () => cleanUp(link);
}

/**
 * Returns the folder that holds the saved conversation, or a new folder if there is none. Searches for the folder,
 * because the CLI names it after the clone's path, which may have been different on another PC.
 */
async function findConversationFolder(sessionProjectsDir: string): Promise<string> {
  const names = listFilesInside(sessionProjectsDir, sessionProjectsDir);
  const conversationFile = names.find((name) => name.endsWith('.jsonl'));
  const folder =
    conversationFile === undefined
      ? clearWayInside(sessionProjectsDir, 'clone')
      : join(sessionProjectsDir, dirname(conversationFile));
  await mkdir(folder, { recursive: true });
  return folder;
}

/** Removes the dangling symlinks that a killed peer leaves behind. */
async function removeDanglingLinks(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const path = join(folder, name);
    const isDangling = (await lstat(path)).isSymbolicLink() && (await stat(path).catch(() => null)) === null;
    if (isDangling) await cleanUp(path);
  }
}
