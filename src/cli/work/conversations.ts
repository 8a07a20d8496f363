import { createHash } from 'node:crypto';
import { mkdir, open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { sanitizeLine } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Context } from '../context.ts';

/** Copies conversation transcripts between the user's own Claude Code or Codex and a task's checkpoint. */

type ShellContext = Pick<Context, 'env' | 'cwd'>;

interface AgentCli {
  readonly displayName: string;
  /** Returns the folder in which the CLI stores conversations. Checkpoints store them under the same folder name. */
  readonly conversationFolderOf: (shell: ShellContext) => string;
  /**
   * Matches a transcript's path relative to the conversation folder. Group 1 is the conversation id. The pattern is
   * strict because the id is used in a command line.
   */
  readonly transcriptPattern: RegExp;
  /** The environment variable that holds the conversation id. The CLI sets it for the commands that it runs. */
  readonly sessionIdVariable: string;
  /** Returns the relative path at which the CLI expects the transcript `path` when it runs in `cwd`. */
  readonly transcriptPathFor: (path: string, cwd: string) => string;
  /** The command that resumes a conversation, without the id. */
  readonly resumeCommand: string;
}

const uuidPattern = '([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})';
const homeOf = ({ env }: ShellContext): string => env.HOME || homedir();

/** Keyed by executor name. */
const agentClis: Readonly<Record<string, AgentCli>> = {
  'claude-code': {
    displayName: 'Claude Code',
    conversationFolderOf: (shell) => join(shell.env.CLAUDE_CONFIG_DIR || join(homeOf(shell), '.claude'), 'projects'),
    transcriptPattern: new RegExp(`^[^/]+/${uuidPattern}\\.jsonl$`),
    sessionIdVariable: 'CLAUDE_CODE_SESSION_ID',
    transcriptPathFor: (path, cwd) => join(cwd.replaceAll(/[^a-zA-Z0-9]/g, '-').slice(0, 200), basename(path)),
    resumeCommand: 'claude --resume',
  },
  codex: {
    displayName: 'Codex',
    conversationFolderOf: (shell) => join(shell.env.CODEX_HOME || join(homeOf(shell), '.codex'), 'sessions'),
    transcriptPattern: new RegExp(`^\\d{4}/\\d\\d/\\d\\d/rollout-[\\dT-]{19}-${uuidPattern}\\.jsonl$`),
    sessionIdVariable: 'CODEX_THREAD_ID',
    transcriptPathFor: (path) => path,
    // Without `--cd`, Codex returns to the folder in which the conversation began.
    resumeCommand: 'codex --cd . resume',
  },
};

export interface LocalConversation {
  readonly executor: string;
  readonly cliName: string;
  readonly id: string;
  readonly folder: string;
  readonly path: string;
  readonly modifiedAtMs: number;
}

/** Lists the local conversations of all agent CLIs, newest first. */
async function listConversations(shell: ShellContext): Promise<readonly LocalConversation[]> {
  const conversations: LocalConversation[] = [];
  for (const [executor, { displayName, conversationFolderOf: folderOf, transcriptPattern }] of Object.entries(
    agentClis,
  )) {
    const folder = folderOf(shell);
    for (const path of await readdir(folder, { recursive: true }).catch(() => [])) {
      const id = transcriptPattern.exec(path)?.[1];
      if (id !== undefined)
        conversations.push({
          executor,
          cliName: displayName,
          id,
          folder,
          path,
          modifiedAtMs: (await stat(join(folder, path))).mtimeMs,
        });
    }
  }
  return conversations.sort((a, b) => b.modifiedAtMs - a.modifiedAtMs);
}

/**
 * Finds a conversation by id. Without an id, returns the conversation whose agent started this process, or else the
 * latest conversation in the clone at `root`.
 * @throws CliError if no conversation matches.
 */
export async function findConversation(
  shell: ShellContext,
  root: string,
  requestedId: string | null,
): Promise<LocalConversation> {
  const conversations = await listConversations(shell);
  const id =
    requestedId ??
    Object.values(agentClis)
      .map(({ sessionIdVariable }) => shell.env[sessionIdVariable])
      .find(Boolean);
  for (const conversation of conversations) {
    if (id === undefined ? await ranInFolder(conversation, [shell.cwd, root]) : conversation.id === id.toLowerCase())
      return conversation;
  }
  const description = id === undefined ? 'in this folder' : sanitizeLine(id).slice(0, 60);
  throw usageError(
    `Claude Code and Codex have no conversation ${description} on this PC: their /status shows the id for --session`,
  );
}

