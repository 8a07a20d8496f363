import type { PeerId } from '../../protocol/values/ids.ts';
import type { Admission } from './handshake/admission.ts';
import type { ConnectionObstacle } from './obstacles.ts';

/**
 * What a peer needs from a network: direct frames to neighbours, and gossip to all. Delivery is best effort. Frames to
 * one neighbour arrive in order, or the connection is down. The network only transports bytes; the caller decodes them.
 *
 * Every implementation must pass the tests in test/contracts/network.ts.
 */
export interface Network {
  readonly self: PeerId;
  /**
   * Starts listening and discovering peers. Resolves once connections are accepted. Without `admission`, any peer with
   * the mesh key is admitted.
   * @throws NetworkError `listen-failed` (port in use, bad address), with the address that failed.
   */
  start(handler: NetworkHandler, admission?: Admission): Promise<void>;
  /** The multiaddrs that others can dial, each ending in `/p2p/<self>`. Loopback addresses come last. */
  addresses(): readonly string[];
  /** Sends one frame to a neighbour. Dropped silently if there is no link. */
  send(to: PeerId, frame: Uint8Array): void;
  /**
   * Gossips to every other peer of the mesh. Messages sent before the first neighbour is connected are lost, but sync
   * delivers their content later.
   */
  broadcast(topic: Topic, data: Uint8Array): void;
  /**
   * Uploads a file to a neighbour. Use it for data that is larger than a frame.
   * @throws if the neighbour did not store the file.
   */
  put(to: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Downloads a file from a neighbour.
   * @throws during iteration if the neighbour lacks the file or the link breaks.
   */
  get(from: PeerId, name: string): AsyncIterable<Uint8Array>;
  /** Remembers a peer's addresses, and keeps dialling it with back-off until it is a neighbour. */
  addPeer(peer: PeerId, addresses: readonly string[]): void;
  /** Flushes pending frames, then closes all connections to the peer. */
  disconnect(peer: PeerId): void;
  /** Switches to a new mesh key. Open connections are unaffected. */
  changeKey(key: Uint8Array): void;
  /** Lets one PC use this secret for the join handshake within `durationMs`. */
  invite(secret: Uint8Array, durationMs: number): void;
  /** Returns the reasons why known peers cannot be connected. The list is empty if there is no problem. */
  obstacles(): readonly ConnectionObstacle[];
  /** Bytes since the start, for `status`, metrics and benchmarks. */
  traffic(): { readonly sentBytes: number; readonly receivedBytes: number };
  stop(): Promise<void>;
}

/** Handlers for file uploads and downloads by other peers. */
export type FileHandler = Pick<NetworkHandler, 'onPut' | 'onGet'>;

export const Topics = ['tasks', 'adverts', 'summaries'] as const;
export type Topic = (typeof Topics)[number];

/**
 * Callbacks from the network. They are called one at a time, and in order for each neighbour. A callback that throws is
 * a bug and crashes the process.
 */
export interface NetworkHandler {
  /** Builds the hello, which is the first frame on every link. */
  hello(to: PeerId): Uint8Array;
  /** Checks a neighbour's hello. Returns null to accept it, or a reason to close the link. */
  acceptHello(from: PeerId, hello: Uint8Array): string | null;
  /** The link to a neighbour works in both directions. Called once per link, before any of its frames. */
  onUp(peer: PeerId, link: { readonly addresses: readonly string[] }): void;
  /**
   * Called when a neighbour's connection closed and was not restored within `graceMs`. A link that is restored in time
   * causes another `onUp` without an `onDown`, and its hello may have a different incarnation. `hasEnded` means that
   * the PC is reachable but refuses connections: the process has exited.
   */
  onDown(peer: PeerId, hasEnded: boolean): void;
  /**
   * Handles a frame. Return a promise to apply backpressure: no further frame from this neighbour is delivered until it
   * resolves.
   */
  onFrame(from: PeerId, frame: Uint8Array): Promise<void> | undefined;
  /** Handles an upload. Resolves once the file is stored, and rejects to refuse it. */
  onPut(from: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Handles a download. Resolves to the file's chunks, or null if the file is not here. */
  onGet(from: PeerId, name: string): Promise<AsyncIterable<Uint8Array> | null>;
  /** Whether this peer may gossip now. If not, its messages are neither delivered nor forwarded. */
  mayGossip(from: PeerId): boolean;
  /** A gossip message with a verified signature. `from` is its author, not the peer that forwarded it. */
  onGossip(from: PeerId, topic: Topic, data: Uint8Array): void;
}

/** The remote peer has confirmed that it does not have the file. After any other error, it may still have it. */
export class RefusedError extends Error {
  override readonly name = 'RefusedError';
}
