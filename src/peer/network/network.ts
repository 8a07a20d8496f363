import type { PeerId } from '../../protocol/values/ids.ts';
import type { Admission } from './door/admission.ts';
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
   * Starts to listen and to look for peers. Resolves once it accepts connections. Without `admission`, the key is enough.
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
  /** Sends a neighbour a copy of something larger than a frame. @throws if the neighbour did not keep it. */
  put(to: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Fetches a copy from a neighbour. @throws while reading if the neighbour does not have it or the link breaks. */
  get(from: PeerId, name: string): AsyncIterable<Uint8Array>;
  /** Remembers a peer's addresses, and keeps dialling it with back-off until it is a neighbour. */
  addPeer(peer: PeerId, addresses: readonly string[]): void;
  /** Closes all connections to a peer, once it has what was sent to it. */
  dismiss(peer: PeerId): void;
  /** The mesh has a new key. Open connections stay. */
  changeKey(key: Uint8Array): void;
  /** Lets one PC that has this secret come to the door. */
  invite(secret: Uint8Array, forMs: number): void;
  /** Why this peer cannot connect to others that it knows of. Empty if nothing is wrong. */
  obstacles(): readonly ConnectionObstacle[];
  /** Bytes since the start, for `status`, metrics and benchmarks. */
  traffic(): { readonly sentBytes: number; readonly receivedBytes: number };
  stop(): Promise<void>;
}

/** What other peers may store here and fetch from here. */
export type Files = Pick<NetworkHandler, 'onPut' | 'onGet'>;

export const Topics = ['tasks', 'adverts', 'summaries'] as const;
export type Topic = (typeof Topics)[number];

/** Called one at a time, in order for each neighbour. A handler that throws is a bug and ends the process. */
export interface NetworkHandler {
  /** The first frame on every link. Called again for each link. */
  hello(to: PeerId): Uint8Array;
  /** Checks a neighbour's first frame. Null accepts it. A reason closes the link. */
  acceptHello(from: PeerId, hello: Uint8Array): string | null;
  /** The link to a neighbour works in both directions. Called once per link, before any of its frames. */
  onUp(peer: PeerId, link: { readonly addresses: readonly string[] }): void;
  /**
   * The neighbour is gone: its connection closed, and redials were refused for `graceMs`. A link that is restored
   * within that time leads to another `onUp` without an `onDown` before it. Its hello may have another incarnation.
   * `hasEnded`: its PC answers and refuses the connection, so it is the process that is gone, not the network.
   */
  onDown(peer: PeerId, hasEnded: boolean): void;
  /** A promise holds back the neighbour's next frame. What it sends meanwhile waits there. */
  onFrame(from: PeerId, frame: Uint8Array): Promise<void> | undefined;
  /** A copy from a neighbour. Resolves once it is stored, and rejects if it is not wanted. */
  onPut(from: PeerId, name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** A copy that a neighbour asks for, or null if it is not here. */
  onGet(from: PeerId, name: string): Promise<AsyncIterable<Uint8Array> | null>;
  /** Whether this peer may gossip now. Otherwise what it says is neither delivered nor passed on. */
  mayGossip(from: PeerId): boolean;
  /** A gossip message with a verified signature. `from` is its author, not the peer that forwarded it. */
  onGossip(from: PeerId, topic: Topic, data: Uint8Array): void;
}

/** The other peer has answered that it does not have a file. Any other error leaves that open. */
export class RefusedError extends Error {
  override readonly name = 'RefusedError';
}
