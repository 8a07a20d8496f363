import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { commitSession, packCheckpoint } from '../bundle.ts';
import { describeLeak, findLeaks } from '../commit/checks/leaks.ts';
import { commitWorkInProgress, readWork } from '../commit/snapshot.ts';
import type { CommittedWork, SnapshotRequest } from '../commit/work.ts';
import { WorkspaceError } from '../errors.ts';
import { findSkippableFolders, removeBlockingFifos, removeFolder } from '../folders.ts';
import type { PackedWork, SaveOptions } from './workspace-context.ts';

export interface BundleWorkRequest {
  /** A folder for the bundle, and for the temporary folder `snapshotRequest.scratch`. */
  readonly outputDir: string;
  /** The agent's clone and the options for committing its files. */
  readonly snapshotRequest: SnapshotRequest;
  /** The commit to save, and its repository. If null, the clone's current files are committed and saved. */
  readonly existingCommit: (CommittedWork & { readonly gitDir: string }) | null;
  /** The folder with the agent's session (its saved conversation). */
  readonly sessionDir: string;
  /** If true, the agent's changes are left out. Commits that a person handed over stay. */
  readonly isSessionOnly?: boolean;
  /** Lets the mirror fetch what the agent has fetched. Resolves to false if that fails. */
  readonly syncMirror: () => Promise<boolean>;
}

/**
 * Packs the agent's work and session into a git bundle. If there is nothing to save, removes `outputDir` and returns
 * null.
 */
export async function bundleWork(request: BundleWorkRequest, options: SaveOptions): Promise<PackedWork | null> {
  const discard = (): Promise<void> => removeFolder(request.outputDir);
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
  { outputDir, snapshotRequest, existingCommit, sessionDir, isSessionOnly, syncMirror }: BundleWorkRequest,
  { hasSession, isFinished, staysOnPc, whileSuspended }: SaveOptions,
) {
  const { scratch, clone, remoteBase: base, baseFiles, lentFiles, signal } = snapshotRequest;
  const file = join(outputDir, 'bundle');
  await mkdir(scratch, { recursive: true });
  const gitDir = existingCommit?.gitDir ?? snapshotRequest.publishDir;
  const saveSession = async () => (hasSession ? commitSession({ gitDir, base, sessionDir, scratch, signal }) : null);
  const saveRunningAgent = async () => {
    const isMirrorCurrent = await syncMirror();
    const skippedFolders = baseFiles === undefined ? [] : findSkippableFolders(baseFiles);
    const [sessionCommit, work] = await whileSuspended(async () => {
      await removeBlockingFifos([clone, sessionDir], skippedFolders);
      return [await saveSession(), await readWork(snapshotRequest)] as const;
    });
    if (isSessionOnly) return { sessionCommit, commit: snapshotRequest.base, parents: [snapshotRequest.base] };
    return { sessionCommit, ...(await commitWorkInProgress(snapshotRequest, work, isMirrorCurrent)) };
  };
  // If a commit already exists, the agent has exited and needs no suspending.
  const { sessionCommit, commit, parents } =
    existingCommit === null ? await saveRunningAgent() : { ...existingCommit, sessionCommit: await saveSession() };
  const maxBytes = staysOnPc ? Infinity : isFinished ? Limits.finishedCheckpoint : Limits.checkpoint;
  const findLeak = async (id: CommitId | null) =>
    id === null || staysOnPc
      ? undefined
      : (await findLeaks({ gitDir, commit: id, remoteCommits: parents, lentFiles, signal }))[0];
  // An existing commit was scanned when it was created.
  const leak = await findLeak(existingCommit === null ? commit : null);
  if (leak !== undefined) throw new WorkspaceError('has-secret', `the work contains ${describeLeak(leak)}`);
  const sessionLeak = await findLeak(sessionCommit);
  const contents = { base, remoteCommits: parents.slice(1), commit, sessionCommit: sessionLeak ? null : sessionCommit };
  const bundle = await packCheckpoint({ ...contents, gitDir, file, maxBytes, signal });
  return bundle && { commit, file, sessionSecretName: sessionLeak?.secretName ?? null, ...bundle };
}
