import type { PeerId } from '../../protocol/values/ids.ts';

/** Diagnostic events for logs and `doctor`. No behaviour may depend on them. */
export type NetworkEvent =
  | { readonly event: 'listening'; readonly addresses: readonly string[] }
  | { readonly event: 'dial-failed'; readonly target: string; readonly reason: string }
  /** One side refused the other side's hello message. `by` is the side that refused. */
  | { readonly event: 'link-refused'; readonly peer: PeerId; readonly by: 'us' | 'them'; readonly reason: string }
  /** The peer cannot be reached directly, so the neighbour `through` relays the connection. */
  | { readonly event: 'relayed'; readonly peer: PeerId; readonly through: PeerId }
  | { readonly event: 'link-lost'; readonly peer: PeerId; readonly reason: string }
  /** The message was dropped, because no receiver would accept its size. */
  | { readonly event: 'message-too-large'; readonly to: PeerId | 'gossip'; readonly sizeBytes: number }
  /** Multicast does not work on an interface, so peers there can be found only with `--peer`. */
  | { readonly event: 'multicast-failed'; readonly reason: string };

export type NetworkLog = (event: NetworkEvent) => void;
