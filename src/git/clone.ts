import { mkdir, realpath, stat } from 'node:fs/promises';
import { basename, join, relative, sep } from 'node:path';
import { awaitAll } from '../base/await-all.ts';
import { formatRepository, type Repository } from '../protocol/record.ts';
import type { CommitId } from '../protocol/values/ids.ts';
import { lfsDisabledConfig } from './commit/checks/lfs.ts';
import type { GitIdentity } from './commit/commit.ts';
import { WorkspaceError } from './errors.ts';
import { type GitOptions, type GitRemote, git, redactUrlCredentials } from './git.ts';

/**
 * Returns the options for running git in a clone. Never use them once an agent has touched the clone: the agent could
 * have added hooks or config that run code.
 */
export const cloneGitOptions = (clone: string, signal: AbortSignal) => ({
  cwd: clone,
  gitDir: join(clone, '.git'),
  signal,
});

/** Returns the folder name that `git clone` would use, without characters that some tools treat specially. */
export const cloneFolderName = (repository: Repository): string =>
  basename(formatRepository(repository).replace(/\/?\.git\/?$/, ''))
    .replaceAll(/[^\w.-]+/g, '-')
    .replace(/^[.-]+/, '')
    .slice(0, 100) || 'repository';

/**
 * Clones a mirror without checking out files. `--shared` reads the mirror's objects in place. A normal local clone
 * would hard-link them, so an agent that overwrote an object would corrupt every later clone.
 */
export async function cloneMirror(
  clone: string,
  mirrorDir: string,
  signal: AbortSignal,
  identity: GitIdentity | null = null,
): Promise<void> {
  const settings = {
    // An invalid push URL stops the agent from pushing. Only the peer pushes, with the leader's permission.
    'remote.origin.pushurl': 'pushing-is-done-by-the-peer',
    ...lfsDisabledConfig,
    ...(identity && { 'user.name': identity.name, 'user.email': identity.email, 'commit.gpgSign': 'false' }),
  };
  const options = Object.entries(settings).map(([key, value]) => `--config=${key}=${value}`);
  await git(['clone', '--quiet', '--shared', '--no-checkout', '--template=', ...options, '--', mirrorDir, clone], {
    signal,
  });
  // git's template would have made this folder, and install scripts copy hooks into it.
  await mkdir(join(clone, '.git', 'hooks'));
}

/** Checks out a commit on a new branch. */
export async function checkOutBranch(branch: string, commit: CommitId, remote: GitRemote, gitOptions: GitOptions) {
  await awaitAll([
    // Restore the real URL: `git clone` set it to the mirror's path.
    git(['config', 'remote.origin.url', redactUrlCredentials(remote.url)], gitOptions),
    // `checkout.workers=0` checks out in parallel on all cores, if there are more than 100 files.
    git(['-c', 'checkout.workers=0', 'checkout', '--quiet', '--no-track', '-B', branch, commit], gitOptions),
  ]);
}

/**
 * Returns the absolute path of the subfolder `path` in which the task runs, or the clone's root if `path` is null.
 * @throws WorkspaceError if the folder does not exist, or is a symlink that leads out of the clone.
 */
export async function resolveTaskFolder(clone: string, path: string | null): Promise<string> {
  if (path === null) return clone;
  const root = await realpath(clone);
  const folder = await realpath(join(root, path)).catch(() => null);
  const isInside = folder !== null && (folder === root || folder.startsWith(root + sep));
  if (folder === null || !isInside || !(await stat(folder)).isDirectory()) {
    throw new WorkspaceError('no-such-folder', `the repository has no folder \`${path}\``);
  }
  return join(clone, relative(root, folder));
}
