import { lstat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { defaultExcludes } from '../commit/staging/default-excludes.ts';
import { changedPaths } from '../commit/staging/index-files.ts';
import { git } from '../git.ts';
import { gitOutput, splitNul } from '../git-queries.ts';
import { type LocalClone, resolveCommit } from './clone.ts';

/** The uncommitted changes in a user's clone. */
export interface UncommittedChanges {
  /** Maps each new or modified file to its size in bytes. */
  readonly writtenFileSizes: ReadonlyMap<string, number>;
  readonly deletedPaths: readonly string[];
  readonly conflictedPaths: readonly string[];
  /**
   * Paths that must not be sent to other PCs: new files whose names suggest secrets, and nested repositories such as
   * submodules.
   */
  readonly excludedPaths: readonly string[];
}

const secretFilePattern =
  /^(?:\.env(?:\..+)?|.+\.env|\.(?:envrc|netrc|pgpass|pypirc|npmrc)|id_(?:rsa|ecdsa|ed25519)|.+\.(?:pem|key|p12|pfx|keystore))$/;
const isSecretFileName = (path: string): boolean =>
  secretFilePattern.test(basename(path)) && !/example|sample|template/.test(basename(path));

/** Lists the uncommitted changes without writing to the clone. Skips ignored files. */
export async function readUncommittedChanges({ root, options }: LocalClone): Promise<UncommittedChanges> {
  const status = await git(['status', '--porcelain', '-z', '--untracked-files=no', '--no-renames'], options);
  const excludeArgs = defaultExcludes.map((pattern) => `--exclude=${pattern}`);
  const untracked = await git(['ls-files', '-z', '--others', '--exclude-standard', ...excludeArgs], options);
  const entries = [...splitNul(status.stdout), ...splitNul(untracked.stdout).map((path) => `?? ${path}`)];
  const writtenFileSizes = new Map<string, number>();
  const deletedPaths: string[] = [];
  const conflictedPaths: string[] = [];
  const excludedPaths: string[] = [];
  for (const entry of entries) {
    const code = entry.slice(0, 2);
    const path = entry.slice(3);
    if (/U|AA|DD/.test(code)) conflictedPaths.push(path);
    else if (code.includes('D')) deletedPaths.push(path);
    else {
      const file = await lstat(join(root, path)).catch(() => null);
      if (file === null || file.isDirectory() || (/[A?]/.test(code) && isSecretFileName(path)))
        excludedPaths.push(path);
      else writtenFileSizes.set(path, file.size);
    }
  }
  return { writtenFileSizes, deletedPaths, conflictedPaths, excludedPaths };
}

export const countChangedFiles = ({ writtenFileSizes, deletedPaths, conflictedPaths }: UncommittedChanges): number =>
  new Set([...writtenFileSizes.keys(), ...deletedPaths, ...conflictedPaths]).size;

/**
 * Returns the files whose names suggest secrets, such as `.env`, if they are untracked or have changed since `base`. An
 * agent's conversation or another file may quote their contents.
 */
export async function findSecretFiles(
  { options }: LocalClone,
  { excludedPaths, writtenFileSizes }: UncommittedChanges,
  base: CommitId,
): Promise<readonly string[]> {
  const { stdout } = await git(
    ['ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory'],
    options,
  );
  const committedPaths = await changedPaths(base, 'HEAD', options);
  return [...splitNul(stdout), ...excludedPaths, ...writtenFileSizes.keys(), ...committedPaths].filter(
    (path) => !path.endsWith('/') && isSecretFileName(path),
  );
}

/** Counts the commits of `HEAD` that are on no branch of the remote. */
export async function countUnpushedCommits({ options }: LocalClone, remote: string): Promise<number> {
  if ((await resolveCommit('HEAD', options)) === null) return 0;
  return Number(await gitOutput(['rev-list', '--count', 'HEAD', '--not', `--remotes=${remote}`], options));
}
