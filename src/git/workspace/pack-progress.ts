import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Limits } from '../../protocol/values/limits.ts';
import { commitSession, packCheckpoint } from '../bundle.ts';
import { describeLeak, findLeaks } from '../commit/checks/leaks.ts';
import { saveSnapshot } from '../commit/snapshot.ts';
import type { CommittedWork, SnapshotRequest } from '../commit/work.ts';
import { WorkspaceError } from '../errors.ts';
import { removeBlockingFifos, removeFolder } from '../folders.ts';
import type { PackedWork, SaveOptions } from './workspace-context.ts';

export interface PackProgressRequest {
  /** An empty folder for the bundle. `request.scratch` is created inside it. */
  readonly folder: string;
  readonly request: SnapshotRequest;
  /** The commit to save, and its repository. Null for the current state of the clone. */
  readonly committed: (CommittedWork & { readonly gitDir: string }) | null;
  readonly sessionDir: string;
}

/** Packs the work and the session into a bundle. If there is nothing to save, removes the folder and returns null. */
export async function packProgress(pack: PackProgressRequest, options: SaveOptions): Promise<PackedWork | null> {
  const discard = (): Promise<void> => removeFolder(pack.folder);
  try {
    const packed = await writeBundle(pack, options);
    if (packed === null) await discard();
    return packed && { ...packed, discard };
  } catch (error) {
    await discard();
    throw error;
  }
}

async function writeBundle(
  { folder, request, committed, sessionDir }: PackProgressRequest,
  { hasSession, finished, whileSuspended }: SaveOptions,
) {
  const { scratch, clone, base, lent, signal } = request;
  const file = join(folder, 'bundle');
  await mkdir(scratch);
  const gitDir = committed?.gitDir ?? request.publishDir;
  const captureState = async () => {
    if (committed === null) await removeBlockingFifos(clone, sessionDir);
    return {
      session: hasSession ? await commitSession({ gitDir, base, sessionDir, scratch, signal }) : null,
      saved: committed ?? (await saveSnapshot(request)),
    };
  };
  // A commit exists only after the agent has exited, so there are no processes to suspend.
  const { session, saved } = await (committed === null ? whileSuspended(captureState) : captureState());
  const { commit, parents } = saved;
  const maxBytes = finished ? Limits.finishedWork : Limits.checkpoint;
  // Scan for secrets, because the bundle goes to other PCs. `snapshot` has already scanned its own commits.
  const [leak] = committed === null ? await findLeaks({ gitDir, commit, remoteCommits: parents, lent, signal }) : [];
  if (leak !== undefined) throw new WorkspaceError('has-secret', `the work contains ${describeLeak(leak)}`);
  const [sessionLeak = null] =
    session === null ? [] : await findLeaks({ gitDir, commit: session, remoteCommits: parents, signal });
  const safeSession = sessionLeak === null ? session : null;
  const packed = await packCheckpoint({
    gitDir,
    base,
    remoteCommits: parents,
    commit,
    session: safeSession,
    file,
    maxBytes,
    signal,
  });
  return packed && { commit, file, secretInSession: sessionLeak?.secret ?? null, ...packed };
}
