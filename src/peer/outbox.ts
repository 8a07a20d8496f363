import { encodeMessage, joinIntoFrame } from '../protocol/codec.ts';
import type { Message } from '../protocol/messages.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';

const frameHeaderBytes = 5;

/** Buffers outgoing messages in order and per recipient, so that several messages can share one network frame. */
export class Outbox {
  readonly #byPeer = new Map<PeerId, Message[]>();

  add(to: PeerId, message: Message): void {
    const messages = this.#byPeer.get(to);
    if (messages === undefined) this.#byPeer.set(to, [message]);
    else messages.push(message);
  }

  /** Sends all buffered messages. A message with several recipients is encoded only once. */
  flush(send: (to: PeerId, frame: Uint8Array) => void): void {
    const encodingCache = new Map<Message, Uint8Array>();
    const encodeCached = (message: Message): Uint8Array =>
      encodingCache.getOrInsertComputed(message, () => encodeMessage(message));
    for (const [to, messages] of this.#byPeer) {
      for (const group of splitIntoFrames(messages.map(encodeCached))) send(to, joinIntoFrame(group));
    }
    this.#byPeer.clear();
  }
}

/** Groups the messages, in order, into as few frames as the limits allow. An oversized message gets its own frame. */
function splitIntoFrames(messages: readonly Uint8Array[]): readonly (readonly Uint8Array[])[] {
  const frames: Uint8Array[][] = [[]];
  let frameBytes = frameHeaderBytes;
  for (const message of messages) {
    const currentFrame = frames.at(-1) ?? [];
    const isFull = frameBytes + message.length > Limits.batch || currentFrame.length >= Limits.messagesPerFrame;
    if (currentFrame.length > 0 && isFull) {
      frames.push([message]);
      frameBytes = frameHeaderBytes + message.length;
    } else {
      currentFrame.push(message);
      frameBytes += message.length;
    }
  }
  return frames;
}
