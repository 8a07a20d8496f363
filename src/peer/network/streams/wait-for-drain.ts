import type { Stream } from '@libp2p/interface';

/**
 * Resolves when the stream can accept more data. Rejects if the stream closes. The stream's own `onDrain()` is
 * unusable: it always returns its first promise, so it waits only once.
 */
export function waitForDrain(stream: Stream): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const onDrain = (): void => resolve();
  const onClose = (): void => reject(new Error('the stream was closed'));
  stream.addEventListener('drain', onDrain);
  stream.addEventListener('close', onClose);
  return promise.finally(() => {
    stream.removeEventListener('drain', onDrain);
    stream.removeEventListener('close', onClose);
  });
}
