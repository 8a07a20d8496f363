import type { PeerService } from './service.ts';

/**
 * Waits until `condition` is true or `timeoutMs` has passed, and returns the final value of `condition`. Checks the
 * condition after each peer event.
 */
export async function waitUntil(
  service: Pick<PeerService, 'subscribe'>,
  condition: () => boolean,
  timeoutMs: number,
): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const unsubscribe = service.subscribe(() => {
    if (condition()) resolve();
  });
  const timer = setTimeout(resolve, timeoutMs);
  if (!condition()) await promise;
  clearTimeout(timer);
  unsubscribe();
  return condition();
}
