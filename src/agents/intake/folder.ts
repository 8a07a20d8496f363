import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { GitError, git } from '../../git/git.ts';
import { RepositoryError } from './errors.ts';

/** Facts about a folder on this PC, read with the person's own git configuration. */

/**
 * The top folder of the repository that contains the folder, or the bare repository itself.
 * @throws RepositoryError
 */
export async function rootOf(folder: string): Promise<string> {
  const said = await tryGit(['rev-parse', '--is-bare-repository', '--absolute-git-dir'], folder);
  if (said === null) throw notReadable(folder);
  const [isBare, gitDir = ''] = said.split('\n');
  if (isBare === 'true') return gitDir;
  return (await tryGit(['rev-parse', '--show-toplevel'], folder)) ?? gitDir;
}

/**
 * The URL of `origin`, or else of the only remote or the current branch's remote.
 * @throws RepositoryError
 */
export async function originUrlOf(folder: string): Promise<string> {
  const root = await rootOf(folder);
  const url = (await tryGit(['remote', 'get-url', 'origin'], root)) ?? (await tryGit(['ls-remote', '--get-url'], root));
  if (url !== null && url !== '') return url;
  const remotes = await tryGit(['remote'], root);
  const what = remotes ? 'has several remotes, none of them named origin' : 'was not cloned from anywhere';
  throw new RepositoryError('no-origin', (nameOf) => `${root} ${what}: name the repository with ${nameOf('repo')}`);
}

/** Expands a short name as git does: the name of a remote in this folder, or one of the person's `insteadOf` rules. */
export const expandedUrl = async (name: string, cwd: string): Promise<string> =>
  (await tryGit(['ls-remote', '--get-url', '--', name], cwd)) ?? name;

const noGit = 'there is no `git` 2.31 or later on this PC: install it';

/** Null if git fails. */
async function tryGit(args: readonly string[], cwd: string): Promise<string | null> {
  try {
    return (await git(args, { cwd, asPerson: true })).stdout.trim();
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    if (error.code === 'no-git') throw new RepositoryError('not-usable', noGit);
    return null;
  }
}

/** git refuses to work in another user's folder unless it is configured to allow that. */
function notReadable(folder: string): RepositoryError {
  const root = repositoryAbove(folder);
  if (root !== null && statSync(root).uid !== process.getuid?.()) {
    const fix = `allow it with \`git config --global --add safe.directory '${root}'\``;
    return new RepositoryError('not-usable', `${root} belongs to another user: ${fix}`);
  }
  return new RepositoryError(
    'not-a-repository',
    (nameOf) => `${folder} is not a git repository: run \`git init\` there, or check ${nameOf('repo')}`,
  );
}

function repositoryAbove(folder: string): string | null {
  const isRepository = ['.git', 'HEAD'].some((name) => existsSync(join(folder, name)));
  if (isRepository) return folder;
  return dirname(folder) === folder ? null : repositoryAbove(dirname(folder));
}
