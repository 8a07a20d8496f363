import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Limits } from '../../protocol/values/limits.ts';
import { commitSession, packCheckpoint } from '../bundle.ts';
import { describeLeak, findLeaks } from '../commit/checks/leaks.ts';
import { saveSnapshot } from '../commit/snapshot.ts';
import type { CommittedWork, SnapshotRequest } from '../commit/work.ts';
import { WorkspaceError } from '../errors.ts';
import { removeBlockers, removeFolder } from '../folders.ts';
import type { PackedWork, SaveOptions } from './workspace-parts.ts';

export interface PackProgressRequest {
  /** An empty folder for the bundle. It contains `request.scratch`. */
  readonly folder: string;
  readonly request: SnapshotRequest;
  /** The commit to save, and its repository. Null for the current state of the clone. */
  readonly committed: (CommittedWork & { readonly gitDir: string }) | null;
  readonly sessionDir: string;
}

/** Packs the work and the session into a bundle. Null if there is nothing to save; the folder is then removed. */
export async function packProgress(pack: PackProgressRequest, saving: SaveOptions): Promise<PackedWork | null> {
  const discard = (): Promise<void> => removeFolder(pack.folder);
  try {
    const packed = await writeBundle(pack, saving);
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
  const read = async () => {
    if (committed === null) await removeBlockers(clone, sessionDir);
    return {
      session: hasSession ? await commitSession({ gitDir, base, sessionDir, scratch, signal }) : null,
      saved: committed ?? (await saveSnapshot(request)),
    };
  };
  // A commit was made once the agent had ended, so there is nothing to pause.
  const { session, saved } = await (committed === null ? whileSuspended(read) : read());
  const { commit, parents: known } = saved;
  const maxBytes = finished ? Limits.finishedWork : Limits.checkpoint;
  // Other PCs get the file. `snapshot` has searched its own commits already.
  const [leak] = committed === null ? await findLeaks({ gitDir, commit, known, lent, signal }) : [];
  if (leak !== undefined) throw new WorkspaceError('has-secret', `the work contains ${describeLeak(leak)}`);
  const [inSession = null] = session === null ? [] : await findLeaks({ gitDir, commit: session, known, signal });
  const safeSession = inSession === null ? session : null;
  const packed = await packCheckpoint({ gitDir, base, known, commit, session: safeSession, file, maxBytes, signal });
  return packed && { commit, file, secretInSession: inSession?.secret ?? null, ...packed };
}
