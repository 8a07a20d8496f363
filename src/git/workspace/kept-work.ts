import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { shortTask, type TaskId } from '../../protocol/values/ids.ts';
import { commitSession, packCheckpoint, type Saved } from '../bundle.ts';
import { saveSnapshot } from '../commit/snapshot.ts';
import { WorkspaceError } from '../errors.ts';
import { foldersIn } from '../folders.ts';
import { readArtifacts, readRecord } from './attempt-record.ts';
import { listKept } from './kept.ts';
import { signatureOf, type TitledAttempt } from './workspace-parts.ts';

/** The attempt continues the work. */
export interface KeptRequest extends TitledAttempt {
  /** The folder that contains this PC's kept folders. */
  readonly workFolder: string;
  readonly mirrorDir: string;
  /** The folder to create for the checkpoint's file. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

const notHere = (task: TaskId): WorkspaceError =>
  new WorkspaceError('bad-checkpoint', `the work of task ${shortTask(task)} is not on this PC`);

/**
 * Makes a checkpoint from the folder that an earlier task left on this PC. The checkpoint is not copied to other PCs,
 * so it may have any size. The folder is kept, because it may contain more than the files, such as a stash.
 * @throws GitError and WorkspaceError.
 */
export async function packKept(from: TaskId, request: KeptRequest): Promise<Saved> {
  const { workFolder, mirrorDir, scratch, signal } = request;
  const path = (await listKept(workFolder)).find((one) => one.task === from)?.path;
  const record = path === undefined ? null : await readRecord(path);
  if (path === undefined || record === null) throw notHere(from);
  const { base, start = base, merged } = record;
  const { clone, sessionDir } = foldersIn(path);
  const [gitDir, file] = [join(scratch, 'repository.git'), join(scratch, 'bundle')];
  await mkdir(scratch);
  const withSession = record.session !== null && record.session === request.session;
  const session = withSession ? await commitSession({ gitDir, base, sessionDir, scratch, signal }) : null;
  const { commit, parents: known } = await saveSnapshot({
    ...signatureOf(request),
    clone,
    publishDir: gitDir,
    mirrorDir,
    scratch,
    base,
    start,
    merged,
    signal,
    submodules: new Map(),
    artifacts: await readArtifacts(path),
  });
  const packed = await packCheckpoint({ gitDir, base, known, commit, session, file, maxBytes: Infinity, signal });
  if (packed === null) throw new WorkspaceError('bad-checkpoint', `no file has changed in ${path}`);
  return { file, base, commit, withSession: session !== null };
}
