import { spawnJob } from '../../base/supervisor.ts';
import type { Home } from '../../peer/home/home.ts';
import { recordWatches } from '../../peer/home/store-loss.ts';
import type { PeerService } from '../../peer/service.ts';

/** Keeps the copy of the watches' names current, so that a lost store can name them. Returns a function that stops. */
export function trackWatches(home: Home, service: Pick<PeerService, 'view' | 'subscribe'>): () => void {
  const record = (): Promise<void> => {
    const view = service.view();
    const names = view.watches().map(({ watch }) => `${watch.owner}/${watch.name}`);
    return recordWatches(home, names.toSorted(), view.peers().length > 1);
  };
  // One at a time, so that an older list never replaces a newer one.
  let last = Promise.resolve();
  const schedule = (): void => {
    last = last.then(record, record);
    spawnJob('saving the names of the watched repositories', () => last);
  };
  schedule();
  return service.subscribe(({ type }) => (type === 'watches' || type === 'peer-up' ? schedule() : undefined));
}
