import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import { GitError, type GitOptions, git } from '../git.ts';
import { line } from '../git-answers.ts';
import { initBare } from '../mirror.ts';
import type { LentFile } from './checks/leaks.ts';
import type { Artifacts } from './staging/artifacts.ts';
import type { IndexFile } from './staging/index-files.ts';

/** Where an agent has worked. */
export interface WorkRequest {
  readonly clone: string;
  /** The bare repository to create. */
  readonly publishDir: string;
  readonly mirrorDir: string;
  /** A temporary folder that only the peer uses. */
  readonly scratch: string;
  readonly base: CommitId;
  /** The files of the base, if they are known already. */
  readonly files?: readonly IndexFile[] | undefined;
  /** The commit that the agent started from: the base, or the saved work of an earlier attempt. */
  readonly start: CommitId;
  /** The commit that was merged into the clone's files before the agent started. */
  readonly merged: CommitId | null;
  /** The submodules in the clone: path → the mirror of its repository. */
  readonly submodules: ReadonlyMap<string, string>;
  readonly artifacts: Artifacts;
  readonly lent?: readonly LentFile[] | undefined;
  readonly signal: AbortSignal;
}

export const inPublish = ({ publishDir, signal }: WorkRequest): GitOptions => ({ gitDir: publishDir, signal });

/**
 * Creates the repository that the work is published from. It borrows the mirror's objects, and has the settings that `git
 * init` has found right for the mirror on this disk.
 */
export async function begin({
  base,
  mirrorDir,
  publishDir,
}: Pick<WorkRequest, 'base' | 'mirrorDir' | 'publishDir'>): Promise<void> {
  const config = await readFile(join(mirrorDir, 'config'), 'utf8');
  // An older version of the peer let git 3 keep the mirror's branches in tables, which a copy would lack.
  if (/^\s*refstorage\b/im.test(config)) await initBare(publishDir, base);
  else {
    for (const folder of ['refs', join('objects', 'info')]) await mkdir(join(publishDir, folder), { recursive: true });
    await copyFile(join(mirrorDir, 'HEAD'), join(publishDir, 'HEAD'));
    await writeFile(join(publishDir, 'config'), config);
  }
  await writeFile(join(publishDir, 'objects', 'info', 'alternates'), `${join(mirrorDir, 'objects')}\n`);
}

/** Copies objects from a repository that an agent could write to. git checks each object as it unpacks it. */
export async function importObjects(request: WorkRequest, revisions: readonly string[], env: Record<string, string>) {
  const { scratch, signal } = request;
  const prefix = join(scratch, 'import');
  // Fast rather than small: a push searches for differences between objects anyway.
  const fast = ['-c', 'pack.compression=1', 'pack-objects', '--window=0'];
  const pack = await line([...fast, '--revs', '--quiet', '--end-of-options', prefix], {
    ...inPublish(request),
    input: revisions.map((one) => `${one}\n`).join(''),
    env,
  }).catch(asBadResult);
  const inputFile = `${prefix}-${pack}.pack`;
  await git(['index-pack', '--strict', '--stdin'], { ...inPublish(request), inputFile, signal });
}

export function asBadResult(error: unknown): never {
  if (!(error instanceof GitError && error.code === 'failed')) throw error;
  throw new WorkspaceError('bad-result', `the commits that the agent left cannot be read: ${error.message}`);
}
