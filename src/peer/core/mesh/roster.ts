import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import type { Advert, Hello } from '../../../protocol/mesh/hello.ts';
import { compareStrings, type PeerId } from '../../../protocol/values/ids.ts';

interface PeerPresence {
  readonly advert: Pick<Advert, 'polls' | 'circle'>;
  readonly role: Hello['role'];
  readonly connected: boolean;
}

/** A peer that can poll watched repositories. */
export interface PollerCandidate {
  readonly peer: PeerId;
  readonly polls: ReadonlySet<string>;
}

/** Sorted lists of the live peers, precomputed because they are read often. */
export interface Roster {
  /** All other live peers. */
  readonly peers: readonly PeerId[];
  /** The `peers` that are directly connected. */
  readonly neighbours: readonly PeerId[];
  /** Peers that can become electors: connected and not about to stop. Includes this peer. */
  readonly electorCandidates: readonly PeerId[];
  /** Every peer known to be up. Includes this peer unless it is a client. */
  readonly live: readonly PeerId[];
  /** All other peers and clients, if the mesh is small and all are directly connected. Otherwise null. */
  readonly direct: readonly PeerId[] | null;
  /** Membership hash: the hash of `live`, for the advert. Null if `direct` is null or this peer is a client. */
  readonly circle: string | null;
  /** Whether all other peers advertise the same membership hash, which proves that this peer knows every peer. */
  readonly isFullyConnected: boolean;
  /** The `peers` that can poll watched repositories and are not about to stop. */
  readonly pollerCandidates: readonly PollerCandidate[];
}

/** In a mesh smaller than this, summaries are sent to each peer directly instead of by gossip. */
export const maxDirectAudience = 16;

export function buildRoster(
  presenceByPeer: ReadonlyMap<PeerId, PeerPresence>,
  leaving: ReadonlySet<PeerId>,
  { peer: self, role }: { readonly peer: PeerId; readonly role: Hello['role'] },
): Roster {
  const sorted = [...presenceByPeer].sort(([a], [b]) => compareStrings(a, b));
  const otherPeers = sorted.filter(([, presence]) => presence.role === 'peer');
  const peers = otherPeers.map(([peer]) => peer);
  const neighbours = otherPeers.flatMap(([peer, { connected }]) => (connected ? [peer] : []));
  const isSmall = sorted.length < maxDirectAudience && sorted.every(([, { connected }]) => connected);
  const live = role === 'client' ? peers : [...peers, self].sort(compareStrings);
  const membershipHash = isSmall && role === 'peer' ? hashPeers(live) : null;
  return {
    peers,
    neighbours,
    electorCandidates: [...neighbours, self].filter((peer) => !leaving.has(peer)).sort(compareStrings),
    live,
    direct: isSmall ? sorted.map(([peer]) => peer) : null,
    circle: membershipHash,
    isFullyConnected: membershipHash !== null && otherPeers.every(([, { advert }]) => advert.circle === membershipHash),
    pollerCandidates: otherPeers.flatMap(
      ([
        peer,
        {
          advert: { polls },
        },
      ]) => (polls === undefined || leaving.has(peer) ? [] : [{ peer, polls: new Set(polls) }]),
    ),
  };
}

const hashPeers = (peers: readonly PeerId[]): string => bytesToHex(sha256(utf8ToBytes(peers.join()))).slice(0, 8);
