import type { MembershipStatus } from '../../../protocol/mesh/member.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import type { IncomingJoinRequest } from './join-handshake.ts';

/** The membership checks and join handshake callbacks that the network layer needs. */
export interface Admission {
  /** Returns a peer's membership status, judged by its id alone. */
  standing(peer: PeerId): MembershipStatus;
  /** Handles an incoming join request and returns the answer. Null closes the connection without an answer. */
  onJoinRequest(joinRequest: IncomingJoinRequest): Promise<Uint8Array | null>;
  /** Builds the join request that this peer sends to `host`. */
  request(host: PeerId): Uint8Array;
  /** Handles the answer to this peer's join request. */
  onJoinAnswer(from: PeerId, answer: Uint8Array): void;
}

export const admitAll: Admission = {
  standing: () => 'member',
  onJoinRequest: async () => null,
  request: () => new Uint8Array(0),
  onJoinAnswer: () => {},
};
