/** Reads a remote's branches without fetching them. */
import { isAbsolute } from 'node:path';
import { lstatOrNull } from '../../base/files/inspect.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { readRepositoryHead } from '../clone-refs.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitOptions, type GitRemote, git } from '../git.ts';

/** The branch and commit that the work starts from. */
export interface Base {
  readonly branch: string;
  readonly commit: CommitId;
}

export interface RemoteBranches {
  /** In a person's clone, this is the branch that is checked out. */
  readonly defaultBranch: string | undefined;
  /** If the remote is itself a clone: the default branch of its origin. */
  readonly originDefaultBranch: string | undefined;
  readonly tips: ReadonlyMap<string, CommitId>;
}

export async function readRemoteBranches(
  remote: GitRemote,
  signal: AbortSignal,
  options: GitOptions = {},
): Promise<RemoteBranches> {
  const args = ['ls-remote', '--symref', '--', remote.url, 'HEAD', 'refs/heads/*'];
  const { stdout } = await git(args, { ...options, remote, signal });
  const lines = [...stdout.matchAll(/^([0-9a-f]{40}|[0-9a-f]{64})\trefs\/heads\/(.+)$/gm)];
  return {
    defaultBranch: /^ref: refs\/heads\/(.+)\tHEAD$/m.exec(stdout)?.[1],
    originDefaultBranch: /^ref: refs\/remotes\/origin\/(.+)\trefs\/remotes\/origin\/HEAD$/m.exec(stdout)?.[1],
    tips: new Map(lines.map(([, commit, branch = '']) => [branch, commit as CommitId])),
  };
}

/**
 * Returns the remote's default branch and its tip.
 *
 * @throws WorkspaceError if there is none.
 */
export async function readDefaultBase(remote: GitRemote, signal: AbortSignal): Promise<Base> {
  // In a folder of this PC, two files usually have the answer, for which `ls-remote` starts three processes.
  const head = isOwnFolder(remote.url) ? await readRepositoryHead(remote.url) : null;
  if (head?.branch && head.commit) return { branch: head.branch, commit: head.commit };
  const { defaultBranch: branch = '', tips } = await readRemoteBranches(remote, signal);
  const commit = tips.get(branch);
  if (commit === undefined) throw tips.size === 0 ? emptyRepositoryError() : noDefaultBranchError();
  return { branch, commit };
}

/** Only git knows whether the user trusts another user's repository. */
const isOwnFolder = (url: string): boolean => isAbsolute(url) && lstatOrNull(url)?.uid === process.geteuid?.();

export const noDefaultBranchError = (): WorkspaceError =>
  new WorkspaceError('no-default-branch', 'the repository has no default branch: name one with --base');

export const emptyRepositoryError = (): WorkspaceError =>
  new WorkspaceError('empty-repository', 'the repository is empty: push a first commit to it');
