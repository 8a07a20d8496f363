import { lstat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import { changedPaths } from '../commit/staging/index-files.ts';
import { neverWork } from '../commit/staging/never-work.ts';
import { git } from '../git.ts';
import { line, separated } from '../git-answers.ts';
import { commitOf, type LocalClone } from './clone.ts';

/** What a person has not committed. */
export interface UncommittedChanges {
  /** New and changed files, with their sizes in bytes. */
  readonly written: ReadonlyMap<string, number>;
  readonly deleted: readonly string[];
  readonly conflicted: readonly string[];
  /** New files whose names say that they hold secrets, and other repositories, such as submodules. */
  readonly leftOut: readonly string[];
}

const secretName =
  /^(?:\.env(?:\..+)?|.+\.env|\.(?:envrc|netrc|pgpass|pypirc|npmrc)|id_(?:rsa|ecdsa|ed25519)|.+\.(?:pem|key|p12|pfx|keystore))$/;
const isSecretName = (path: string): boolean =>
  secretName.test(basename(path)) && !/example|sample|template/.test(basename(path));

/** Reads the clone without writing to it. Skips ignored files. */
export async function changesIn({ root, options }: LocalClone): Promise<UncommittedChanges> {
  const status = await git(['status', '--porcelain', '-z', '--untracked-files=no', '--no-renames'], options);
  const excludes = neverWork.map((pattern) => `--exclude=${pattern}`);
  const others = await git(['ls-files', '-z', '--others', '--exclude-standard', ...excludes], options);
  const entries = [...separated(status.stdout), ...separated(others.stdout).map((path) => `?? ${path}`)];
  const written = new Map<string, number>();
  const deleted: string[] = [];
  const conflicted: string[] = [];
  const leftOut: string[] = [];
  for (const entry of entries) {
    const [code, path] = [entry.slice(0, 2), entry.slice(3)];
    if (/U|AA|DD/.test(code)) conflicted.push(path);
    else if (code.includes('D')) deleted.push(path);
    else {
      const file = await lstat(join(root, path)).catch(() => null);
      if (file === null || file.isDirectory() || (/[A?]/.test(code) && isSecretName(path))) leftOut.push(path);
      else written.set(path, file.size);
    }
  }
  return { written, deleted, conflicted, leftOut };
}

export const changedCount = ({ written, deleted, conflicted }: UncommittedChanges): number =>
  new Set([...written.keys(), ...deleted, ...conflicted]).size;

/** The files with secrets that git does not track, or that have changed since `base`. A conversation or a new file may quote them. */
export async function secretFilesIn(
  { options }: LocalClone,
  { leftOut, written }: UncommittedChanges,
  base: CommitId,
): Promise<readonly string[]> {
  const { stdout } = await git(
    ['ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory'],
    options,
  );
  const committed = await changedPaths(base, 'HEAD', options);
  return [...separated(stdout), ...leftOut, ...written.keys(), ...committed].filter(
    (path) => !path.endsWith('/') && isSecretName(path),
  );
}

/** How many commits of `HEAD` are on no branch of this remote. */
export async function unpushedCount({ options }: LocalClone, remote: string): Promise<number> {
  if ((await commitOf('HEAD', options)) === null) return 0;
  return Number(await line(['rev-list', '--count', 'HEAD', '--not', `--remotes=${remote}`], options));
}
