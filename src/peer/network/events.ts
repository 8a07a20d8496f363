import type { PeerId } from '../../protocol/values/ids.ts';

/** Diagnostic events for logs and `doctor`. No behaviour may depend on them. */
export type NetworkEvent =
  | { readonly event: 'listening'; readonly addresses: readonly string[] }
  | { readonly event: 'dial-failed'; readonly target: string; readonly reason: string }
  /** `by` says which side refused the other's hello. */
  | { readonly event: 'link-refused'; readonly peer: PeerId; readonly by: 'us' | 'them'; readonly reason: string }
  /** The peer is unreachable directly and was connected through a neighbour. */
  | { readonly event: 'relayed'; readonly peer: PeerId; readonly through: PeerId }
  | { readonly event: 'link-lost'; readonly peer: PeerId; readonly reason: string }
  /** The message was dropped, because no receiver would accept its size. */
  | { readonly event: 'message-too-large'; readonly to: PeerId | 'gossip'; readonly sizeBytes: number }
  /** Peers on this interface can be found only with `--peer`. */
  | { readonly event: 'multicast-failed'; readonly reason: string };

export type NetworkLog = (event: NetworkEvent) => void;
