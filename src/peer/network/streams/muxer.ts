import type { StreamMuxerFactory } from '@libp2p/interface';
import { yamux } from '@libp2p/yamux';

/** A yamux frame header. Its flags can also open or close a stream. */
interface YamuxHeader {
  readonly type: number;
  readonly flag: number;
  readonly streamID: number;
  readonly length: number;
}

interface FrameSender {
  sendFrame(header: YamuxHeader, data?: unknown): boolean;
}

const windowUpdateType = 1;
/**
 * Window updates are deferred until they reach this size. The sender's window is at least 256 KiB, so the delay never
 * blocks it.
 */
const minWindowUpdateBytes = 64 * 1024;

/**
 * Creates the yamux muxer. The window size limits how much data a paused stream buffers. Keep the window below 4 MiB:
 * libp2p closes a stream that buffers that much.
 */
export function createMuxer(): () => StreamMuxerFactory {
  const create = yamux({ streamOptions: { maxStreamWindowSize: 1024 * 1024 } });
  return () => {
    const factory = create();
    const createStreamMuxer = factory.createStreamMuxer.bind(factory);
    factory.createStreamMuxer = (connection) => {
      const streamMuxer = createStreamMuxer(connection);
      coalesceWindowUpdates(streamMuxer as unknown as FrameSender);
      return streamMuxer;
    };
    return factory;
  };
}

/**
 * Coalesces window updates. By default, yamux answers every frame with a window update in a separate packet, which
 * doubles the cost of a short message.
 */
function coalesceWindowUpdates(streamMuxer: FrameSender): void {
  const deferredBytes = new Map<number, number>();
  const send = streamMuxer.sendFrame.bind(streamMuxer);
  streamMuxer.sendFrame = (header, data) => {
    const { type, flag, streamID, length } = header;
    if (type !== windowUpdateType) return send(header, data);
    const total = length + (deferredBytes.get(streamID) ?? 0);
    const shouldDefer = flag === 0 && total < minWindowUpdateBytes;
    if (shouldDefer) deferredBytes.set(streamID, total);
    else deferredBytes.delete(streamID);
    return shouldDefer || send({ ...header, length: total });
  };
}
