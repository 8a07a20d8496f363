import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { WorkspaceError } from '../errors.ts';
import type { GitFileEntry } from '../file-entries.ts';
import { GitError, type GitOptions, git } from '../git.ts';
import { gitOutput } from '../git-queries.ts';
import { initBare } from '../remote/mirror.ts';
import type { LentFile } from './checks/leaks.ts';
import type { Artifacts } from './staging/artifacts.ts';

/** The folders and commits needed to read an agent's work. */
export interface ReadWorkRequest {
  readonly clone: string;
  /** The bare repository to create, from which the work is published. */
  readonly publishDir: string;
  readonly mirrorDir: string;
  /** Path of a temporary folder that only the peer uses. */
  readonly scratch: string;
  readonly base: CommitId;
  /** The files of the base commit, if the caller has already listed them. */
  readonly baseFiles?: readonly GitFileEntry[] | undefined;
  /** The commit that the agent started from: the base, or the saved work of an earlier attempt. */
  readonly start: CommitId;
  /** The id of the commit that the peer merged into the clone before the agent started. Null if there was no merge. */
  readonly merged: CommitId | null;
  /** The submodules in the clone, as a map from path to mirror folder. */
  readonly submodules: ReadonlyMap<string, string>;
  /** Changes that the setup made to the clone. They are not part of the work. */
  readonly artifacts: Artifacts;
  /** When the setup has ended, by the wall clock. `artifacts` lacks its changes inside submodules. */
  readonly setUpAtMs?: number;
  /** The user's private files that were copied into the clone. They must never be published. */
  readonly lentFiles?: readonly LentFile[] | undefined;
  readonly signal: AbortSignal;
}

export const publishGitOptions = ({ publishDir, signal }: ReadWorkRequest): GitOptions => ({
  gitDir: publishDir,
  signal,
});

/**
 * Creates the bare repository from which the work is published. The repository reads the mirror's objects through
 * `alternates`. It reuses the mirror's config, which has the file system settings that `git init` detected.
 */
export async function initPublishRepository({
  base,
  mirrorDir,
  publishDir,
}: Pick<ReadWorkRequest, 'base' | 'mirrorDir' | 'publishDir'>): Promise<void> {
  const config = readFileSync(join(mirrorDir, 'config'), 'utf8');
  // A mirror may use reftable storage, the default in git 3. A copy of such a mirror's config would not work without
  // the table files, so run `git init` instead.
  if (/^\s*refstorage\b/im.test(config)) await initBare(publishDir, base);
  else {
    for (const folder of ['refs', join('objects', 'info')]) mkdirSync(join(publishDir, folder), { recursive: true });
    copyFileSync(join(mirrorDir, 'HEAD'), join(publishDir, 'HEAD'));
    writeFileSync(join(publishDir, 'config'), config);
  }
  writeFileSync(join(publishDir, 'objects', 'info', 'alternates'), `${join(mirrorDir, 'objects')}\n`);
}

/**
 * Copies objects into the publish repository from a repository that an agent could write to. `env` gives git access to
 * the source. git verifies each imported object.
 */
export async function importObjects(
  request: ReadWorkRequest,
  revisions: readonly string[],
  env: Record<string, string>,
) {
  const { scratch, signal } = request;
  const prefix = join(scratch, 'import');
  // Prefer speed to size: the push computes deltas anyway. This pack is temporary, so it needs no fsync.
  const fastPackArgs = ['-c', 'pack.compression=1', '-c', 'core.fsync=none', 'pack-objects', '--window=0'];
  const packHash = await gitOutput([...fastPackArgs, '--revs', '--quiet', '--end-of-options', prefix], {
    ...publishGitOptions(request),
    input: revisions.map((revision) => `${revision}\n`).join(''),
    env,
  }).catch(rethrowAsBadResult);
  const inputFile = `${prefix}-${packHash}.pack`;
  await git(['index-pack', '--strict', '--stdin'], { ...publishGitOptions(request), inputFile, signal });
}

/** Imports trees of the agent's work, without the objects that the work's parents have. */
export function importTrees(
  request: ReadWorkRequest,
  trees: readonly string[],
  work: {
    readonly history: { readonly parents: readonly CommitId[] };
    readonly cloneObjectsEnv: Record<string, string>;
  },
) {
  const excluded = work.history.parents.map((parent) => `^${parent}^{tree}`);
  return importObjects(request, [...trees, ...excluded], work.cloneObjectsEnv);
}

export function rethrowAsBadResult(error: unknown): never {
  if (!(error instanceof GitError && error.code === 'failed')) throw error;
  throw new WorkspaceError('bad-result', `the commits that the agent left cannot be read: ${error.message}`);
}
