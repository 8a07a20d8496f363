import type { Log } from '../peer/driver.ts';
import type { PeerService } from '../peer/service.ts';
import { keepAwake } from '../sandbox/processes/keep-awake.ts';

/** Prevents system sleep while any attempt runs on this PC. */
export function keepAwakeForWork(service: Pick<PeerService, 'subscribe'>, log: Log): void {
  const runningAttempts = new Set<string>();
  let releaseWakeLock: (() => void) | null = null;
  service.subscribe((event) => {
    if (event.type !== 'attempt-started' && event.type !== 'attempt-ended') return;
    const attempt = `${event.task} ${event.attempt}`;
    if (event.type === 'attempt-started') runningAttempts.add(attempt);
    else runningAttempts.delete(attempt);
    if (runningAttempts.size > 0) {
      releaseWakeLock ??= keepAwake(() =>
        log('debug', 'keep-awake', { reason: 'nothing here can keep this PC awake' }),
      );
    } else {
      releaseWakeLock?.();
      releaseWakeLock = null;
    }
  });
}
