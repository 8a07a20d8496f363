import type { Environment } from '../../base/process-context.ts';
import { ForgeError } from '../../forge/errors.ts';
import { readBranchCommit } from '../../forge/git/branches.ts';
import type { GitHubRepositoryInfo } from '../../forge/github/api/github.ts';
import { gitHubSettings } from '../../forge/github/api/settings.ts';
import { WorkspaceError } from '../../git/errors.ts';
import { GitError, type GitRemote, git } from '../../git/git.ts';
import { readDefaultBase } from '../../git/mirror.ts';
import { formatRepository, type Repository } from '../../protocol/record.ts';
import { RepositoryError } from './errors.ts';

/** The repository, branch and folder that a task changes. */
export interface TaskTarget {
  readonly repository: Repository;
  /** The branch to start from. Null means the default branch. */
  readonly base: string | null;
  /** The folder to work in. Null means the whole repository. */
  readonly path: string | null;
}

/**
 * The result of `checkTarget`. `reason` is a single line.
 *
 * - `there`: the target exists. `note` is set if the result will not go where the user may expect it.
 * - `hidden`: the server reports no such repository. It may be private, and another PC may have access.
 * - `unasked`: the check was inconclusive, for example because a request timed out.
 */
export type TargetCheckResult =
  | { readonly type: 'there'; readonly note?: string }
  | { readonly type: 'hidden' | 'unasked'; readonly reason: string };

interface CheckTargetOptions {
  /** The timeout for all requests together. */
  readonly timeoutMs?: number;
  /** Formats the error of a failed request for the user. */
  readonly formatError?: (error: Error) => string;
}

/**
 * Checks that the repository, branch and folder exist. A folder on a plain git server is not checked, because that
 * would be expensive.
 * @throws RepositoryError `not-there` if the repository has no such branch or folder.
 */
export async function checkTarget(
  env: Environment,
  target: TaskTarget,
  { timeoutMs = 10_000, formatError = ({ message }) => message }: CheckTargetOptions = {},
): Promise<TargetCheckResult> {
  const { repository } = target;
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    if (repository.type === 'github') return await checkGitHubTarget(env, repository, target, signal);
    await checkGitTarget(repository, target, signal);
    return { type: 'there' };
  } catch (error) {
    const result = classifyCheckError(error, env, target, formatError);
    if (!signal.aborted) return result;
    return { type: 'unasked', reason: `${serverNameOf(repository)} did not answer in ${timeoutMs / 1_000} s` };
  }
}

type GitHubRepository = Extract<Repository, { type: 'github' }>;

async function checkGitHubTarget(
  env: Environment,
  repository: GitHubRepository,
  { base, path }: TaskTarget,
  signal: AbortSignal,
): Promise<TargetCheckResult> {
  const { GitHub } = await import('../../forge/github/api/github.ts');
  // The check is optional, so failed requests are not retried.
  const github = new GitHub(gitHubSettings(env), { retryDelaysMs: [], signal });
  const info = await github.fetchRepository(repository);
  const currentName = { owner: info.owner.login, name: info.name };
  if (base !== null && !(await github.hasBranch(currentName, base)))
    throw noBranchError(`${repository.owner}/${repository.name}`, base);
  if (path !== null) {
    const entryType = await github.entryTypeAt(currentName, path, base);
    if (entryType === null || entryType === 'file') throw noFolderError(`${repository.owner}/${repository.name}`, path);
  }
  const note = describeForkLimits(info, github.settings.login.type === 'app');
  return { type: 'there', ...(note !== null && { note }) };
}

/** Tells a contributor what the mesh can do. It pushes to the task's repository, and opens the pull request there. */
function describeForkLimits({ owner, name, parent, permissions }: GitHubRepositoryInfo, isApp: boolean): string | null {
  const slug = `${owner.login}/${name}`;
  // GitHub does not report an App's permissions in the repository metadata.
  if (!isApp && permissions?.push === false)
    return `this login may not push to ${slug}, and the mesh cannot publish through a fork. The task waits for a PC that may push. To work in your fork instead, give a prompt there`;
  if (parent === undefined) return null;
  return `${slug} is a fork, so the pull request opens there. The mesh cannot open one from it in ${parent.full_name}`;
}

async function checkGitTarget(
  repository: Exclude<Repository, GitHubRepository>,
  { base, path }: TaskTarget,
  signal: AbortSignal,
): Promise<void> {
  const url = repository.type === 'git' ? repository.url : repository.path;
  const remote: GitRemote = { url, authorization: null };
  const branch = base ?? (await readDefaultBase(remote, signal)).branch;
  if (base !== null && (await readBranchCommit(remote, base, signal)) === null) throw noBranchError(url, base);
  if (repository.type === 'git' || path === null) return;
  const { stdout } = await git(['ls-tree', '--full-tree', `refs/heads/${branch}`, '--', path], {
    cwd: url,
    loadsUserConfig: true,
    signal,
  });
  // Accept a folder (mode 040000) or a symlink (mode 120000), which may point to a folder.
  if (!/^(040000|120000) /.test(stdout)) throw noFolderError(url, path);
}

/**
 * Converts a git or GitHub error to a check result. Throws RepositoryError for a WorkspaceError, and rethrows any other
 * error.
 */
function classifyCheckError(
  error: unknown,
  env: Environment,
  { repository }: TaskTarget,
  formatError: (error: Error) => string,
): TargetCheckResult {
  if (error instanceof WorkspaceError) throw new RepositoryError('not-there', error.message);
  if (!(error instanceof GitError || error instanceof ForgeError)) throw error;
  const reason = formatError(error);
  if (error.code !== 'not-found') return { type: 'unasked', reason };
  if (repository.type === 'git') {
    return { type: 'hidden', reason: `${repository.url} shows no repository: check its address` };
  }
  // Without a token, GitHub's `not-found` proves nothing. The peer may have a token even if the user's shell has none.
  const isHidden = repository.type === 'github' && gitHubSettings(env).login.isAvailable;
  return { type: isHidden ? 'hidden' : 'unasked', reason };
}

const serverNameOf = (repository: Repository): string =>
  repository.type === 'github' ? 'GitHub' : formatRepository(repository);

const noBranchError = (repository: string, base: string): RepositoryError =>
  new RepositoryError(
    'not-there',
    (formatOption) => `${repository} has no branch ${base}: check ${formatOption('base')}`,
  );
const noFolderError = (repository: string, path: string): RepositoryError =>
  new RepositoryError(
    'not-there',
    (formatOption) => `${repository} has no folder ${path}: check ${formatOption('path')}`,
  );
