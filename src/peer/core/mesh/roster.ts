import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import type { Advert, Hello } from '../../../protocol/mesh/hello.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';

interface PeerPresence {
  /**
   * From the peer's last status broadcast: the repositories that it can poll (`polls`) and its membership hash
   * (`circle`).
   */
  readonly advert: Pick<Advert, 'polls' | 'circle'>;
  readonly role: Hello['role'];
  readonly isConnected: boolean;
}

export interface PollerCandidate {
  readonly peer: PeerId;
  /** The poll ids (short hashes) of the watched repositories that the peer can poll. */
  readonly polls: ReadonlySet<string>;
}

/** Sorted lists of the live peers, precomputed because they are read often. */
export interface Roster {
  /** The other peers that are directly connected. */
  readonly neighbours: readonly PeerId[];
  /** Peers that can become electors: connected, and neither silent nor about to stop. Includes this peer. */
  readonly electorCandidates: readonly PeerId[];
  /** Every peer known to be up. Includes this peer unless it is a client. */
  readonly livePeers: readonly PeerId[];
  /**
   * All other peers and clients, if the mesh is small and all are directly connected. Null if broadcasts need gossip.
   */
  readonly directRecipients: readonly PeerId[] | null;
  /** Hash of `livePeers`, which this peer advertises. Null if `directRecipients` is null or this peer is a client. */
  readonly membershipHash: string | null;
  /** Whether all other peers advertise the same membership hash, which proves that this peer knows every peer. */
  readonly isFullyConnected: boolean;
  /** The other peers that can poll watched repositories, and are neither silent nor about to stop. */
  readonly pollerCandidates: readonly PollerCandidate[];
}

/** In a mesh smaller than this size, broadcasts can be sent to each peer directly instead of by gossip. */
export const directSendSizeLimit = 16;

export function buildRoster(
  presenceByPeer: ReadonlyMap<PeerId, PeerPresence>,
  /** Peers that are about to stop, or silent. They get messages, but no new duty. */
  unavailablePeers: ReadonlySet<PeerId>,
  { peer: self, role }: { readonly peer: PeerId; readonly role: Hello['role'] },
): Roster {
  const sortedEntries = [...presenceByPeer].sort(([a], [b]) => compareStrings(a, b));
  const peerEntries = sortedEntries.filter(([, presence]) => presence.role === 'peer');
  const otherPeers = peerEntries.map(([peer]) => peer);
  const neighbours = peerEntries.filter(([, { isConnected }]) => isConnected).map(([peer]) => peer);
  const canSendDirectly =
    sortedEntries.length < directSendSizeLimit && sortedEntries.every(([, { isConnected }]) => isConnected);
  const livePeers = role === 'client' ? otherPeers : [...otherPeers, self].sort(compareStrings);
  const membershipHash = canSendDirectly && role === 'peer' ? hashPeers(livePeers) : null;
  return {
    neighbours,
    electorCandidates: [...neighbours, self].filter((peer) => !unavailablePeers.has(peer)).sort(compareStrings),
    livePeers,
    directRecipients: canSendDirectly ? sortedEntries.map(([peer]) => peer) : null,
    membershipHash,
    isFullyConnected:
      membershipHash !== null && peerEntries.every(([, { advert }]) => advert.circle === membershipHash),
    pollerCandidates: peerEntries
      .filter(([peer, { advert }]) => advert.polls !== undefined && !unavailablePeers.has(peer))
      .map(([peer, { advert }]) => ({ peer, polls: new Set(advert.polls) })),
  };
}

const hashPeers = (peers: readonly PeerId[]): string => bytesToHex(sha256(utf8ToBytes(peers.join()))).slice(0, 8);
