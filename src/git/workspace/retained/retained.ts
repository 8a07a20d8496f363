import { mkdir, readdir, rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { cleanUp } from '../../../base/files/remove.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';
import { sizeOnDisk } from '../../folders.ts';
import { readAttemptRecord } from '../attempt-record.ts';

/** The folder of a finished attempt whose work exists nowhere else: `work/kept-<task>-<attempt>-<timestamp>`. */
export interface RetainedWorkspace {
  readonly path: string;
  /** The task that the work belongs to. Null if the folder's metadata file is missing. */
  readonly task: TaskId | null;
  readonly retainedAtMs: number;
}

/** How long a workspace is retained: two weeks. */
const retentionMs = 14 * 24 * 60 * 60_000;

/** Retains an attempt's folder by renaming it. Returns the new path. */
export async function retainWorkspace(workFolder: string, attemptFolder: string): Promise<string> {
  const path = join(workFolder, `kept-${basename(attemptFolder)}-${Date.now()}`);
  await mkdir(workFolder, { recursive: true, mode: 0o700 });
  await rename(attemptFolder, path);
  return path;
}

/** Lists the retained workspaces, newest first. */
export async function listRetainedWorkspaces(workFolder: string): Promise<readonly RetainedWorkspace[]> {
  const names = await readdir(workFolder).catch(() => []);
  const workspaces = names.flatMap((name) => {
    const timestamp = /^kept-.+-(\d{1,16})$/.exec(name)?.[1];
    return timestamp === undefined ? [] : [{ path: join(workFolder, name), retainedAtMs: Number(timestamp) }];
  });
  const sorted = workspaces.toSorted((a, b) => b.retainedAtMs - a.retainedAtMs || compareStrings(a.path, b.path));
  return Promise.all(
    sorted.map(async (workspace) => ({ ...workspace, task: (await readAttemptRecord(workspace.path))?.task ?? null })),
  );
}

/** Removes the retained workspaces that have expired or whose task is obsolete (published, or a duplicate). */
export async function pruneRetainedWorkspaces(
  workFolder: string,
  isObsolete: (task: TaskId) => boolean,
): Promise<void> {
  for (const { path, task, retainedAtMs } of await listRetainedWorkspaces(workFolder)) {
    const shouldRemove = (task !== null && isObsolete(task)) || Date.now() - retainedAtMs >= retentionMs;
    if (shouldRemove) await cleanUp(path);
  }
}

/** Returns the total disk usage in bytes. */
export const retainedSizeBytes = (workspaces: readonly RetainedWorkspace[]): Promise<number> =>
  sizeOnDisk(workspaces.map(({ path }) => path));
