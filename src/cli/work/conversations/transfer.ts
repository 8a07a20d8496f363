import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  type Conversation,
  parseEntries,
  type ShellContext,
} from '../../../agents/executors/cli/conversation-store.ts';
import { SessionFiles } from '../../../agents/executors/cli/session-files.ts';
import { toolResultsFolderOf } from '../../../agents/executors/cli/tool-results.ts';
import { findAgentDescriptor } from '../../../agents/executors/registry.ts';
import { withoutMeshRules } from '../../../agents/prompt/mesh-rules.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { GitOptions } from '../../../git/git.ts';
import { gitBytes, gitList } from '../../../git/git-queries.ts';
import type { Draft } from '../../../protocol/task/draft.ts';
import { modelSchema } from '../../../protocol/values/schemas.ts';
import { type LocalConversation, listConversations } from './find.ts';

/** Copies conversations between the user's own agent CLI and a task's checkpoint. */

/**
 * Writes the conversation to `sessionDir` in its executor's layout, with all secrets redacted. Returns its model.
 * @throws CliError if a part of the conversation is missing.
 */
export async function exportConversation(
  { store, id, folder, path }: LocalConversation,
  sessionDir: string,
): Promise<Draft['handoverModel']> {
  const conversation = await store.read(folder, path);
  const target = join(sessionDir, basename(folder), store.transcriptPathFor(path, 'clone'));
  // No key is exempt: even a `url` may contain a token.
  await writeConversation(target, conversation, (text) => secrets.redact(text));
  await writeFile(join(sessionDir, SessionFiles.id), `${id}\n`);
  const name = modelSchema.safeParse(conversation.model).data;
  return name === undefined ? undefined : { agent: store.executor, name };
}

/** The session of a checkpoint, as a commit in the user's clone. */
export interface SavedSession {
  readonly executor: string;
  readonly commit: string;
  /** The model that the person used before they handed the conversation over. */
  readonly model: string | null;
  readonly options: GitOptions;
}

/**
 * Imports a saved conversation into the user's agent CLI, and returns the command that resumes it. Returns null if the
 * executor is unsupported or there is no transcript.
 *
 * Copies only the transcript and its tool results: settings or memories that the agent wrote next to them are untrusted.
 */
export async function importConversation(shell: ShellContext, session: SavedSession): Promise<string | null> {
  const store = findAgentDescriptor(session.executor)?.conversations;
  if (store === undefined) return null;
  const folder = store.folderOf(shell);
  const saved = await readSavedConversation(session, `${basename(folder)}/`, store.transcriptPattern);
  if (saved === null) return null;
  const localIds = new Set((await listConversations(shell)).map(({ id }) => id));
  // If the user already has a conversation with this id, import under a new id. Deriving the new id from the content
  // keeps the import idempotent.
  const id = localIds.has(saved.id) ? deriveUuid(session.commit + shell.cwd) : saved.id;
  if (!localIds.has(id)) {
    const target = join(folder, store.transcriptPathFor(saved.path.replace(saved.id, id), shell.cwd));
    const conversation = { ...saved, entries: await store.adopt(saved, target, shell) };
    await writeConversation(target, conversation, (text) => withoutMeshRules(text).replaceAll(saved.id, id));
  }
  return store.formatResumeCommand(id, saved.model);
}

async function readSavedConversation(
  { commit, model, options }: SavedSession,
  prefix: string,
  transcriptPattern: RegExp,
): Promise<(Conversation & { readonly id: string; readonly path: string }) | null> {
  const paths = await gitList(['ls-tree', '-r', '-z', '--name-only', commit], options);
  const pathsBelow = (start: string) =>
    paths.flatMap((path) => (path.startsWith(start) ? path.slice(start.length) : []));
  const read = async (path: string): Promise<Buffer> =>
    paths.includes(path) ? gitBytes(['cat-file', 'blob', `${commit}:${path}`], options) : Buffer.alloc(0);
  const currentId = (await read(SessionFiles.id)).toString().trim();
  // Without an id, take the earliest transcript: Codex names files by start time, and subagents start after the main
  // conversation.
  const [path] = pathsBelow(prefix)
    .filter((candidate) => transcriptPattern.test(candidate) && candidate.includes(currentId))
    .toSorted();
  const id = path === undefined ? undefined : transcriptPattern.exec(path)?.[1];
  if (path === undefined || id === undefined) return null;
  const resultsPrefix = `${toolResultsFolderOf(prefix + path)}/`;
  const toolResults = new Map<string, Buffer>();
  for (const name of pathsBelow(resultsPrefix).filter((candidate) => plainPathPattern.test(candidate)))
    toolResults.set(name, await read(resultsPrefix + name));
  const entries = parseEntries((await read(prefix + path)).toString());
  return { id, path, entries, toolResults, model };
}

/** No part of such a path starts with a dot, so it stays inside its folder. */
const plainPathPattern = /^[\w-][\w.-]*(?:\/[\w-][\w.-]*)*$/;

/** Writes the conversation's files, and passes all their text through `edit`. The transcript comes last. */
async function writeConversation(
  file: string,
  { entries, toolResults }: Conversation,
  edit: (text: string) => string,
): Promise<void> {
  const write = async (path: string, content: string | Buffer): Promise<void> => {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeFile(path, content, { mode: 0o600 });
  };
  for (const [name, bytes] of toolResults) {
    // Latin-1 keeps every byte, so a secret is also found in a file that is not UTF-8.
    const encoding = isUtf8(bytes) ? 'utf8' : 'latin1';
    await write(join(toolResultsFolderOf(file), name), Buffer.from(edit(bytes.toString(encoding)), encoding));
  }
  const editStrings = (_: string, value: unknown): unknown => (typeof value === 'string' ? edit(value) : value);
  await write(file, entries.map((entry) => `${JSON.stringify(entry, editStrings)}\n`).join(''));
}

const deriveUuid = (text: string): string =>
  hash('sha256', text).replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5');
