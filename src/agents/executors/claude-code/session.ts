import { lstat, mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { listFilesInside } from '../../../base/files/inside.ts';
import { isFolder } from '../../../base/files/inspect.ts';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { readSessionFile, SessionFiles } from '../cli/session-files.ts';
import { relocateToolResults, toolResultsFolderOf } from '../cli/tool-results.ts';
import type { ExecutorContext } from '../executor.ts';

/**
 * Returns the folder of the saved conversations, which Claude Code calls `projects`. The CLI searches all projects for
 * a conversation id, so resuming also works if the clone has a different path on another PC.
 */
const projectsDirOf = (sessionDir: string): string => join(sessionDir, 'projects');

/** Validates a saved conversation id. The id may come from another PC, and is passed on a command line. */
const uuidPattern = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const maxTranscriptBytes = 256 * 1024 ** 2;

/** Returns the id of the conversation to resume, or null if there is none or its file is missing. */
export async function findClaudeSessionId(sessionDir: string): Promise<string | null> {
  const id = await readSessionFile(sessionDir, 'id');
  return uuidPattern.test(id) && findTranscript(sessionDir, id) !== null ? id : null;
}

function findTranscript(sessionDir: string, id: string): string | null {
  const folder = projectsDirOf(sessionDir);
  const path = listFilesInside(folder, folder).find((candidate) => basename(candidate) === `${id}.jsonl`);
  return path === undefined ? null : join(folder, path);
}

/**
 * Lets a conversation find its tool results after a handover, or without the fixed paths of bubblewrap. Paths that still
 * work stay, because a changed message invalidates the API's prompt cache.
 */
export async function repairToolResultPaths(
  { sessionDir, toSandboxPath }: Pick<ExecutorContext, 'sessionDir' | 'toSandboxPath'>,
  id: string,
  projectsAlias: string | null,
): Promise<void> {
  const file = findTranscript(sessionDir, id);
  const transcript = file && (await readRegularFile(file, maxTranscriptBytes));
  if (file === null || transcript === null) return;
  const projectsDir = projectsDirOf(sessionDir);
  const roots = [toSandboxPath(projectsDir), projectsAlias ?? []].flat();
  const works = (path: string): boolean =>
    roots.some((root) => path.startsWith(`${root}/`) && isFolder(join(projectsDir, path.slice(root.length))));
  const repaired = relocateToolResults(transcript, toSandboxPath(toolResultsFolderOf(file)), works);
  if (repaired !== transcript) await writeFreshFile(file, repaired);
}

/** Saves the conversation's id, and returns the folder in which the CLI should store its conversations. */
export async function prepareSession(sessionDir: string, id: string): Promise<string> {
  const projects = projectsDirOf(sessionDir);
  const stats = await lstat(projects).catch(() => null);
  if (stats?.isDirectory() === false) await rm(projects);
  await mkdir(projects, { recursive: true });
  await writeFreshFile(join(sessionDir, SessionFiles.id), `${id}\n`);
  return projects;
}
