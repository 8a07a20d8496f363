import { lstat, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { readRegularFile } from '../../../base/files/regular-file.ts';

/**
 * Returns the folder of the saved conversations, which Claude Code calls `projects`. The CLI searches all projects for
 * a conversation id, so resuming also works if the clone has a different path on another PC.
 */
const projectsDirOf = (sessionDir: string): string => join(sessionDir, 'projects');
const idFileOf = (sessionDir: string): string => join(sessionDir, 'id');

/** Validates a saved conversation id. The id may come from another PC, and is passed on a command line. */
const uuidPattern = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Returns the id of the conversation to resume, or null if there is none or its file is missing. */
export async function findClaudeSessionId(sessionDir: string): Promise<string | null> {
  const id = await readSessionId(idFileOf(sessionDir));
  if (id === null) return null;
  const names = await readdir(projectsDirOf(sessionDir), { recursive: true }).catch(() => []);
  return names.some((name) => name.endsWith(`${id}.jsonl`)) ? id : null;
}

async function readSessionId(file: string): Promise<string | null> {
  const id = (await readRegularFile(file, 100))?.trim();
  return id !== undefined && uuidPattern.test(id) ? id : null;
}

/** Saves the conversation's id, and returns the folder in which the CLI should store its conversations. */
export async function prepareSession(sessionDir: string, id: string): Promise<string> {
  const projects = projectsDirOf(sessionDir);
  const stats = await lstat(projects).catch(() => null);
  if (stats?.isDirectory() === false) await rm(projects);
  await mkdir(projects, { recursive: true });
  await writeFreshFile(idFileOf(sessionDir), `${id}\n`);
  return projects;
}
