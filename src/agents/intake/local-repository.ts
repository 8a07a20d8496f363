import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { GitError, git } from '../../git/git.ts';
import { RepositoryError } from './errors.ts';

/** This module inspects local git repositories, using the user's own git configuration. */

/**
 * Returns the top-level folder of the repository that contains `folder`, or the path of a bare repository.
 * @throws RepositoryError
 */
export async function gitRootOf(folder: string): Promise<string> {
  const stdout = await tryGit(['rev-parse', '--is-bare-repository', '--absolute-git-dir'], folder);
  if (stdout === null) throw unreadableRepositoryError(folder);
  const [isBare, gitDir = ''] = stdout.split('\n');
  if (isBare === 'true') return gitDir;
  return (await tryGit(['rev-parse', '--show-toplevel'], folder)) ?? gitDir;
}

/**
 * Returns the URL of the remote `origin`. Falls back to the only remote, or to the current branch's remote.
 * @throws RepositoryError
 */
export async function originUrlOf(folder: string): Promise<string> {
  const root = await gitRootOf(folder);
  const url = (await tryGit(['remote', 'get-url', 'origin'], root)) ?? (await tryGit(['ls-remote', '--get-url'], root));
  if (url !== null && url !== '') return url;
  const remotes = await tryGit(['remote'], root);
  const problem = remotes ? 'has several remotes, none of them named origin' : 'was not cloned from anywhere';
  throw new RepositoryError(
    'no-origin',
    (formatOption) => `${root} ${problem}: name the repository with ${formatOption('repo')}`,
  );
}

/** Expands a remote's name or an `insteadOf` shorthand to the full URL, as git does. Returns other text unchanged. */
export const expandGitUrl = async (name: string, cwd: string): Promise<string> =>
  (await tryGit(['ls-remote', '--get-url', '--', name], cwd)) ?? name;

const noGitMessage = 'there is no `git` 2.32 or later on this PC: install it';

/** Returns git's trimmed stdout, or null if git fails. */
async function tryGit(args: readonly string[], cwd: string): Promise<string | null> {
  try {
    return (await git(args, { cwd, loadsUserConfig: true })).stdout.trim();
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    if (error.code === 'no-git') throw new RepositoryError('not-usable', noGitMessage);
    return null;
  }
}

/** Explains why git cannot read a folder. By default, git refuses to work in a repository that another user owns. */
function unreadableRepositoryError(folder: string): RepositoryError {
  const root = findEnclosingRepository(folder);
  if (root !== null && statSync(root).uid !== process.getuid?.()) {
    const fix = `allow it with \`git config --global --add safe.directory '${root}'\``;
    return new RepositoryError('not-usable', `${root} belongs to another user: ${fix}`);
  }
  return new RepositoryError(
    'not-a-repository',
    (formatOption) => `${folder} is not a git repository: run \`git init\` there, or check ${formatOption('repo')}`,
  );
}

function findEnclosingRepository(folder: string): string | null {
  const isRepository = ['.git', 'HEAD'].some((name) => existsSync(join(folder, name)));
  if (isRepository) return folder;
  return dirname(folder) === folder ? null : findEnclosingRepository(dirname(folder));
}
