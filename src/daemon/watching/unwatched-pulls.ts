import { ForgeError } from '../../github/api/errors.ts';
import type { RepositoryName } from '../../github/api/github.ts';
import { type PullClient, toPullView } from '../../github/follow-up/client.ts';
import { digestOf } from '../../github/follow-up/overview.ts';
import type { PeerService } from '../../peer/service.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watch.ts';
import type { WatchedIssues } from './watched-issues.ts';

/**
 * Reports to the mesh the state of the pull requests that this PC opened in unwatched repositories. Users then see
 * merges there too.
 * @throws ForgeError if GitHub does not answer.
 */
export async function reportUnwatchedPulls(
  service: PeerService,
  issues: Pick<WatchedIssues, 'ownPulls' | 'broadcastPulls'>,
  client: PullClient,
  now: () => WallMs,
): Promise<void> {
  for (const repository of unwatchedRepositories(service)) {
    const updates: PullRequestStatus[] = [];
    const openedHere = issues.ownPulls(repository).filter(({ task, told }) => {
      const worker = task && service.view().task(task)?.state.attempts.at(-1)?.worker;
      return worker === service.self && told?.state !== 'merged';
    });
    const rows = await client.overview(
      repository,
      openedHere.map(({ number }) => number),
    );
    for (const { number, told } of rows === null ? [] : openedHere) {
      const row = rows?.get(number);
      const digest = row && digestOf(number, row, 'unwatched', now());
      if (digest !== undefined && told?.digest === digest) {
        updates.push({ ...told, at: now() });
        continue;
      }
      try {
        const current = toPullView(repository, number, await client.read(repository, number, () => false), [], now());
        updates.push(digest === undefined || current.checks === 'running' ? current : { ...current, digest });
      } catch (error) {
        if (!(error instanceof ForgeError) || error.status === null) throw error;
        // The repository is gone or no longer readable. Skip its other pull requests, because each failure counts
        // against the rate limit.
        if (error.code !== 'network') break;
      }
    }
    if (updates.length > 0) await issues.broadcastPulls(updates);
  }
}

function unwatchedRepositories(service: PeerService): Iterable<RepositoryName> {
  const view = service.view();
  const repositories = new Map<string, RepositoryName>();
  for (const { task } of view.tasks()) {
    const { repository } = task.body;
    if (repository.type === 'github') repositories.set(watchKeyOf(repository), repository);
  }
  for (const { key, watch } of view.watches()) {
    repositories.delete(key);
    // The watch under the repository's new name also covers pull requests under the former name.
    if (watch.formerly !== undefined) repositories.delete(watch.formerly);
  }
  return repositories.values();
}
