import { on } from 'node:events';
import type { Stream, StreamMessageEvent } from '@libp2p/interface';
import { decode, encode } from 'it-length-prefixed';
import { pipe } from 'it-pipe';
import { z } from 'zod';
import { messageOf } from '../../../base/exit.ts';
import { fromBytes, toBytes } from '../../../protocol/values/cbor.ts';
import { RefusedError } from '../network.ts';
import { drained } from './drained.ts';

/**
 * Transfers data that is larger than a frame. Each transfer has its own stream, so that it does not delay frames. First
 * comes a request, then the data in chunks from one side or the other. A `put` ends with an answer once the receiver
 * has stored everything:
 *
 *   put name, chunk…, end ─→ taken | reason          get name ─→ found | reason, chunk…, end
 *
 * If the receiver already has the data or does not want it, it answers a `put` early, and the sender stops. The sender
 * waits whenever the stream is full, so it is never faster than the receiver's disk.
 */
export const transferProtocol = '/issue-mesh/file/1';

const maxName = 200;
const maxChunk = 128 * 1024;
/** How many unread messages may wait before a stream is paused. Each has at most 64 KiB. */
const maxWaiting = 16;
/** A transfer without progress for this long is aborted. */
const idleMs = 20_000;

const requestSchema = z.object({ type: z.enum(['put', 'get']), name: z.string().min(1).max(maxName) });
const answerSchema = z.object({ ok: z.boolean(), reason: z.string().max(500) });

type Chunks = AsyncIterable<Uint8Array>;

/** Handles the requests of other peers. */
export interface TransferHandler {
  /** Resolves once the data is stored. The reason of a rejection is sent to the sender. */
  onPut(name: string, chunks: Chunks): Promise<void>;
  /** Null if it is not here. */
  onGet(name: string): Promise<Chunks | null>;
}

/** Answers one request. Never rejects, because the sender notices a broken stream itself. */
export async function serveTransfer(stream: Stream, handler: TransferHandler): Promise<void> {
  const wire = new Wire(stream);
  try {
    const request = requestSchema.parse(await wire.next());
    if (request.type === 'put') {
      await wire.sendObject(await tried(() => handler.onPut(request.name, wire.rest())));
    } else {
      const found = await handler.onGet(request.name);
      await wire.sendObject({ ok: found !== null, reason: found === null ? 'not here' : '' });
      if (found !== null) await wire.sendAll(found);
    }
    await stream.close();
  } catch (error) {
    stream.abort(new Error(messageOf(error)));
  } finally {
    wire.end();
  }
}

/** Sends a copy. Resolves once the receiver has stored it. @throws if it has not. */
export async function put(stream: Stream, name: string, chunks: Chunks): Promise<void> {
  const wire = new Wire(stream);
  try {
    await wire.sendObject({ type: 'put', name });
    const answering = wire.next();
    const sending = wire.sendAll(chunks).then(() => stream.close());
    for (const one of [answering, sending]) one.catch(() => {});
    const isSent = await Promise.race([sending.then(() => true), answering.then(() => false)]);
    const answer = answerSchema.parse(await answering);
    if (!isSent) stream.abort(new Error('answered before the end'));
    if (!answer.ok) throw new Error(answer.reason);
  } catch (error) {
    stream.abort(new Error(messageOf(error)));
    throw error;
  } finally {
    wire.end();
  }
}

/** Fetches a copy, chunk by chunk. @throws if the other peer does not have it or the stream breaks. */
export async function* get(stream: Stream, name: string): AsyncGenerator<Uint8Array> {
  const wire = new Wire(stream);
  try {
    await wire.sendObject({ type: 'get', name });
    await stream.close();
    const answer = answerSchema.parse(await wire.next());
    if (!answer.ok) throw new RefusedError(answer.reason);
    yield* wire.rest();
  } catch (error) {
    stream.abort(new Error(messageOf(error)));
    throw error;
  } finally {
    wire.end();
  }
}

async function tried(action: () => Promise<void>): Promise<z.infer<typeof answerSchema>> {
  try {
    await action();
    return { ok: true, reason: '' };
  } catch (error) {
    return { ok: false, reason: messageOf(error).slice(0, 500) };
  }
}

/** Length-prefixed objects and chunks on one stream, with a timeout if there is no progress. */
class Wire {
  readonly #stream: Stream;
  readonly #incoming: AsyncIterator<Uint8Array>;
  #idle: NodeJS.Timeout;

  constructor(stream: Stream) {
    this.#stream = stream;
    this.#incoming = pipe(messagesOf(stream), (bytes) => decode(bytes, { maxDataLength: maxChunk }), subarrays);
    this.#idle = this.#watch();
  }

  async next(): Promise<unknown> {
    const { value, done } = await this.#incoming.next();
    this.#moved();
    if (done === true) throw new Error('the stream ended too early');
    return fromBytes(value);
  }

  /** An empty chunk marks the end. A stream that ends without one was interrupted. */
  async *rest(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const { value, done } = await this.#incoming.next();
      this.#moved();
      if (done === true) throw new Error('the stream was cut');
      if (value.length === 0) return;
      yield value;
    }
  }

  async sendObject(value: unknown): Promise<void> {
    await this.#send(toBytes(value));
  }

  async sendAll(chunks: Chunks): Promise<void> {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += maxChunk) await this.#send(chunk.subarray(at, at + maxChunk));
    }
    await this.#send(new Uint8Array());
  }

  end(): void {
    clearTimeout(this.#idle);
  }

  async #send(bytes: Uint8Array): Promise<void> {
    this.#stream.send(encode.single(bytes, { maxDataLength: maxChunk }));
    if (this.#stream.writableNeedsDrain) await drained(this.#stream);
    this.#moved();
  }

  #moved(): void {
    clearTimeout(this.#idle);
    this.#idle = this.#watch();
  }

  #watch(): NodeJS.Timeout {
    return setTimeout(() => this.#stream.abort(new Error('no progress for too long')), idleMs);
  }
}

/** The received messages, with backpressure: the stream's own iterator would buffer everything that the sender has. */
async function* messagesOf(stream: Stream): AsyncGenerator<StreamMessageEvent['data']> {
  const options = { close: ['end', 'close'], highWaterMark: maxWaiting, lowWaterMark: 1 };
  const events = on(stream as unknown as EventTarget, 'message', options) as AsyncIterable<[StreamMessageEvent]>;
  for await (const [{ data }] of events) yield data;
}

async function* subarrays(items: AsyncIterable<{ subarray(): Uint8Array }>): AsyncGenerator<Uint8Array> {
  for await (const item of items) yield item.subarray();
}
