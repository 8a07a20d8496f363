import type { Environment } from '../../base/process-context.ts';
import { withServer } from '../../forge/http/address.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { RepositoryNames } from '../../protocol/watching/repository-names.ts';
import { RepositoryError } from '../intake/errors.ts';
import { readOriginRepository } from '../intake/repository.ts';

/**
 * Returns the names under which to look for a repository's settings. A folder has its own path first, and then the
 * names of the repository that it was cloned from. `namesOf` adds the former names of a repository on the forge.
 */
export async function readNamesWithOrigin(
  repository: Repository,
  env: Environment,
  namesOf: (repository: Repository) => RepositoryNames | Promise<RepositoryNames>,
): Promise<RepositoryNames> {
  if (repository.type !== 'path') return namesOf(repository);
  const origin = await readOriginRepository(repository.path, { env, host: repository.host }).catch((error: unknown) =>
    error instanceof RepositoryError ? null : Promise.reject(error),
  );
  if (origin === null) return [repository];
  return [repository, ...(await namesOf(withServer({ repository: origin }, env).repository))];
}
