import { lstat, mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { globInside } from '../../../base/files/glob.ts';
import { SessionFiles } from '../cli/session-files.ts';

/**
 * Returns the Codex CLI's `sessions` folder, which has one file per conversation. Each file name contains the start
 * time and the id. The oldest file is the main conversation, and later files belong to subagents.
 */
const conversationsFolderOf = (sessionDir: string): string => join(sessionDir, 'sessions');

/**
 * Matches a conversation file and captures its id. The pattern is strict, because the id may come from another PC and
 * is passed on a command line.
 */
const conversationFilePattern = /^rollout-[\dT-]{19}-([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})\.jsonl$/;

export interface CodexSession {
  readonly id: string;
  readonly file: string;
}

/**
 * Returns the conversation to resume, or null if there is none. A handed-over conversation has a `knownId`: its file is
 * named in the person's time zone, so it may not look like the oldest.
 */
export function findCodexSession(sessionDir: string, knownId = ''): CodexSession | null {
  const folder = conversationsFolderOf(sessionDir);
  const names = globInside(folder, '', ['*/*/*/*.jsonl']);
  const [oldest] = names
    .filter((name) => conversationFilePattern.test(basename(name)) && name.includes(knownId))
    .toSorted((a, b) => (basename(a) < basename(b) ? -1 : 1));
  const [, id] = oldest === undefined ? [] : (conversationFilePattern.exec(basename(oldest)) ?? []);
  return oldest === undefined || id === undefined ? null : { id, file: join(folder, oldest) };
}

/** Returns the folder in which the CLI should store its conversations. Empties it for a new session. */
export async function prepareSession(sessionDir: string, isResumed: boolean): Promise<string> {
  const folder = conversationsFolderOf(sessionDir);
  const stats = await lstat(folder).catch(() => null);
  if (stats !== null && (!isResumed || !stats.isDirectory())) await rm(folder, { recursive: true });
  if (!isResumed) await rm(join(sessionDir, SessionFiles.id), { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
  return folder;
}
