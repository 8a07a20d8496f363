import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { compareStrings } from '../protocol/values/compare-strings.ts';
import type { PeerId } from '../protocol/values/ids.ts';

/**
 * Returns how many electors a task gets: 5 if at least five peers are live, otherwise up to 3. Never 4, because four
 * electors tolerate only one failure, just like three.
 */
export const electorateSize = (livePeerCount: number): number => (livePeerCount >= 5 ? 5 : Math.min(livePeerCount, 3));

/**
 * Rendezvous hashing (HRW): sorts the peers by the hash of (nonce, peer), highest first. Every peer computes the same
 * order, and a peer that joins or leaves does not change the order of the others.
 */
export function rankByHash(peers: readonly PeerId[], nonce: string): readonly PeerId[] {
  return peers
    .map((peer) => ({ peer, hash: hashOf(nonce, peer) }))
    .sort((a, b) => compareStrings(b.hash, a.hash) || compareStrings(a.peer, b.peer))
    .map(({ peer }) => peer);
}

/** Chooses a new task's electors. The order of the result is the order in which they try to become leader. */
export const chooseElectorate = (respondingPeers: readonly PeerId[], nonce: string): readonly PeerId[] =>
  rankByHash(respondingPeers, nonce).slice(0, electorateSize(respondingPeers.length));

/** Whether the electorate has the wrong size for the mesh or contains a peer that is gone or leaving. */
export const needsReconfiguration = (electorate: readonly PeerId[], remainingPeers: readonly PeerId[]): boolean =>
  electorate.length !== electorateSize(remainingPeers.length) ||
  electorate.some((peer) => !remainingPeers.includes(peer));

/** Returns the next electorate. Keeps the electors that remain in the mesh, and fills any vacancies by hash rank. */
export function nextElectorate(
  electorate: readonly PeerId[],
  remainingPeers: readonly PeerId[],
  nonce: string,
): readonly PeerId[] {
  const ranked = rankByHash(remainingPeers, nonce);
  const incumbents = ranked.filter((peer) => electorate.includes(peer));
  const nonElectors = ranked.filter((peer) => !electorate.includes(peer));
  const chosen = new Set([...incumbents, ...nonElectors].slice(0, electorateSize(remainingPeers.length)));
  return ranked.filter((peer) => chosen.has(peer));
}

const hashOf = (nonce: string, peer: PeerId): string => bytesToHex(sha256(utf8ToBytes(`${nonce}/${peer}`)));
