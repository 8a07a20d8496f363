import { ForgeError } from '../../github/api/errors.ts';
import type { RepositoryName } from '../../github/api/github.ts';
import { factsOf, type PullClient } from '../../github/follow-up/client.ts';
import { digestOf } from '../../github/follow-up/overview.ts';
import type { PeerService } from '../../peer/service.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { type PullFacts, watchKeyOf } from '../../protocol/watch.ts';
import type { WatchedIssues } from './watched-issues.ts';

/**
 * Tells the mesh what became of the pull requests that this PC has opened in repositories that nobody watches. So people
 * see what is merged, although no PC looks after it. @throws ForgeError if GitHub does not answer.
 */
export async function tellUnwatched(
  service: PeerService,
  issues: Pick<WatchedIssues, 'ownPulls' | 'tellPulls'>,
  client: PullClient,
  now: () => WallMs,
): Promise<void> {
  for (const repository of unwatched(service)) {
    const facts: PullFacts[] = [];
    const own = issues.ownPulls(repository).filter(({ task, told }) => {
      const worker = task && service.view().task(task)?.state.attempts.at(-1)?.worker;
      return worker === service.self && told?.state !== 'merged';
    });
    const rows = await client.overview(
      repository,
      own.map(({ number }) => number),
    );
    for (const { number, told } of rows === null ? [] : own) {
      const row = rows?.get(number);
      const digest = row && digestOf(number, row, 'unwatched', now());
      if (digest !== undefined && told?.digest === digest) {
        facts.push({ ...told, at: now() });
        continue;
      }
      try {
        const found = factsOf(repository, number, await client.read(repository, number, () => false), [], now());
        facts.push(digest === undefined || found.checks === 'running' ? found : { ...found, digest });
      } catch (error) {
        if (!(error instanceof ForgeError) || error.status === null) throw error;
        // The repository is gone, or this login may not read it any more. Each further refusal would cost rate limit.
        if (error.code !== 'network') break;
      }
    }
    if (facts.length > 0) await issues.tellPulls(facts);
  }
}

function unwatched(service: PeerService): Iterable<RepositoryName> {
  const view = service.view();
  const found = new Map<string, RepositoryName>();
  for (const { task } of view.tasks()) {
    const { repository } = task.body;
    if (repository.type === 'github') found.set(watchKeyOf(repository), repository);
  }
  for (const { key, watch } of view.watches()) {
    found.delete(key);
    // Those who watch it under its new name look after these, too.
    if (watch.formerly !== undefined) found.delete(watch.formerly);
  }
  return found.values();
}
