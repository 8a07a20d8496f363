import { lstat, realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { readRegularBytes } from '../../base/files/regular-file.ts';
import { registerFileSecrets } from '../../base/secrets/private-text.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { isExampleFile } from '../commit/checks/leaks.ts';
import { defaultExcludes } from '../commit/staging/default-excludes.ts';
import { git } from '../git.ts';
import { gitBytes, gitList, gitOutput, resolveCommit } from '../git-queries.ts';
import type { LocalClone } from './clone.ts';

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
export const isSecretFileName = (path: string): boolean =>
  secretFilePattern.test(basename(path)) && !isExampleFile(path);

/** Lists the uncommitted changes without writing to the clone. Skips ignored files. */
export async function readUncommittedChanges({ root, options }: LocalClone): Promise<UncommittedChanges> {
  const status = await gitList(['status', '--porcelain', '-z', '--untracked-files=no', '--no-renames'], options);
  const excludeArgs = defaultExcludes.map((pattern) => `--exclude=${pattern}`);
  const untracked = await gitList(['ls-files', '-z', '--others', '--exclude-standard', ...excludeArgs], options);
  const entries = [...status, ...untracked.map((path) => `?? ${path}`)];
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
 * Registers the secrets of files such as `.env`, if they are untracked or changed, and of each version of them in the
 * commits since `base`. An agent's conversation or another file may quote them.
 */
export async function registerCloneSecrets(
  { root, options }: LocalClone,
  { excludedPaths, writtenFileSizes }: UncommittedChanges,
  base: CommitId,
): Promise<void> {
  const ignored = await gitList(
    ['ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory'],
    options,
  );
  for (const path of [...ignored, ...excludedPaths, ...writtenFileSizes.keys()].filter(isSecretFileName))
    await registerSecretsOf(path, join(root, path));
  const { stdout } = await git(['rev-list', '--objects', 'HEAD', `^${base}`], options);
  // A folder may have such a name too.
  for (const [, id = '', path = ''] of stdout.matchAll(/^(\w+) (.+)$/gm))
    if (isSecretFileName(path))
      registerFileSecrets(path, await gitBytes(['cat-file', 'blob', id], options).catch(() => ''));
}

/** Registers the secrets of a file, which may be a link, or missing. */
export async function registerSecretsOf(name: string, file: string): Promise<void> {
  registerFileSecrets(name, (await readRegularBytes(await realpath(file).catch(() => file), 1024 ** 2)) ?? '');
}

/** Counts the commits of `HEAD` that are on no branch of the remote. */
export async function countUnpushedCommits({ options }: LocalClone, remote: string): Promise<number> {
  if ((await resolveCommit('HEAD', options)) === null) return 0;
  return Number(await gitOutput(['rev-list', '--count', 'HEAD', '--not', `--remotes=${remote}`], options));
}
