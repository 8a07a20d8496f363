import { WorkspaceError } from '../../git/errors.ts';
import { GitError, type GitRemote, git } from '../../git/git.ts';
import { defaultBase } from '../../git/mirror.ts';
import { ForgeError } from '../../github/api/errors.ts';
import { type Environment, gitHubSettings } from '../../github/api/settings.ts';
import { type Repository, repositoryText } from '../../protocol/record.ts';
import { commitAt } from '../forge/git-branches.ts';
import { RepositoryError } from './errors.ts';

/** The part of a repository that a task changes. */
export interface Place {
  readonly repository: Repository;
  /** Null: the default branch. */
  readonly base: string | null;
  /** Null: the whole repository. */
  readonly path: string | null;
}

/**
 * Whether this PC can see the place. `hidden`: the forge says that the repository does not exist. It may be private,
 * and another PC may have a token or key for it. `unasked`: it could not be checked now. A reason is one line.
 */
export type Sight = { readonly type: 'there' } | { readonly type: 'hidden' | 'unasked'; readonly reason: string };

interface Asking {
  /** Limits all requests together. */
  readonly patienceMs?: number;
  /** Returns the text that explains a failed request to the person. */
  readonly textOf?: (error: Error) => string;
}

/**
 * Checks that the repository, branch and folder exist, as far as that is cheap. A folder on a plain git server is not
 * checked.
 * @throws RepositoryError `not-there` if the repository has no such branch or folder.
 */
export async function checkPlace(
  env: Environment,
  place: Place,
  { patienceMs = 10_000, textOf = ({ message }) => message }: Asking = {},
): Promise<Sight> {
  const { repository } = place;
  const signal = AbortSignal.timeout(patienceMs);
  try {
    if (repository.type === 'github') await checkGitHub(env, repository, place, signal);
    else await checkGit(repository, place, signal);
    return { type: 'there' };
  } catch (error) {
    const sight = sightAfter(error, env, place, textOf);
    if (!signal.aborted) return sight;
    return { type: 'unasked', reason: `${askedOf(repository)} did not answer in ${patienceMs / 1_000} s` };
  }
}

type GitHubRepository = Extract<Repository, { type: 'github' }>;

async function checkGitHub(
  env: Environment,
  asked: GitHubRepository,
  { base, path }: Place,
  signal: AbortSignal,
): Promise<void> {
  const { GitHub } = await import('../../github/api/github.ts');
  // The check is optional, so failed requests are not repeated.
  const github = new GitHub(gitHubSettings(env), { pausesMs: [], signal });
  const { owner, name } = await github.repository(asked);
  const present = { owner: owner.login, name };
  if (base !== null && !(await github.hasBranch(present, base))) throw noBranch(`${asked.owner}/${asked.name}`, base);
  if (path === null) return;
  const kind = await github.kindOf(present, path, base);
  if (kind === null || kind === 'file') throw noFolder(`${asked.owner}/${asked.name}`, path);
}

async function checkGit(
  repository: Exclude<Repository, GitHubRepository>,
  { base, path }: Place,
  signal: AbortSignal,
): Promise<void> {
  const url = repository.type === 'git' ? repository.url : repository.path;
  const remote: GitRemote = { url, authorization: null };
  const branch = base ?? (await defaultBase(remote, signal)).branch;
  if (base !== null && (await commitAt(remote, base, signal)) === null) throw noBranch(url, base);
  if (repository.type === 'git' || path === null) return;
  const { stdout } = await git(['ls-tree', '--full-tree', `refs/heads/${branch}`, '--', path], {
    cwd: url,
    asPerson: true,
    signal,
  });
  // A link may point to a folder.
  if (!/^(040000|120000) /.test(stdout)) throw noFolder(url, path);
}

function sightAfter(error: unknown, env: Environment, { repository }: Place, textOf: (error: Error) => string): Sight {
  if (error instanceof WorkspaceError) throw new RepositoryError('not-there', error.message);
  if (!(error instanceof GitError || error instanceof ForgeError)) throw error;
  const reason = textOf(error);
  if (error.code !== 'not-found') return { type: 'unasked', reason };
  if (repository.type === 'git') {
    return { type: 'hidden', reason: `${repository.url} shows no repository: check its address` };
  }
  // The peer may have a token even if the person's shell has none.
  const isHidden = repository.type === 'github' && gitHubSettings(env).login.isThere;
  return { type: isHidden ? 'hidden' : 'unasked', reason };
}

const askedOf = (repository: Repository): string =>
  repository.type === 'github' ? 'GitHub' : repositoryText(repository);

const noBranch = (repository: string, base: string): RepositoryError =>
  new RepositoryError('not-there', (nameOf) => `${repository} has no branch ${base}: check ${nameOf('base')}`);
const noFolder = (repository: string, path: string): RepositoryError =>
  new RepositoryError('not-there', (nameOf) => `${repository} has no folder ${path}: check ${nameOf('path')}`);
