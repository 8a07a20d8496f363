import { hash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { IdentitySource } from '../../agents/context/identity.ts';
import { isFolder } from '../../base/files/inspect.ts';
import type { Environment, ProcessContext } from '../../base/process-context.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { findLocalClone, type LocalClone } from '../../git/local/clone.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import { locateHome } from '../../peer/home/home.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import { findRemoteFor, type RepositoryRemote } from './repository.ts';

export interface UserClone {
  readonly clone: LocalClone;
  readonly remote: RepositoryRemote;
}

/**
 * Remembers the current folder if it is the user's clone of `repository`. Their git identity may depend on that folder,
 * and the peer needs it long after this command has ended.
 */
export async function rememberClone(
  { cwd, env }: Pick<ProcessContext, 'cwd' | 'env'>,
  repository: Repository,
): Promise<UserClone | null> {
  const found = await findCloneOf([repository], cwd, env);
  if (found === null) return null;
  await mkdir(locateHome(env).clones, { recursive: true, mode: 0o700 });
  await writeAtomically(pointerPath(repository, env), found.clone.root);
  return found;
}

/**
 * Returns the user's clone of the repository, or else the addresses that such a clone would have. After a rename, the
 * clone is remembered under a former name, and its remote may have any of the names.
 */
export async function findIdentitySource(names: RepositoryNames, env: Environment): Promise<IdentitySource> {
  const [repository] = names;
  // A folder has a configuration of its own, even if the user has another clone of its origin.
  for (const remembered of repository.type === 'path' ? [repository] : names) {
    const folder = await tryReadFile(pointerPath(remembered, env));
    const found = folder === null ? null : await findCloneOf(names, folder, env);
    if (found !== null) return { clone: found.clone.root };
  }
  const name = formatRepository(repository);
  if (repository.type !== 'github') return { remoteUrls: [name] };
  const { url } = forgeAddress(env);
  const login = `git@${URL.parse(url)?.hostname}`;
  return { remoteUrls: [`${url}/${name}.git`, `${login}:${name}.git`, `ssh://${login}/${name}.git`] };
}

async function findCloneOf(names: RepositoryNames, folder: string, env: Environment): Promise<UserClone | null> {
  const clone = isFolder(folder) ? await findLocalClone(folder) : null;
  if (clone === null) return null;
  for (const repository of names) {
    const remote = await findRemoteFor(repository, clone, { env });
    if (remote !== null) return { clone, remote };
  }
  return null;
}

const pointerPath = (repository: Repository, env: Environment): string =>
  join(locateHome(env).clones, hash('sha256', formatRepository(repository).toLowerCase()));
