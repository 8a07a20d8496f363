import { hash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { IdentitySource } from '../../agents/context/identity.ts';
import { isFolder } from '../../base/files/inspect.ts';
import type { Environment, ProcessContext } from '../../base/process-context.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { findLocalClone } from '../../git/local/clone.ts';
import { tryReadFile, writeAtomically } from '../../peer/home/files.ts';
import { locateHome } from '../../peer/home/home.ts';
import { formatRepository, type Repository } from '../../protocol/task/repository.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import { findRemoteFor } from './repository.ts';

/**
 * Remembers the current folder if it is the user's clone of `repository`. Their git identity may depend on that folder,
 * and the peer needs it long after this command has ended.
 */
export async function rememberClone(
  { cwd, env }: Pick<ProcessContext, 'cwd' | 'env'>,
  repository: Repository,
): Promise<void> {
  const root = await findCloneOf([repository], cwd, env);
  if (root === null) return;
  await mkdir(locateHome(env).clones, { recursive: true, mode: 0o700 });
  await writeAtomically(pointerPath(repository, env), root);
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
    const clone = folder === null ? null : await findCloneOf(names, folder, env);
    if (clone !== null) return { clone };
  }
  const name = formatRepository(repository);
  if (repository.type !== 'github') return { remoteUrls: [name] };
  const { url } = forgeAddress(env);
  const login = `git@${URL.parse(url)?.hostname}`;
  return { remoteUrls: [`${url}/${name}.git`, `${login}:${name}.git`, `ssh://${login}/${name}.git`] };
}

async function findCloneOf(names: RepositoryNames, folder: string, env: Environment): Promise<string | null> {
  const clone = isFolder(folder) ? await findLocalClone(folder) : null;
  if (clone === null) return null;
  for (const repository of names) if ((await findRemoteFor(repository, clone, { env })) !== null) return clone.root;
  return null;
}

const pointerPath = (repository: Repository, env: Environment): string =>
  join(locateHome(env).clones, hash('sha256', formatRepository(repository).toLowerCase()));
