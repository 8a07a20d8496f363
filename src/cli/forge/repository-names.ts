import type { ControlClient } from '../../peer/control/client.ts';
import { type ForgeIdentity, namesOf, type RepositoryNames } from '../../protocol/repository-names.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import { serverHashOf, type WatchKey } from '../../protocol/watch.ts';

/** Returns the repository's current and former names. Only a running peer knows the watches, which record them. */
export async function fetchNames(
  client: ControlClient,
  repository: Repository,
  identity?: ForgeIdentity,
): Promise<RepositoryNames> {
  if (repository.type !== 'github' || !(await client.isPeerRunning())) return namesOf(repository, [], identity);
  const watches = (await client.call('watches')).watches.map(({ repository: slug, formerly, earlier }) => {
    const [owner = '', name = ''] = slug.split('/');
    const formerNames = { formerly: formerly as WatchKey | undefined, earlier: earlier as WatchKey[] | undefined };
    return { watch: { owner, name, server: serverHashOf(repository.server), ...formerNames } };
  });
  return namesOf(repository, watches, identity);
}
