/**
 * What the two ends of the relay send each other. A connection carries one program. Each frame has a type of one byte,
 * the length of its payload in four, and the payload.
 */
import type { Socket } from 'node:net';

/** The client sends `start`, and then `stdin`, of which an empty one means its end. The server sends the others. */
const frameTypes = ['start', 'stdin', 'stdout', 'stderr', 'exit'] as const;
type FrameType = (typeof frameTypes)[number];
const headerBytes = 5;

/** The payload of `start`, as JSON. */
export interface StartRequest {
  readonly file: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  /** For each standard stream, the file that the caller has given it, or null for a pipe. */
  readonly streamFiles: readonly (string | null)[];
}

/** A variable with this prefix means nothing beside the login. The started program gets it without the prefix. */
export const relayedPrefix = 'ISSUE_MESH_RELAYED_';

/** Returns false if the socket's buffer is full. */
export function sendFrame(socket: Socket, type: FrameType, payload: Buffer): boolean {
  const header = Buffer.alloc(headerBytes, frameTypes.indexOf(type));
  header.writeUInt32BE(payload.length, 1);
  return socket.write(Buffer.concat([header, payload]));
}

export function readFrames(socket: Socket, onFrame: (type: FrameType | undefined, payload: Buffer) => void): void {
  let pending = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= headerBytes) {
      const end = headerBytes + pending.readUInt32BE(1);
      if (pending.length < end) return;
      const frame = pending.subarray(0, end);
      pending = pending.subarray(end);
      onFrame(frameTypes[frame.readUInt8(0)], frame.subarray(headerBytes));
    }
  });
}
