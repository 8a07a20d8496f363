import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { findRepositoryRoot } from '../../../agents/executors/guidance.ts';
import { sanitizeLine } from '../../../base/console-text.ts';
import { usageError } from '../../../base/exit.ts';
import { gitOutput } from '../../../git/git-queries.ts';
import type { AgentCli, ShellContext } from './agent-cli.ts';
import { claudeCodeCli } from './claude-code.ts';
import { codexCli } from './codex.ts';

export const agentClis: readonly AgentCli[] = [claudeCodeCli, codexCli];

export interface LocalConversation {
  readonly cli: AgentCli;
  readonly id: string;
  readonly folder: string;
  readonly path: string;
  readonly modifiedAtMs: number;
}

/** Lists the local conversations of all agent CLIs, newest first. */
export async function listConversations(shell: ShellContext): Promise<readonly LocalConversation[]> {
  const conversations: LocalConversation[] = [];
  for (const cli of agentClis) {
    const folder = cli.folderOf(shell);
    for (const path of await readdir(folder, { recursive: true }).catch(() => [])) {
      const id = cli.transcriptPattern.exec(path)?.[1];
      if (id === undefined) continue;
      const { mtimeMs: modifiedAtMs } = await stat(join(folder, path));
      conversations.push({ cli, id, folder, path, modifiedAtMs });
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
  const id = requestedId ?? agentClis.map(({ sessionIdVariable }) => shell.env[sessionIdVariable]).find(Boolean);
  const conversation = await (id === undefined
    ? findNewestInClone(conversations, shell.cwd, root)
    : findMainConversation(conversations, id.toLowerCase()));
  if (conversation !== null) return conversation;
  const description = id === undefined ? 'in this clone' : sanitizeLine(id).slice(0, 60);
  throw usageError(
    `Claude Code and Codex have no conversation ${description} on this PC. To find the ID for --session, run /status in Claude Code or Codex.`,
  );
}

/** A subagent's id stands for the conversation that started it. */
async function findMainConversation(
  conversations: readonly LocalConversation[],
  id: string,
): Promise<LocalConversation | null> {
  const conversation = conversations.find((candidate) => candidate.id === id);
  if (conversation === undefined) return null;
  const { parentId } = await conversation.cli.readOrigin(join(conversation.folder, conversation.path), []);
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
    const { cli, folder, path } = conversation;
    const { cwd, parentId } = await cli.readOrigin(join(folder, path), [currentFolder, ...worktrees]);
    if (cwd === null || parentId !== null) continue;
    // Comparing paths is not enough: a subfolder may be another repository.
    if (worktrees.includes(await findRepositoryRoot(cwd).catch(() => ''))) return conversation;
  }
  return null;
}
