import { globSync } from 'node:fs';
import { lstat, mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';

/**
 * The session that is saved with the work: the CLI's `sessions` folder with one file for each conversation. The file's
 * name has the time and the id, so the first one is the agent's own, and later ones are those of its subagents.
 */
const folderIn = (sessionDir: string): string => join(sessionDir, 'sessions');

/** Ids are checked because they come from another PC and end up on a command line. */
const conversation = /^rollout-[\dT-]{19}-([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})\.jsonl$/;

export interface CodexSession {
  readonly id: string;
  readonly file: string;
}

/** The conversation to continue; null if there is none. */
export function savedSession(sessionDir: string): CodexSession | null {
  const folder = folderIn(sessionDir);
  const names = globSync('*/*/*/*.jsonl', { cwd: folder });
  const [first] = names
    .filter((name) => conversation.test(basename(name)))
    .toSorted((a, b) => (basename(a) < basename(b) ? -1 : 1));
  const [, id] = first === undefined ? [] : (conversation.exec(basename(first)) ?? []);
  return first === undefined || id === undefined ? null : { id, file: join(folder, first) };
}

/** Returns the folder where the CLI is to keep its conversations. A new session starts with an empty one. */
export async function prepareSession(sessionDir: string, isResumed: boolean): Promise<string> {
  const folder = folderIn(sessionDir);
  const found = await lstat(folder).catch(() => null);
  if (found !== null && (!isResumed || !found.isDirectory())) await rm(folder, { recursive: true });
  await mkdir(folder, { recursive: true });
  return folder;
}
