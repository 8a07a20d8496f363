import { ForgeError, nullIfInaccessible } from '../../forge/errors.ts';
import type { RepositoryName } from '../../forge/names.ts';
import type { ForgeRepository, ForgeServer } from '../../forge/server.ts';
import type { PeerService } from '../../peer/service.ts';
import { baseDigits } from '../../protocol/checks.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { watchKeyOf } from '../../protocol/watching/watch.ts';
import { readOpenPull } from '../../watch/follow-up/open-pull.ts';
import { isVerdictCurrent } from '../../watch/follow-up/plan/recheck.ts';
import { PullPoller } from '../../watch/follow-up/pull-poller.ts';
import type { PullTasks } from '../../watch/follow-up/pull-tasks.ts';
import { underCurrentNames } from '../../watch/mesh/renamed.ts';

/**
 * Returns a function that polls the pull requests that this PC opened in unwatched repositories. Without it, users
 * would not see merges there. The function throws ForgeError if the forge does not answer.
 */
export function unwatchedPullsPoll(
  service: PeerService,
  pullTasks: Pick<PullTasks, 'listMeshPulls' | 'broadcastPulls' | 'findWork'>,
  server: ForgeServer,
  now: () => WallMs,
): () => Promise<void> {
  const known = new Map<string, { readonly forge: ForgeRepository; readonly poller: PullPoller }>();
  return async () => {
    for (const [key, repository] of findUnwatchedRepositories(service, server)) {
      const pulls = pullTasks.listMeshPulls(repository).filter(({ task, lastStatus }) => {
        const worker = task && service.view().task(task)?.state.attempts.at(-1)?.worker;
        return worker === service.self && lastStatus?.state !== 'merged';
      });
      if (pulls.length === 0) continue;
      const forge = known.get(key)?.forge ?? server.repository(repository);
      const poller = known.get(key)?.poller ?? new PullPoller(forge, pullTasks, now);
      known.set(key, { forge, poller });
      await poller.poll(pulls, ({ number }) => ({
        ownState: ({ head, baseTip }) => [
          'unwatched',
          isVerdictCurrent(pullTasks.findWork(repository, number, head), baseTip),
        ],
        onOpen: async (read, fingerprint) => {
          const pull = await readOpenPull(forge, read, now());
          const baseTip = fingerprint?.baseTip ?? (await nullIfInaccessible(forge.host.findBranch(pull.base)))?.commit;
          return {
            pull,
            isIdle: pull.checks.every(({ state }) => state !== 'running' && state !== 'waiting'),
            ...(baseTip && { base: baseTip.slice(0, baseDigits) }),
            ...((pull.isDraft || pull.isMergeable === false) && { merge: pull.isDraft ? 'draft' : 'conflict' }),
          };
        },
        onError: (error) => {
          if (!(error instanceof ForgeError) || error.status === null) throw error;
          // Otherwise the repository is gone or no longer readable, and each failure counts against the rate limit.
          return error.code === 'network';
        },
      }));
    }
  };
}

function findUnwatchedRepositories(service: PeerService, server: ForgeServer): ReadonlyMap<string, RepositoryName> {
  const view = service.view();
  const repositories = new Map<string, RepositoryName>();
  for (const { task } of underCurrentNames(view, server.id).tasks()) {
    const { repository } = task.body;
    if (repository.type === 'github') repositories.set(watchKeyOf(repository), repository);
  }
  for (const { key } of view.watches()) repositories.delete(key);
  return repositories;
}
