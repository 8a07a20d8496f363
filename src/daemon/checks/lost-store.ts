import PQueue from 'p-queue';
import { spawnJob } from '../../base/supervisor.ts';
import type { WatchService } from '../../peer/control/watches.ts';
import type { Home } from '../../peer/home/home.ts';
import { findWatchGapStart, recordWatches } from '../../peer/home/store-loss.ts';
import type { PeerService } from '../../peer/service.ts';
import { wallMs } from '../../protocol/values/ids.ts';

/** Keeps the copy of the watches' names current, so that a lost store can name them. Returns a function that stops. */
export function trackWatches(home: Home, service: Pick<PeerService, 'view' | 'subscribe'>): () => void {
  const record = (): Promise<void> => {
    const view = service.view();
    const names = view.watches().map(({ watch }) => `${watch.owner}/${watch.name}`);
    return recordWatches(home, names.toSorted(), view.peers().length > 1);
  };
  // One at a time, so that an older list never replaces a newer one.
  const writes = new PQueue({ concurrency: 1 });
  const schedule = (): void => spawnJob('saving the names of the watched repositories', () => writes.add(record));
  schedule();
  return service.subscribe(({ type }) => (type === 'watches' || type === 'peer-up' ? schedule() : undefined));
}

/** Lets a watch that replaces a lost one begin at the loss, so that the labels and commands since then count. */
export const resumingLostWatches = (watches: WatchService, home: Home): WatchService => ({
  ...watches,
  prepare: async (request, existing) => {
    const { watch, notes } = await watches.prepare(request, existing);
    const gapStart = existing === null ? findWatchGapStart(home, `${watch.owner}/${watch.name}`) : undefined;
    if (gapStart === undefined) return { watch, notes };
    return {
      watch: { ...watch, since: wallMs(Math.min(watch.since, gapStart)) },
      notes: ['labels and commands from after the loss of the store start work now, without --backlog', ...notes],
    };
  },
});
