import { lstat, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFresh } from '../../../base/files/fresh-file.ts';
import { readPlainFile } from '../../../base/files/plain-file.ts';

/**
 * The session that is saved with the work: the CLI's `projects` folder and the id of the current conversation. The CLI
 * finds a conversation by its id in any project, so the clone may be in a different folder on another PC.
 */
const projectsIn = (sessionDir: string): string => join(sessionDir, 'projects');
const idFile = (sessionDir: string): string => join(sessionDir, 'id');

/** Ids are checked because they come from another PC and end up on a command line. */
const uuid = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** The id of the conversation to continue; null if there is none or its file is missing. */
export async function savedSession(sessionDir: string): Promise<string | null> {
  const id = await savedId(idFile(sessionDir));
  if (id === null) return null;
  const names = await readdir(projectsIn(sessionDir), { recursive: true }).catch(() => []);
  return names.some((name) => name.endsWith(`${id}.jsonl`)) ? id : null;
}

async function savedId(file: string): Promise<string | null> {
  const id = (await readPlainFile(file, 100))?.trim();
  return id !== undefined && uuid.test(id) ? id : null;
}

/** Saves the conversation's id and returns the folder where the CLI is to keep its conversations. */
export async function prepareSession(sessionDir: string, id: string): Promise<string> {
  const projects = projectsIn(sessionDir);
  const found = await lstat(projects).catch(() => null);
  if (found?.isDirectory() === false) await rm(projects);
  await mkdir(projects, { recursive: true });
  await writeFresh(idFile(sessionDir), `${id}\n`);
  return projects;
}
