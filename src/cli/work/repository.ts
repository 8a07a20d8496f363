import { realpath } from 'node:fs/promises';
import { parseRepository } from '../../agents/intake/repository.ts';
import { GitError, type GitRemote, redact } from '../../git/git.ts';
import { type LocalClone, localClone, remotesOf } from '../../git/local/clone.ts';
import { ForgeError } from '../../github/api/errors.ts';
import { gitHubSettings } from '../../github/api/settings.ts';
import { type Repository, repositoryText } from '../../protocol/record.ts';
import type { HostId } from '../../protocol/values/ids.ts';
import type { Context } from '../context.ts';

/** How a clone knows a repository. `remote` is null if the clone is that repository itself. */
export interface RepositoryRemote {
  readonly remote: string | null;
  readonly url: string;
}

/** Null if it is a clone of another repository. */
export async function linkTo(
  repository: Repository,
  clone: LocalClone,
  { env }: Pick<Context, 'env'>,
): Promise<RepositoryRemote | null> {
  if (
    repository.type === 'path' &&
    (await localClone(await realpath(repository.path).catch(() => '/')))?.commonDir === clone.commonDir
  )
    return { remote: null, url: repository.path };
  const here = { cwd: clone.root, env, host: '' as HostId };
  for (const { name, url } of await remotesOf(clone)) {
    const other = await parseRepository(url.startsWith('http') ? redact(url) : url, here).catch(() => null);
    if (other !== null && identityOf(other) === identityOf(repository))
      return { remote: name, url: other.type === 'path' ? other.path : url };
  }
  return null;
}

/** The same for the https and ssh addresses of one repository. */
const identityOf = (repository: Repository): string =>
  repository.type === 'path'
    ? repository.path
    : repositoryText(repository)
        .toLowerCase()
        .replace(/^(?:\w+:\/\/)?(?:[^@/]+@)?([^:/]+)(?::\d+\/|[:/])/, '$1/')
        .replace(/(?:\.git)?\/?$/, '');

/** Asks the repository as the person's clone does, and if that fails, with the GitHub login of this shell. */
export async function askRemote<T>(
  { env }: Pick<Context, 'env'>,
  repository: Repository,
  link: RepositoryRemote | null,
  ask: (remote: GitRemote) => Promise<T>,
): Promise<T> {
  const url =
    repository.type === 'github'
      ? `${gitHubSettings(env).serverUrl}/${repositoryText(repository)}.git`
      : repositoryText(repository);
  try {
    return await ask({ url: link?.url ?? url, authorization: null });
  } catch (error) {
    if (repository.type !== 'github' || !(error instanceof GitError)) throw error;
    const { createForgeFor } = await import('../../agents/forge/select.ts');
    const forge = createForgeFor(env)(repository);
    if ('noAccess' in forge) throw error;
    return ask(await forge.remote());
  }
}

export const isRemoteError = (error: unknown): error is Error =>
  error instanceof GitError || error instanceof ForgeError;
