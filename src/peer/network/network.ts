import type { PeerId } from '../../protocol/values/ids.ts';
import type { Admission } from './handshake/admission.ts';
import type { ConnectionObstacle } from './obstacles.ts';

/**
 * The transport between peers. It sends frames to neighbours (directly linked peers), and gossips to the whole mesh.
 *
 * Delivery is best effort. Frames to one neighbour arrive in order for as long as the link is up. The network only
 * transports bytes; the caller decodes them.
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
   * Gossips to every other peer of the mesh. A message is lost if no neighbour is connected yet. The periodic state
   * sync between peers makes up for such losses.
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
  /** Opens an invitation: within `durationMs`, one PC that knows `secret` can join the mesh. */
  invite(secret: Uint8Array, durationMs: number): void;
  /** Returns the reasons why this peer cannot connect to known peers. The list is empty if there is no problem. */
  connectionObstacles(): readonly ConnectionObstacle[];
  traffic(): { readonly sentBytes: number; readonly receivedBytes: number };
  stop(): Promise<void>;
}

export type FileHandler = Pick<NetworkHandler, 'onPut' | 'onGet'>;

/** The gossip topics. `adverts` carries each peer's self-description, such as its capacity. */
export const Topics = ['tasks', 'adverts', 'summaries'] as const;
export type Topic = (typeof Topics)[number];

/**
 * Callbacks from the network. The network calls them one at a time, and in order for each neighbour. A callback that
 * throws is a bug and crashes the process.
 */
export interface NetworkHandler {
  /** Builds the hello, the handshake message that each side sends first on a new link. */
  hello(to: PeerId): Uint8Array;
  /** Checks a neighbour's hello. Returns null to accept it, or a reason to close the link. */
  acceptHello(from: PeerId, hello: Uint8Array): string | null;
  /** Called once the link to a neighbour works in both directions, before any frame of that link is delivered. */
  onUp(peer: PeerId, link: { readonly addresses: readonly string[] }): void;
  /**
   * Called when the link to a neighbour is lost and not restored within a grace period. If the link is restored in
   * time, only `onUp` is called again, even if the neighbour has restarted.
   *
   * `hasExited` is true if the neighbour's process has exited: its PC is reachable but refuses connections.
   */
  onDown(peer: PeerId, hasExited: boolean): void;
  /**
   * A neighbour has sent nothing for `silenceTimeoutMs`, or is sending again. Its link stays up and loses no frame: the
   * kernel keeps the connections of a suspended process open. `onUp` and `onDown` also end the silence.
   */
  onSilence(peer: PeerId, isSilent: boolean): void;
  /**
   * Handles a frame. Return a promise to apply backpressure: the network delivers no more frames from this neighbour
   * until the promise resolves.
   */
  onFrame(from: PeerId, frame: Uint8Array): Promise<void> | undefined;
  /** Handles an upload. Resolves once the file is stored, and rejects to refuse it. */
  onPut(from: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Handles a download. Resolves to the file's chunks, or null if this peer does not have the file. */
  onGet(from: PeerId, name: string): Promise<AsyncIterable<Uint8Array> | null>;
  /**
   * Whether gossip from the peer `from` is currently accepted. If false, that gossip is neither delivered nor
   * forwarded.
   */
  mayGossip(from: PeerId): boolean;
  /**
   * Handles a gossip message with a verified signature. `from` is the author, not the peer that forwarded the message.
   */
  onGossip(from: PeerId, topic: Topic, data: Uint8Array): void;
}

/**
 * Thrown by a download when the remote peer explicitly refuses to send the file, for example because it does not have
 * the file. Any other error leaves open whether the file exists.
 */
export class RefusedError extends Error {
  override readonly name = 'RefusedError';
}
