import type { ControlClient } from '../../peer/control/client.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import { type ForgeIdentity, namesOf, type RepositoryNames } from '../../protocol/watching/repository-names.ts';
import { serverHashOf, type WatchKey } from '../../protocol/watching/watch.ts';

/** Returns the repository's current and former names. Only a running peer knows the watches, which record them. */
export async function fetchNames(
  client: ControlClient,
  repository: Repository,
  identity?: ForgeIdentity,
): Promise<RepositoryNames> {
  if (repository.type !== 'github' || !(await client.isPeerRunning())) return namesOf(repository, [], identity);
  return namesOf(repository, await fetchNamedWatches(client, repository.server), identity);
}

/** Returns the current and former names of each repository that the running peer watches. */
export async function fetchWatchedNames(client: ControlClient): Promise<readonly RepositoryNames[]> {
  const watches = await fetchNamedWatches(client, undefined);
  return watches.map(({ watch: { owner, name } }) => namesOf({ type: 'github', owner, name }, watches));
}

async function fetchNamedWatches(client: ControlClient, server: string | undefined) {
  return (await client.call('watches')).watches.map(({ repository: slug, formerly, earlier }) => {
    const [owner = '', name = ''] = slug.split('/');
    const formerNames = { formerly: formerly as WatchKey | undefined, earlier: earlier as WatchKey[] | undefined };
    return { watch: { owner, name, server: serverHashOf(server), ...formerNames } };
  });
}