/**
 * Whether the conversation's working directory is one of `folders`. Claude Code encodes the directory in the
 * transcript's path. Codex records it near the start of the transcript.
 */
async function ranInFolder(
  { executor, folder, path }: LocalConversation,
  folders: readonly string[],
): Promise<boolean> {
  if (executor === 'claude-code')
    return folders.some((cwd) => agentClis[executor]?.transcriptPathFor(path, cwd) === path);
  const file = await open(join(folder, path));
  const { buffer } = await file.read({ buffer: Buffer.alloc(4_096) }).finally(() => file.close());
  return folders.some((cwd) => buffer.includes(`"cwd":${JSON.stringify(cwd)}`));
}

/** JSON replacer that redacts secrets in every string value. No key is exempt: even a `url` may contain a token. */
const redactStrings = (_: string, value: unknown): unknown =>
  typeof value === 'string' ? secrets.redact(value) : value;

/** Writes the conversation to `sessionDir` in its executor's layout, with all secrets redacted. */
export async function exportConversation(
  { executor, id, folder, path }: LocalConversation,
  sessionDir: string,
): Promise<void> {
  const lines = (await readFile(join(folder, path), 'utf8')).split('\n').flatMap((line) => {
    const entry = parseJson(line);
    // Skip invalid lines: the agent may still be writing the last line.
    return entry === undefined ? [] : [`${JSON.stringify(entry, redactStrings)}\n`];
  });
  const targetPath = join(sessionDir, basename(folder), path);
  await mkdir(dirname(targetPath), { recursive: true });
  await writeFile(targetPath, stripModelProvider(lines.join('')));
  if (executor === 'claude-code') await writeFile(join(sessionDir, 'id'), `${id}\n`);
}

/**
 * Removes the model provider from a transcript. Codex resumes a conversation only with the recorded provider, and the
 * user and the mesh use different providers.
 */
const stripModelProvider = (transcript: string): string =>
  transcript.replaceAll(/"model_provider(?:_id)?":"[^"\\]*",|,"model_provider(?:_id)?":"[^"\\]*"/g, '');

/** The conversation files that a checkpoint contains. */
export interface SavedSession {
  readonly executor: string;
  readonly paths: readonly string[];
  readonly readSavedFile: (path: string) => Promise<string>;
}

/**
 * Imports a saved conversation into the user's agent CLI, and returns the command that resumes it. Returns null if the
 * executor is unsupported or there is no transcript.
 *
 * Copies only the transcript: settings or memories that the agent wrote next to it are untrusted.
 */
export async function importConversation(
  shell: ShellContext,
  { executor, paths, readSavedFile }: SavedSession,
): Promise<string | null> {
  const agentCli = Object.hasOwn(agentClis, executor) ? agentClis[executor] : undefined;
  if (agentCli === undefined) return null;
  const folder = agentCli.conversationFolderOf(shell);
  const prefix = `${basename(folder)}/`;
  const currentId = paths.includes('id') ? (await readSavedFile('id')).trim() : '';
  // If several transcripts match, take the earliest: Codex names files by start time, and subagents start after the
  // main conversation.
  const [path] = paths
    .flatMap((candidate) => (candidate.startsWith(prefix) ? candidate.slice(prefix.length) : []))
    .filter((candidate) => agentCli.transcriptPattern.test(candidate) && candidate.includes(currentId))
    .toSorted();
  const savedId = path === undefined ? undefined : agentCli.transcriptPattern.exec(path)?.[1];
  if (path === undefined || savedId === undefined) return null;
  const transcript = `${await readSavedFile(prefix + path)}\n`;
  const localConversations = await listConversations(shell);
  // If the user already has a conversation with this id, import under a new id. Deriving the new id from the content
  // keeps the import idempotent.
  const id = localConversations.some((candidate) => candidate.id === savedId)
    ? deriveUuid(transcript + shell.cwd)
    : savedId;
  const target = join(folder, agentCli.transcriptPathFor(path.replace(savedId, id), shell.cwd));
  if (!localConversations.some((candidate) => candidate.id === id)) {
    await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await writeFile(target, stripModelProvider(transcript).replaceAll(savedId, id), { flag: 'wx', mode: 0o600 });
  }
  return `${agentCli.resumeCommand} ${id}`;
}

const deriveUuid = (text: string): string =>
  createHash('sha256')
    .update(text)
    .digest('hex')
    .replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5');
