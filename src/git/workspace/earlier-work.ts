import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '../../base/files/remove.ts';
import { readSavedProgress, type SavedCheckpoint, unpackCheckpoint } from '../commit/bundle.ts';
import { readCheckTrailers } from '../commit/commit.ts';
import { rethrowAsBadResult } from '../commit/import.ts';
import { changedPaths } from '../file-entries.ts';
import { attemptPaths } from '../folders.ts';
import type { GitOptions } from '../git.ts';
import { fetchCommit, type Mirror } from '../remote/mirror.ts';
import type { OpenWorkspaceRequest } from './open-request.ts';
import { packRetainedWork } from './retained/pack-retained.ts';
import { checkOutStartPoint, findStartPoint, type StartPoint } from './start-point.ts';
import type { RestoredWork } from './workspace-context.ts';

interface RestoreRequest extends OpenWorkspaceRequest {
  /** The folder of the new workspace. */
  readonly root: string;
  /** The folder that holds the retained workspaces. */
  readonly workFolder: string;
  readonly mirror: Mirror;
  /** The subject for a commit of a retained workspace's changes. */
  readonly title: string;
}

/** Unpacks the saved work, the session and the output of earlier attempts, and decides where the attempt starts. */
export async function restoreEarlierWork(request: RestoreRequest) {
  const { root, mirror, task, identity, remote, publishedWork, signal } = request;
  const { savedWorkDir } = attemptPaths(root);
  const options = { gitDir: savedWorkDir, signal };
  const retainedScratch = join(root, 'kept');
  const savedWork = await findSavedWork(request, retainedScratch);
  if (savedWork !== null) await fetchCommit(mirror.dir, remote, savedWork.base, signal);
  const restoredWork = savedWork === null ? null : await restoreCheckpoint(root, mirror.dir, savedWork, signal);
  const startRequest = { task, mirror, savedWork, savedWorkDir, scratch: join(root, 'restored'), identity, signal };
  const point = await findStartPoint(startRequest);
  const filesChangedSinceSession =
    publishedWork === null
      ? await listChangesSinceSaved(savedWork, point, options)
      : await restoreSession(root, mirror, publishedWork, signal);
  await cleanUp(retainedScratch);
  return {
    point,
    checkOut: (clone: string) => checkOutStartPoint(clone, point, startRequest),
    filesChangedSinceSession,
    hasEarlierWork: savedWork !== null,
    savedProgress: savedWork && (await readSavedProgress(options)),
    restoredWork: request.retainedTaskId === null && point.isAsSaved ? restoredWork : null,
  };
}

/** Returns the saved work to continue from. A retained workspace is first packed into `scratch`. */
async function findSavedWork(request: RestoreRequest, scratch: string): Promise<SavedCheckpoint | null> {
  const { retainedTaskId, savedWork, mirror } = request;
  if (retainedTaskId === null) return savedWork;
  // A git failure here means that the retained workspace is corrupt. Do not throw a GitError: `Workspaces.abandon` would
  // blame the mirror and delete it.
  return packRetainedWork(retainedTaskId, { ...request, mirrorDir: mirror.dir, scratch }).catch(rethrowAsBadResult);
}

/** Returns the files that differ from the saved work because it has moved to a newer commit. Null if it has not. */
const listChangesSinceSaved = async (savedWork: SavedCheckpoint | null, { saved }: StartPoint, options: GitOptions) =>
  savedWork === null || savedWork.commit === saved ? null : changedPaths(savedWork.commit, saved, options);

/** Restores the session and the output of published work. Returns the files that changed since that session. */
async function restoreSession(
  root: string,
  { dir, base }: Mirror,
  publishedWork: SavedCheckpoint,
  signal: AbortSignal,
) {
  await restoreCheckpoint(root, dir, publishedWork, signal);
  if (!publishedWork.hasSession) return null;
  const { savedWorkDir: gitDir } = attemptPaths(root);
  return changedPaths(publishedWork.commit, base.commit, { gitDir, signal });
}

async function restoreCheckpoint(
  root: string,
  mirrorDir: string,
  savedWork: SavedCheckpoint,
  signal: AbortSignal,
): Promise<RestoredWork> {
  const scratch = join(root, 'restored');
  await mkdir(scratch, { recursive: true });
  const { savedWorkDir: gitDir, sessionDir, outputDir } = attemptPaths(root);
  const unpackRequest = {
    ...savedWork,
    gitDir,
    mirrorDir,
    sessionDir: savedWork.hasSession ? sessionDir : null,
    outputDir,
    scratch,
    signal,
  };
  const contents = await unpackCheckpoint(unpackRequest);
  return { ...contents, ...(await readCheckTrailers(savedWork.commit, { gitDir, signal })) };
}
