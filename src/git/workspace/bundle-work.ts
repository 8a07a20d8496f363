import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '../../base/files/remove.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { packCheckpoint } from '../bundle.ts';
import { describeLeak, findFirstLeaks } from '../commit/checks/leaks.ts';
import { commitFolder } from '../commit/commit-folder.ts';
import { borrowObjects } from '../commit/objects.ts';
import { commitWorkInProgress, readWork } from '../commit/snapshot.ts';
import type { Snapshot, SnapshotRequest } from '../commit/work.ts';
import { WorkspaceError } from '../errors.ts';
import { findSkippableFolders, removeBlockingFifos } from '../folders.ts';
import type { PackedWork, SaveOptions } from './workspace-context.ts';

export interface BundleWorkRequest {
  /** A folder for the bundle, and for the temporary folder `snapshotRequest.scratch`. */
  readonly bundleDir: string;
  /** The agent's clone and the options for committing its files. */
  readonly snapshotRequest: SnapshotRequest;
  /** The commit to save, and its repository. If null, the clone's current files are committed and saved. */
  readonly existingCommit: Snapshot | null;
  /** The last checked commit, if it is another one. */
  readonly earlierWork?: Snapshot | undefined;
  /** The folder with the agent's session (its saved conversation). */
  readonly sessionDir: string;
  readonly outputDir: string;
  /** If true, the agent's changes are left out. Commits that a person handed over stay. */
  readonly isSessionOnly?: boolean;
  /** Lets the mirror fetch what the agent has fetched. Resolves to false if that fails. */
  readonly syncMirror: () => Promise<boolean>;
}

/**
 * Packs the agent's work and session into a git bundle. If there is nothing to save, removes `bundleDir` and returns
 * null.
 */
export async function bundleWork(request: BundleWorkRequest, options: SaveOptions): Promise<PackedWork | null> {
  const discard = (): Promise<void> => cleanUp(request.bundleDir);
  try {
    const bundle = await writeBundle(request, options);
    if (bundle === null) await discard();
    return bundle && { ...bundle, discard };
  } catch (error) {
    await discard();
    throw error;
  }
}

async function writeBundle(
  {
    bundleDir,
    snapshotRequest,
    existingCommit,
    earlierWork,
    sessionDir,
    outputDir,
    isSessionOnly,
    syncMirror,
  }: BundleWorkRequest,
  { hasSession, isFinished, staysOnPc, progress, whileSuspended }: SaveOptions,
) {
  const { scratch, clone, remoteBase: base, baseFiles, lentFiles, signal } = snapshotRequest;
  const file = join(bundleDir, 'bundle');
  await mkdir(scratch, { recursive: true });
  const gitDir = existingCommit?.gitDir ?? snapshotRequest.publishDir;
  const saveFolder = (folder: string) => commitFolder({ gitDir, base, folder, scratch, signal });
  const saveFolders = async () => ({
    sessionCommit: hasSession ? await saveFolder(sessionDir) : null,
    // Output that git cannot read must not cost the work.
    outputCommit: isSessionOnly ? null : await saveFolder(outputDir).catch(() => null),
  });
  const saveRunningAgent = async () => {
    const isMirrorCurrent = await syncMirror();
    const skippedFolders = baseFiles === undefined ? [] : findSkippableFolders(baseFiles);
    const [folders, work] = await whileSuspended(async () => {
      await removeBlockingFifos([clone, sessionDir, outputDir], skippedFolders);
      return [await saveFolders(), await readWork(snapshotRequest)] as const;
    });
    if (isSessionOnly) return { ...folders, commit: snapshotRequest.base, parents: [snapshotRequest.base] };
    return { ...folders, ...(await commitWorkInProgress(snapshotRequest, work, isMirrorCurrent)) };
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
  const bundle = await packCheckpoint({ ...contents, gitDir, file, maxBytes, signal });
  return bundle && { commit, file, sessionSecretName: sessionLeak?.secretName ?? null, ...bundle };
}
