import { ForgeError } from '../../forge/errors.ts';
import type { RepositoryName } from '../../forge/github/api/github.ts';
import { pullDigestOf } from '../../forge/github/pulls/overview.ts';
import { type PullClient, toPullStatus } from '../../forge/github/reviews.ts';
import type { PeerService } from '../../peer/service.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watch.ts';
import { underCurrentNames } from './renamed-view.ts';
import type { WatchedIssues } from './watched-issues.ts';

/**
 * Polls the pull requests that this PC opened in unwatched repositories, and broadcasts their state to the mesh.
 * Without this poll, users would not see merges in those repositories.
 * @throws ForgeError if GitHub does not answer.
 */
export async function reportUnwatchedPulls(
  service: PeerService,
  issues: Pick<WatchedIssues, 'listMeshPulls' | 'broadcastPulls'>,
  client: PullClient,
  now: () => WallMs,
): Promise<void> {
  for (const repository of listUnwatchedRepositories(service)) {
    const updates: PullRequestStatus[] = [];
    const pullsOpenedByThisPc = issues.listMeshPulls(repository).filter(({ task, lastStatus }) => {
      const worker = task && service.view().task(task)?.state.attempts.at(-1)?.worker;
      return worker === service.self && lastStatus?.state !== 'merged';
    });
    const fingerprintByNumber = await client.fetchFingerprints(
      repository,
      pullsOpenedByThisPc.map(({ number }) => number),
    );
    for (const { number, lastStatus } of fingerprintByNumber === null ? [] : pullsOpenedByThisPc) {
      const fingerprint = fingerprintByNumber?.get(number);
      const digest = fingerprint && pullDigestOf(number, fingerprint, 'unwatched', now());
      if (digest !== undefined && lastStatus?.digest === digest) {
        updates.push({ ...lastStatus, at: now() });
        continue;
      }
      try {
        const currentStatus = toPullStatus(
          repository,
          number,
          await client.fetchPull(repository, number, () => false),
          [],
          now(),
        );
        updates.push(
          digest === undefined || currentStatus.checks === 'running' ? currentStatus : { ...currentStatus, digest },
        );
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

function listUnwatchedRepositories(service: PeerService): Iterable<RepositoryName> {
  const view = service.view();
  const repositories = new Map<string, RepositoryName>();
  for (const { task } of underCurrentNames(view).tasks()) {
    const { repository } = task.body;
    if (repository.type === 'github') repositories.set(watchKeyOf(repository), repository);
  }
  for (const { key } of view.watches()) repositories.delete(key);
  return repositories.values();
}
