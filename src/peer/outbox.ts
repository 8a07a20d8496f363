import { encodeMessage, joinIntoFrame } from '../protocol/codec.ts';
import type { Message } from '../protocol/messages.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';

/** Bytes reserved for the CBOR array header of a frame. */
const frameHeaderBytes = 5;

/** Buffers the outgoing messages of one batch of steps, in order and per recipient, so that they can share a frame. */
export class Outbox {
  readonly #byPeer = new Map<PeerId, Message[]>();

  add(to: PeerId, message: Message): void {
    const messages = this.#byPeer.get(to);
    if (messages === undefined) this.#byPeer.set(to, [message]);
    else messages.push(message);
  }

  /** Sends all buffered messages. A message with several recipients is encoded only once. */
  flush(send: (to: PeerId, frame: Uint8Array) => void): void {
    const encoded = new Map<Message, Uint8Array>();
    const encodeCached = (message: Message): Uint8Array => {
      const bytes = encoded.get(message) ?? encodeMessage(message);
      encoded.set(message, bytes);
      return bytes;
    };
    for (const [to, messages] of this.#byPeer) {
      for (const group of splitIntoFrames(messages.map(encodeCached))) send(to, joinIntoFrame(group));
    }
    this.#byPeer.clear();
  }
}

/** Groups the messages, in order, into as few frames as the limits allow. An oversized message gets its own frame. */
function splitIntoFrames(messages: readonly Uint8Array[]): readonly (readonly Uint8Array[])[] {
  const frames: Uint8Array[][] = [[]];
  let bytes = frameHeaderBytes;
  for (const message of messages) {
    const currentFrame = frames.at(-1) ?? [];
    const isFull = bytes + message.length > Limits.batch || currentFrame.length >= Limits.messagesPerFrame;
    if (currentFrame.length > 0 && isFull) {
      frames.push([message]);
      bytes = frameHeaderBytes + message.length;
    } else {
      currentFrame.push(message);
      bytes += message.length;
    }
  }
  return frames;
}
