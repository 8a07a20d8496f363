import { mkdirSync } from 'node:fs';
import { resultBranchOf } from '../../protocol/task/branch-names.ts';
import { onlyResolvesConflict } from '../../protocol/task/conflict.ts';
import { existingBranchOf } from '../../protocol/task/source.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { resolveTaskFolder } from '../clone/clone.ts';
import { listFilters } from '../commit/checks/filters.ts';
import { withAttribution } from '../commit/commit.ts';
import { readCommitConventions } from '../commit/sign-off.ts';
import { isAttributesFile, listTreeFiles } from '../file-entries.ts';
import { attemptPaths } from '../folders.ts';
import { readCommitFile } from '../git-queries.ts';
import { restoreEarlierWork } from './earlier-work.ts';
import { noMerge } from './merging/routine-merge.ts';
import { findTargetName } from './merging/target-branch.ts';
import type { OpenWorkspaceRequest } from './open-request.ts';
import { hasMerge } from './start-point.ts';
import type { WorkingCopies, WorkingCopySource } from './working-copies.ts';
import { Workspace } from './workspace.ts';
import type { WorkingCopyFolder } from './workspaces.ts';

/**
 * Creates an attempt's workspace, from the saved work of an earlier attempt if there is any. The workspace releases the
 * mirror when it closes.
 *
 * @throws GitError and WorkspaceError.
 */
export async function createWorkspace(workingCopies: WorkingCopies, request: OpenWorkspaceRequest): Promise<Workspace> {
  const { workspaces, source } = workingCopies;
  const folder = await workspaces.openFolder(`${shortTaskId(request.task.id)}-${request.attempt}`, source.trusted);
  try {
    const workspace = await populate(folder, workingCopies, request);
    await workspace.writeMetadataFile();
    return workspace;
  } catch (error) {
    // Removing the folder frees space, which would hide a full disk.
    const cause = await workspaces.blameFullDisk(error);
    await folder.close('remove').catch(() => {});
    throw cause;
  }
}

async function populate(
  folder: WorkingCopyFolder,
  workingCopies: WorkingCopies,
  request: OpenWorkspaceRequest,
): Promise<Workspace> {
  const { task, remote, isCold = false, signal } = request;
  const { mirror, tipFiles } = workingCopies.source;
  const { mirrors, workFolder } = workingCopies.workspaces;
  const { root } = folder;
  const { clone, executorDir, sessionDir, outputDir } = attemptPaths(root);
  const options = { gitDir: mirror.dir, signal };
  for (const dir of [executorDir, sessionDir, outputDir]) mkdirSync(dir);
  const commitConventions = await readCommitConventions(mirror.base.commit, { ...options, isImmutable: true });
  const title = request.formatSubject(commitConventions.recentSubjects);
  const coAuthor = await resolveCoAuthor(request, workingCopies.source);
  const restoreRequest = { ...request, coAuthor, root, workFolder, mirror, title };
  const { checkOut, ...earlierWork } = await restoreEarlierWork(restoreRequest);
  const { point, hasEarlierWork } = earlierWork;
  const { base } = point;
  const files = base === mirror.base.commit ? tipFiles : await listTreeFiles(base, options);
  const filters = files.some(isAttributesFile) ? await listFilters([base], options) : [];

  let merge = noMerge;
  const apply = async (): Promise<void> => {
    merge = await checkOut(clone);
  };
  const work = point.saved !== base || hasMerge(point) ? { hasMerge: hasMerge(point), apply } : undefined;
  const workingCopy = await workingCopies.openIn(folder, {
    isCold,
    branch: resultBranchOf(task),
    commit: base,
    files,
    work,
    signal,
  });
  const cwd = await resolveTaskFolder(clone, task.body.path).catch((error: unknown) => {
    for (const { release } of workingCopy.submodules.mirrors) release();
    throw error;
  });
  const isResolvedByPeer = merge.isRoutine && !hasEarlierWork && onlyResolvesConflict(task.body);
  const refreshMirror = async (refreshSignal: AbortSignal): Promise<boolean> => {
    const handle = await mirrors.acquire(remote, refreshSignal).catch(() => null);
    handle?.release();
    return handle !== null;
  };
  return new Workspace({
    ...request,
    ...earlierWork,
    coAuthor: isResolvedByPeer ? null : coAuthor,
    root,
    closeFolder: folder.close,
    mirror,
    refreshMirror,
    submodules: workingCopy.submodules,
    filters,
    title,
    commitConventions,
    conflicts: merge.conflicts,
    resolvedPaths: merge.resolvedPaths ?? [],
    isResolvedByPeer,
    files,
    workingCopy,
    cwd,
  });
}

/** Applies the attribution settings of the target branch. An agent may have written those of a pull request. */
async function resolveCoAuthor(request: OpenWorkspaceRequest, { mirror, tipFiles }: WorkingCopySource) {
  const { task, signal } = request;
  const readFile = async (path: string) => {
    const options = { gitDir: mirror.dir, signal };
    if (existingBranchOf(task.body) === null)
      return tipFiles.some((file) => file.path === path) ? readCommitFile(mirror.base.commit, path, options) : null;
    const tip = await findTargetName(request, signal).then(
      (name) => mirror.branches.get(name),
      () => undefined,
    );
    return tip === undefined ? null : readCommitFile(tip, path, options);
  };
  return withAttribution(request.coAuthor, (await request.readAttribution?.(readFile)) ?? true);
}
