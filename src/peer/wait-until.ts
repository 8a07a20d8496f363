import type { PeerService } from './service.ts';

/** Waits until the condition holds or `timeoutMs` passes, checking after each peer event. Returns whether it holds. */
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
