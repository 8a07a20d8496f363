import type { Log } from '../peer/driver.ts';
import type { PeerService } from '../peer/service.ts';
import { keepAwake } from '../sandbox/processes/keep-awake.ts';

/** Keeps this PC awake while an attempt runs here. */
export function keepAwakeForWork(service: Pick<PeerService, 'subscribe'>, log: Log): void {
  const running = new Set<string>();
  let letSleep: (() => void) | null = null;
  service.subscribe((event) => {
    if (event.type !== 'attempt-started' && event.type !== 'attempt-ended') return;
    const attempt = `${event.task} ${event.attempt}`;
    if (event.type === 'attempt-started') running.add(attempt);
    else running.delete(attempt);
    if (running.size > 0) {
      letSleep ??= keepAwake(() => log('debug', 'keep-awake', { reason: 'nothing here can keep this PC awake' }));
    } else {
      letSleep?.();
      letSleep = null;
    }
  });
}
