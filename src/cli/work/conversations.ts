import { createHash } from 'node:crypto';
import { mkdir, open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { sanitizeLine } from '../../base/console-text.ts';
import { usageError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Context } from '../context.ts';

/** Copies conversations between the user's local Claude Code or Codex and a checkpoint's session. */

type ShellContext = Pick<Context, 'env' | 'cwd'>;

interface AgentCli {
  readonly title: string;
  /** Returns the folder that holds the CLI's conversations. A checkpoint's session uses the same folder name. */
  readonly folder: (shell: ShellContext) => string;
  /** Matches a conversation's path within that folder. The group captures the id, which ends up on a command line. */
  readonly pattern: RegExp;
  /** The environment variable that holds the conversation id when the agent runs a command. */
  readonly sessionIdVariable: string;
  /** Maps a conversation's original path to its path for the working directory `cwd`. */
  readonly pathFor: (path: string, cwd: string) => string;
  /** The command that resumes a conversation, without the id. */
  readonly resume: string;
}

const uuidPattern = '([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})';
const homeOf = ({ env }: ShellContext): string => env.HOME || homedir();

/** Keyed by executor name. */
const agentClis: Readonly<Record<string, AgentCli>> = {
  'claude-code': {
    title: 'Claude Code',
    folder: (shell) => join(shell.env.CLAUDE_CONFIG_DIR || join(homeOf(shell), '.claude'), 'projects'),
    pattern: new RegExp(`^[^/]+/${uuidPattern}\\.jsonl$`),
    sessionIdVariable: 'CLAUDE_CODE_SESSION_ID',
    pathFor: (path, cwd) => join(cwd.replaceAll(/[^a-zA-Z0-9]/g, '-').slice(0, 200), basename(path)),
    resume: 'claude --resume',
  },
  codex: {
    title: 'Codex',
    folder: (shell) => join(shell.env.CODEX_HOME || join(homeOf(shell), '.codex'), 'sessions'),
    pattern: new RegExp(`^\\d{4}/\\d\\d/\\d\\d/rollout-[\\dT-]{19}-${uuidPattern}\\.jsonl$`),
    sessionIdVariable: 'CODEX_THREAD_ID',
    pathFor: (path) => path,
    // Without `--cd`, Codex returns to the folder in which the conversation began.
    resume: 'codex --cd . resume',
  },
};

export interface LocalConversation {
  readonly executor: string;
  readonly title: string;
  readonly id: string;
  readonly folder: string;
  readonly path: string;
  readonly modifiedAtMs: number;
}

/** Lists the local conversations of all agent CLIs, newest first. */
async function listConversations(shell: ShellContext): Promise<readonly LocalConversation[]> {
  const conversations: LocalConversation[] = [];
  for (const [executor, { title, folder: folderOf, pattern }] of Object.entries(agentClis)) {
    const folder = folderOf(shell);
    for (const path of await readdir(folder, { recursive: true }).catch(() => [])) {
      const id = pattern.exec(path)?.[1];
      if (id !== undefined)
        conversations.push({
          executor,
          title,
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
 * Finds a conversation by id. Without an id, returns the conversation that runs this command, or else the latest one in
 * this clone.
 * @throws CliError if there is none.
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
 * Whether the conversation's working directory is one of `folders`. Claude Code encodes it in the path, and Codex
 * records it near the start of the file.
 */
async function ranInFolder(
  { executor, folder, path }: LocalConversation,
  folders: readonly string[],
): Promise<boolean> {
  if (executor === 'claude-code') return folders.some((cwd) => agentClis[executor]?.pathFor(path, cwd) === path);
  const file = await open(join(folder, path));
  const { buffer } = await file.read({ buffer: Buffer.alloc(4_096) }).finally(() => file.close());
  return folders.some((cwd) => buffer.includes(`"cwd":${JSON.stringify(cwd)}`));
}

/**
 * JSON replacer that redacts secrets in every string, whatever the key: a tool's input may have a token in its `url`.
 */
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

/** The files of a checkpoint's session. */
export interface SavedSession {
  readonly executor: string;
  readonly paths: readonly string[];
  readonly read: (path: string) => Promise<string>;
}

/**
 * Imports a saved conversation into the user's agent CLI, and returns the command that resumes it. Returns null if the
 * executor is unsupported or there is no transcript. Copies only the transcript, because the agent may have written
 * settings or memories next to it.
 */
export async function importConversation(
  shell: ShellContext,
  { executor, paths, read }: SavedSession,
): Promise<string | null> {
  const agent = Object.hasOwn(agentClis, executor) ? agentClis[executor] : undefined;
  if (agent === undefined) return null;
  const folder = agent.folder(shell);
  const prefix = `${basename(folder)}/`;
  const currentId = paths.includes('id') ? (await read('id')).trim() : '';
  // Take the earliest file: Codex names files by start time, and subagents start after the main conversation.
  const [path] = paths
    .flatMap((candidate) => (candidate.startsWith(prefix) ? candidate.slice(prefix.length) : []))
    .filter((candidate) => agent.pattern.test(candidate) && candidate.includes(currentId))
    .toSorted();
  const savedId = path === undefined ? undefined : agent.pattern.exec(path)?.[1];
  if (path === undefined || savedId === undefined) return null;
  const transcript = `${await read(prefix + path)}\n`;
  const localConversations = await listConversations(shell);
  // Never overwrite the user's conversation with the same id. The new id is derived from the content, so the import is
  // idempotent.
  const id = localConversations.some((candidate) => candidate.id === savedId)
    ? deriveUuid(transcript + shell.cwd)
    : savedId;
  const target = join(folder, agent.pathFor(path.replace(savedId, id), shell.cwd));
  if (!localConversations.some((candidate) => candidate.id === id)) {
    await mkdir(dirname(target), { recursive: true, mode: 0o700 });
    await writeFile(target, stripModelProvider(transcript).replaceAll(savedId, id), { flag: 'wx', mode: 0o600 });
  }
  return `${agent.resume} ${id}`;
}

const deriveUuid = (text: string): string =>
  createHash('sha256')
    .update(text)
    .digest('hex')
    .replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5');
