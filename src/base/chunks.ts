/** Streams of bytes, such as a download or the payloads of `Network.put` and `Network.get`. */
import { Readable } from 'node:stream';

export class TooLargeError extends Error {
  override readonly name = 'TooLargeError';
}

export const toChunks = (payload: string | Uint8Array): AsyncIterable<Uint8Array> =>
  Readable.from([Buffer.from(payload)]);

/** @throws TooLargeError during the iteration. */
export async function* limitBytes(chunks: AsyncIterable<Uint8Array>, maxBytes: number): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new TooLargeError('too large');
    yield chunk;
  }
}
