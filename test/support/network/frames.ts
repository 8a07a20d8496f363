import { type Decoded, decodeMessage, encodeMessage, joinIntoFrame, splitFrame } from '../../../src/protocol/codec.ts';
import type { Message } from '../../../src/protocol/messages.ts';
import type { WallMs } from '../../../src/protocol/values/ids.ts';

export const encodeFrame = (messages: readonly Message[]): Uint8Array => joinIntoFrame(messages.map(encodeMessage));

export interface DecodedFrame {
  readonly messages: readonly Message[];
  /** One reason for each skipped message. */
  readonly rejected: readonly string[];
}

/** Decodes a frame at once, as a peer with this codec does in steps. Skips malformed messages. */
export const frameDecoderOf =
  (codec: { readonly splitFrame: typeof splitFrame; readonly decodeMessage: typeof decodeMessage }) =>
  (bytes: Uint8Array, now: WallMs): Decoded<DecodedFrame> => {
    const frame = codec.splitFrame(bytes);
    if (!frame.ok) return frame;
    const decoded = frame.value.map((item) => codec.decodeMessage(item, now));
    const messages = decoded.flatMap((item) => (item.ok ? [item.value] : []));
    return { ok: true, value: { messages, rejected: decoded.flatMap((item) => (item.ok ? [] : [item.reason])) } };
  };

export const decodeFrame = frameDecoderOf({ splitFrame, decodeMessage });
