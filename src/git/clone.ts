import { realpath, stat } from 'node:fs/promises';
import { basename, join, relative, sep } from 'node:path';
import { allEnded } from '../base/all-ended.ts';
import { branchOf, type Repository, repositoryText, type Task } from '../protocol/record.ts';
import type { CommitId } from '../protocol/values/ids.ts';
import { workRef } from './bundle.ts';
import { withoutLfs } from './commit/checks/lfs.ts';
import type { GitIdentity } from './commit/commit.ts';
import { markUnmodified } from './commit/staging/unmodified.ts';
import { WorkspaceError } from './errors.ts';
import { type GitRemote, git, quietFetch, redact } from './git.ts';
import type { Base } from './mirror.ts';

/** For git commands in a clone that no agent has touched. */
export const inClone = (clone: string, signal: AbortSignal) => ({ cwd: clone, gitDir: join(clone, '.git'), signal });

/** The name that `git clone` would give the folder, without characters that some tools take for something else. */
export const nameOf = (repository: Repository): string =>
  basename(repositoryText(repository).replace(/\/?\.git\/?$/, ''))
    .replaceAll(/[^\w.-]+/g, '-')
    .replace(/^[.-]+/, '')
    .slice(0, 100) || 'repository';

/** Checks out saved work in a new clone. No agent has touched the clone yet, so git may run in it. */
export async function checkOutSaved(
  clone: string,
  savedDir: string,
  task: Task,
  commit: CommitId,
  signal: AbortSignal,
) {
  const own = inClone(clone, signal);
  await git([...quietFetch, '--', savedDir, workRef], own);
  await git(['checkout', '--quiet', '--no-track', '-B', branchOf(task), commit], own);
  await markUnmodified(clone, own);
}

export interface CloneFor {
  readonly task: Task;
  readonly remote: GitRemote;
  readonly identity: GitIdentity;
  readonly signal: AbortSignal;
}

/**
 * Clones a mirror, without its files. `--shared` refers to the mirror's objects by path and copies none. A normal local
 * clone would be as fast, but it uses hard links: an agent that writes to an object in its clone would change every
 * later clone.
 */
export async function cloneMirror(
  clone: string,
  mirrorDir: string,
  signal: AbortSignal,
  own: Readonly<Record<string, string>> = {},
): Promise<void> {
  const settings = {
    // The agent must not push. Only the peer does, when the leader has granted it.
    'remote.origin.pushurl': 'pushing-is-done-by-the-peer',
    ...withoutLfs,
    ...own,
  };
  const options = Object.entries(settings).map(([key, value]) => `--config=${key}=${value}`);
  await git(['clone', '--quiet', '--shared', '--no-checkout', '--template=', ...options, '--', mirrorDir, clone], {
    signal,
  });
}

/** The clone of an agent that works on a task, without its files. */
export async function cloneFor(clone: string, mirrorDir: string, { identity, signal }: CloneFor): Promise<void> {
  await cloneMirror(clone, mirrorDir, signal, {
    'user.name': identity.name,
    'user.email': identity.email,
    'commit.gpgSign': 'false',
  });
}

/** Checks out the files in a new clone, on the branch of the task. */
export async function checkOutBase(clone: string, base: Base, { task, remote, signal }: CloneFor): Promise<void> {
  const own = inClone(clone, signal);
  await allEnded([
    // `git clone` has set this URL to the path of the mirror.
    git(['config', 'remote.origin.url', redact(remote.url)], own),
    // With as many workers as cores, which git uses only for more than 100 files.
    git(['-c', 'checkout.workers=0', 'checkout', '--quiet', '--no-track', '-B', branchOf(task), base.commit], own),
  ]);
}

/**
 * Returns the task's folder in the clone. @throws WorkspaceError if it does not exist, or is a link out of the clone.
 */
export async function folderIn(clone: string, path: string | null): Promise<string> {
  if (path === null) return clone;
  const root = await realpath(clone);
  const folder = await realpath(join(root, path)).catch(() => null);
  const isInside = folder !== null && (folder === root || folder.startsWith(root + sep));
  if (folder === null || !isInside || !(await stat(folder)).isDirectory()) {
    throw new WorkspaceError('no-such-folder', `the repository has no folder \`${path}\``);
  }
  return join(clone, relative(root, folder));
}
