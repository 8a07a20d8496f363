import { realpath } from 'node:fs/promises';
import { parseRepository } from '../../agents/intake/repository.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { ForgeError } from '../../forge/errors.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { GitError, type GitRemote, redactUrlCredentials } from '../../git/git.ts';
import { findLocalClone, type LocalClone, listRemotes } from '../../git/local/clone.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import type { HostId } from '../../protocol/values/ids.ts';

/** The git remote that points from a clone to a task's repository. */
export interface RepositoryRemote {
  /** The remote's name, such as `origin`. Null if the clone is itself the repository. */
  readonly name: string | null;
  readonly url: string;
}

/** Finds the clone's remote for `repository`. Returns null if the clone belongs to another repository. */
export async function findRemoteFor(
  repository: Repository,
  clone: LocalClone,
  { env }: Pick<ProcessContext, 'env'>,
): Promise<RepositoryRemote | null> {
  if (
    repository.type === 'path' &&
    (await findLocalClone(await realpath(repository.path).catch(() => '/')))?.commonDir === clone.commonDir
  )
    return { name: null, url: repository.path };
  const parseContext = { cwd: clone.root, env, host: '' as HostId };
  for (const { name, url } of await listRemotes(clone)) {
    const candidate = await parseRepository(
      url.startsWith('http') ? redactUrlCredentials(url) : url,
      parseContext,
    ).catch(() => null);
    if (candidate !== null && normalizeAddress(candidate) === normalizeAddress(repository))
      return { name, url: candidate.type === 'path' ? candidate.path : url };
  }
  return null;
}

/** Normalizes a repository address, so that its HTTPS and SSH URLs compare equal. */
const normalizeAddress = (repository: Repository): string =>
  repository.type === 'path'
    ? repository.path
    : formatRepository(repository)
        .toLowerCase()
        .replace(/^(?:\w+:\/\/)?(?:[^@/]+@)?([^:/]+)(?::\d+\/|[:/])/, '$1/')
        .replace(/(?:\.git)?\/?$/, '');

/**
 * Runs `operation` against the repository with the clone's own credentials. If that fails for a GitHub repository,
 * retries with the GitHub login from the environment.
 */
export async function withRemote<T>(
  { env }: Pick<ProcessContext, 'env'>,
  repository: Repository,
  cloneRemote: RepositoryRemote | null,
  operation: (remote: GitRemote) => Promise<T>,
): Promise<T> {
  const url =
    repository.type === 'github'
      ? `${forgeAddress(env).url}/${formatRepository(repository)}.git`
      : formatRepository(repository);
  try {
    return await operation({ url: cloneRemote?.url ?? url, authorization: null });
  } catch (error) {
    if (repository.type !== 'github' || !(error instanceof GitError)) throw error;
    const { createForgeResolver } = await import('../../forge/open.ts');
    const forge = (await createForgeResolver(env))(repository);
    if ('noAccess' in forge) throw error;
    return operation(await forge.remote());
  }
}

export const isRemoteError = (error: unknown): error is Error =>
  error instanceof GitError || error instanceof ForgeError;
