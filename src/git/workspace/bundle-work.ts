import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { moveResources } from '../../base/files/dispose-stack.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { packCheckpoint } from '../commit/bundle.ts';
import { describeLeak, findFirstLeaks } from '../commit/checks/leaks.ts';
import { commitFolder } from '../commit/commit-folder.ts';
import { borrowObjects } from '../commit/objects.ts';
import { commitWorkInProgress, readWork } from '../commit/snapshot.ts';
import type { Snapshot, SnapshotRequest } from '../commit/work.ts';
import { WorkspaceError } from '../errors.ts';
import { attemptPaths, findSkippableFolders, removeBlockingFifos } from '../folders.ts';
import type { PackedWork, SaveOptions } from './workspace-context.ts';

/** `scratch` gets the bundle, and lasts until that is discarded. */
export interface BundleWorkRequest extends SnapshotRequest {
  /** The attempt's folder. */
  readonly root: string;
  /** The commit to save, and its repository. If null, the clone's current files are committed and saved. */
  readonly existingCommit: Snapshot | null;
  /** The last checked commit, if it is another one. */
  readonly earlierWork?: Snapshot | undefined;
  /** If true, the agent's changes are left out. Commits that a person handed over stay. */
  readonly isSessionOnly?: boolean;
  /** Lets the mirror fetch what the agent has fetched. Resolves to false if that fails. */
  readonly syncMirror: () => Promise<boolean>;
}

/** Packs the agent's work and session into a git bundle. Returns null if there is nothing to save. */
export async function bundleWork(request: BundleWorkRequest, options: SaveOptions): Promise<PackedWork | null> {
  const { hasSession, isFinished, staysOnPc, progress, whileSuspended } = options;
  const { existingCommit, earlierWork, isSessionOnly, scratch, clone, remoteBase: base, lentFiles, signal } = request;
  const { sessionDir, outputDir } = attemptPaths(request.root);
  await using resources = new AsyncDisposableStack();
  resources.defer(() => cleanUp(scratch));
  await mkdir(scratch, { recursive: true });
  const gitDir = existingCommit?.gitDir ?? request.publishDir;
  const saveFolder = (folder: string) => commitFolder({ gitDir, base, folder, scratch, signal });
  const saveFolders = async () => ({
    sessionCommit: hasSession ? await saveFolder(sessionDir) : null,
    // Output that git cannot read must not cost the work.
    outputCommit: isSessionOnly ? null : await saveFolder(outputDir).catch(() => null),
  });
  const saveRunningAgent = async () => {
    const isMirrorCurrent = await request.syncMirror();
    const skippedFolders = request.baseFiles === undefined ? [] : findSkippableFolders(request.baseFiles);
    const [folders, work] = await whileSuspended(async () => {
      await removeBlockingFifos([clone, sessionDir, outputDir], skippedFolders);
      // With an older session than work, a resumed agent only repeats a step. With a newer one, it would miss changes.
      return [await saveFolders(), await readWork(request)] as const;
    });
    if (isSessionOnly) return { ...folders, commit: request.base, parents: [request.base] };
    return { ...folders, ...(await commitWorkInProgress(request, work, isMirrorCurrent)) };
  };
  // If a commit already exists, the agent has exited and needs no suspending.
  const { sessionCommit, outputCommit, commit, parents } =
    existingCommit === null ? await saveRunningAgent() : { ...existingCommit, ...(await saveFolders()) };
  const maxBytes = staysOnPc ? Infinity : isFinished ? Limits.finishedCheckpoint : Limits.checkpoint;
  // An existing commit was scanned when it was created.
  const scannedCommits = [existingCommit === null ? commit : null, sessionCommit, outputCommit];
  const search = { gitDir, remoteCommits: parents, lentFiles, signal };
  const [leak, sessionLeak, outputLeak] = staysOnPc ? [] : await findFirstLeaks(scannedCommits, search);
  if (leak !== undefined) throw new WorkspaceError('has-secret', `the work contains ${describeLeak(leak)}`);
  const contents = {
    base,
    remoteCommits: [...parents.slice(1), ...(earlierWork?.parents.slice(1) ?? [])],
    progress: progress?.toText(commit),
    earlierWork: earlierWork && { commit: earlierWork.commit, env: await borrowObjects(earlierWork.gitDir, scratch) },
    commit,
    sessionCommit: sessionLeak ? null : sessionCommit,
    outputCommit: outputLeak ? null : outputCommit,
  };
  const file = join(scratch, 'bundle');
  const bundle = await packCheckpoint({ ...contents, gitDir, file, maxBytes, signal });
  if (bundle === null) return null;
  const discard = moveResources(resources)[Symbol.asyncDispose];
  return { commit, file, sessionSecretName: sessionLeak?.secretName ?? null, ...bundle, discard };
}
