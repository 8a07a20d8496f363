import { readdir, realpath, stat } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import type { ConversationStore, ShellContext } from '../../../agents/executors/cli/conversation-store.ts';
import { agentDescriptors } from '../../../agents/executors/registry.ts';
import { formatCliNames } from '../../../base/agents/profiles.ts';
import { sanitizeLine } from '../../../base/console-text.ts';
import { usageError } from '../../../base/exit.ts';
import { exists, lstatOrNull } from '../../../base/files/inspect.ts';
import { gitOutput } from '../../../git/git-queries.ts';

const stores = agentDescriptors.flatMap(({ conversations }) => conversations ?? []);

export interface LocalConversation {
  readonly store: ConversationStore;
  readonly id: string;
  readonly folder: string;
  readonly path: string;
  readonly modifiedAtMs: number;
}

/** Lists the local conversations of all agent CLIs, newest first. */
export async function listConversations(shell: ShellContext): Promise<readonly LocalConversation[]> {
  const conversations: LocalConversation[] = [];
  for (const store of stores) {
    const folder = store.folderOf(shell);
    for (const entry of await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => [])) {
      const path = relative(folder, join(entry.parentPath, entry.name));
      const id = store.transcriptPattern.exec(path)?.[1];
      if (id === undefined) continue;
      const { mtimeMs: modifiedAtMs } = await stat(join(folder, path));
      conversations.push({ store, id, folder, path, modifiedAtMs });
    }
  }
  return conversations.sort((a, b) => b.modifiedAtMs - a.modifiedAtMs);
}

/**
 * Finds a conversation by id. Without an id, returns the conversation whose agent started this process, or else the
 * newest conversation in any folder or worktree of the clone at `root`. Never returns a subagent's conversation.
 * @throws CliError if no conversation matches.
 */
export async function findConversation(
  shell: ShellContext,
  root: string,
  requestedId: string | null,
): Promise<LocalConversation> {
  const conversations = await listConversations(shell);
  const id = requestedId ?? stores.map(({ sessionIdVariable }) => shell.env[sessionIdVariable]).find(Boolean);
  const conversation = await (id === undefined
    ? findNewestInClone(conversations, shell.cwd, root)
    : findMainConversation(conversations, id.toLowerCase()));
  if (conversation !== null) return conversation;
  const description = id === undefined ? 'in this clone' : sanitizeLine(id).slice(0, 60);
  throw usageError(
    `${formatCliNames('and')} have no conversation ${description} on this PC. To find the ID for --session, run /status in ${formatCliNames('or')}.`,
  );
}

/** A subagent's id stands for the conversation that started it. */
async function findMainConversation(
  conversations: readonly LocalConversation[],
  id: string,
): Promise<LocalConversation | null> {
  const conversation = conversations.find((candidate) => candidate.id === id);
  if (conversation === undefined) return null;
  const { parentId } = await conversation.store.readOrigin(join(conversation.folder, conversation.path), []);
  if (parentId === null) return conversation;
  const others = conversations.filter((candidate) => candidate.id !== id);
  return findMainConversation(others, parentId);
}

async function findNewestInClone(
  conversations: readonly LocalConversation[],
  currentFolder: string,
  root: string,
): Promise<LocalConversation | null> {
  const listing = await gitOutput(['worktree', 'list', '--porcelain'], { cwd: root, loadsUserConfig: true });
  const worktrees = [root, ...Array.from(listing.matchAll(/^worktree (.+)$/gm), ([, path = '']) => path)];
  for (const conversation of conversations) {
    const { store, folder, path } = conversation;
    const { cwd, parentId } = await store.readOrigin(join(folder, path), [currentFolder, ...worktrees]);
    if (cwd === null || parentId !== null) continue;
    // Comparing paths is not enough: a subfolder may be another repository.
    if (worktrees.includes(await realpath(cwd).then(findRepositoryRoot, () => ''))) return conversation;
  }
  return null;
}

/** A root has a `.git` folder, or a `.git` file as in a worktree or a submodule. Returns `/` outside a repository. */
async function findRepositoryRoot(folder: string): Promise<string> {
  const isRoot = lstatOrNull(join(folder, '.git'))?.isFile() || (await exists(join(folder, '.git', 'HEAD')));
  return isRoot || dirname(folder) === folder ? folder : findRepositoryRoot(dirname(folder));
}
