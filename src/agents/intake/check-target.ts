import type { Environment } from '../../base/process-context.ts';
import type { RepositoryInfo } from '../../forge/code-host.ts';
import { ForgeError } from '../../forge/errors.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { slugOf } from '../../forge/names.ts';
import { WorkspaceError } from '../../git/errors.ts';
import { GitError, type GitRemote, git } from '../../git/git.ts';
import { readDefaultBase, readRemoteBranches } from '../../git/remote/branches.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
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
  { readonly type: 'there'; readonly note?: string } | { readonly type: 'hidden' | 'unasked'; readonly reason: string };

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
    if (repository.type === 'github') return await checkForgeTarget(env, repository, target, signal);
    await checkGitTarget(repository, target, signal);
    return { type: 'there' };
  } catch (error) {
    const result = classifyCheckError(error, target, formatError);
    if (!signal.aborted) return result;
    const serverName = repository.type === 'github' ? forgeAddress(env).name : formatRepository(repository);
    return { type: 'unasked', reason: `${serverName} did not answer in ${timeoutMs / 1_000} s` };
  }
}

type HostedRepository = Extract<Repository, { type: 'github' }>;

async function checkForgeTarget(
  env: Environment,
  repository: HostedRepository,
  { base, path }: TaskTarget,
  signal: AbortSignal,
): Promise<TargetCheckResult> {
  // The check is optional, so failed requests are not retried.
  const server = (await import('../../forge/open.ts')).openForge(env, { retryDelaysMs: [], signal });
  const info = await server
    .repository(repository)
    .host.fetchInfo()
    .catch((error) => {
      // Without a token, `not-found` proves nothing. The peer may have a token even if the user's shell has none.
      if (error instanceof ForgeError && error.code === 'not-found' && server.loginProblem()?.code !== 'no-token')
        return error;
      throw error;
    });
  if (info instanceof ForgeError) return { type: 'hidden', reason: info.message };
  const { host } = server.repository(info);
  if (base !== null && (await host.findBranch(base))?.name !== base) throw noBranchError(slugOf(repository), base);
  if (base === null && (await host.findBranch(info.defaultBranch)) === null)
    throw new RepositoryError('not-there', `${slugOf(repository)} is empty: push a first commit to it`);
  if (path !== null && ((await host.findEntryType(path, base)) ?? 'file') === 'file')
    throw noFolderError(slugOf(repository), path);
  const note = describeForkLimits(info);
  return { type: 'there', ...(note !== null && { note }) };
}

/** Tells a contributor what the mesh can do. It pushes to the task's repository, and opens the pull request there. */
function describeForkLimits({ parent, mayPush, ...name }: RepositoryInfo): string | null {
  const slug = slugOf(name);
  if (!mayPush)
    return `this account cannot push to ${slug}, and the mesh cannot publish through a fork. The task waits for a PC with write access. To work in your fork instead, submit a prompt for the fork`;
  if (parent === null) return null;
  return `${slug} is a fork, so the pull request opens there. The mesh cannot open one from it in ${parent}`;
}

async function checkGitTarget(
  repository: Exclude<Repository, HostedRepository>,
  { base, path }: TaskTarget,
  signal: AbortSignal,
): Promise<void> {
  const url = repository.type === 'git' ? repository.url : repository.path;
  const remote: GitRemote = { url, authorization: null };
  const branch = base ?? (await readDefaultBase(remote, signal)).branch;
  if (base !== null && !(await readRemoteBranches(remote, signal)).tips.has(base)) throw noBranchError(url, base);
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
  { repository }: TaskTarget,
  formatError: (error: Error) => string,
): TargetCheckResult {
  if (error instanceof WorkspaceError) throw new RepositoryError('not-there', error.message);
  if (!(error instanceof GitError || error instanceof ForgeError)) throw error;
  const reason = formatError(error);
  return error.code === 'not-found' && repository.type === 'git'
    ? { type: 'hidden', reason: `there is no repository at ${repository.url}: check the URL` }
    : { type: 'unasked', reason };
}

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
