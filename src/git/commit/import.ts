import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { GitError, type GitOptions, git } from '../git.ts';
import { gitOutput } from '../git-queries.ts';
import { initBare } from '../mirror.ts';
import type { LentFile } from './checks/leaks.ts';
import type { Artifacts } from './staging/artifacts.ts';
import type { IndexFile } from './staging/index-files.ts';

/** The folders and commits needed to read an agent's work. */
export interface WorkRequest {
  readonly clone: string;
  /** The bare repository to create, from which the work is published. */
  readonly publishDir: string;
  readonly mirrorDir: string;
  /** A temporary folder that only the peer uses. */
  readonly scratch: string;
  readonly base: CommitId;
  /** The files of the base, if already known. */
  readonly files?: readonly IndexFile[] | undefined;
  /** The commit that the agent started from: the base, or the saved work of an earlier attempt. */
  readonly start: CommitId;
  /** The commit that was merged into the clone's files before the agent started. */
  readonly merged: CommitId | null;
  /** The submodules in the clone, as a map from path to mirror folder. */
  readonly submodules: ReadonlyMap<string, string>;
  readonly artifacts: Artifacts;
  readonly lent?: readonly LentFile[] | undefined;
  readonly signal: AbortSignal;
}

export const publishGitOptions = ({ publishDir, signal }: WorkRequest): GitOptions => ({ gitDir: publishDir, signal });

/**
 * Creates the repository from which the work is published. It borrows the mirror's objects, and copies the settings
 * that `git init` detected for the mirror's file system.
 */
export async function initPublishRepository({
  base,
  mirrorDir,
  publishDir,
}: Pick<WorkRequest, 'base' | 'mirrorDir' | 'publishDir'>): Promise<void> {
  const config = await readFile(join(mirrorDir, 'config'), 'utf8');
  // An older peer may have let git 3 create the mirror with reftable storage. A copy of its config would lack the
  // tables.
  if (/^\s*refstorage\b/im.test(config)) await initBare(publishDir, base);
  else {
    for (const folder of ['refs', join('objects', 'info')]) await mkdir(join(publishDir, folder), { recursive: true });
    await copyFile(join(mirrorDir, 'HEAD'), join(publishDir, 'HEAD'));
    await writeFile(join(publishDir, 'config'), config);
  }
  await writeFile(join(publishDir, 'objects', 'info', 'alternates'), `${join(mirrorDir, 'objects')}\n`);
}

/** Copies objects from a repository that an agent could write to. git verifies each object as it unpacks it. */
export async function importObjects(request: WorkRequest, revisions: readonly string[], env: Record<string, string>) {
  const { scratch, signal } = request;
  const prefix = join(scratch, 'import');
  // Prefer speed to size: the push computes deltas anyway.
  const fastPackArgs = ['-c', 'pack.compression=1', 'pack-objects', '--window=0'];
  const pack = await gitOutput([...fastPackArgs, '--revs', '--quiet', '--end-of-options', prefix], {
    ...publishGitOptions(request),
    input: revisions.map((revision) => `${revision}\n`).join(''),
    env,
  }).catch(rethrowAsBadResult);
  const inputFile = `${prefix}-${pack}.pack`;
  await git(['index-pack', '--strict', '--stdin'], { ...publishGitOptions(request), inputFile, signal });
}

export function rethrowAsBadResult(error: unknown): never {
  if (!(error instanceof GitError && error.code === 'failed')) throw error;
  throw new WorkspaceError('bad-result', `the commits that the agent left cannot be read: ${error.message}`);
}
