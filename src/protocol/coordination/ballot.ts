import { z } from 'zod';
import { compareStrings } from '../values/compare-strings.ts';
import { type PeerId, peerIdSchema } from '../values/ids.ts';

/**
 * The owner of a ballot or lease: one process lifetime of a peer. `incarnation` is persisted and increases with every
 * start, so a restarted peer is a different owner.
 */
export interface Owner {
  readonly peer: PeerId;
  readonly incarnation: number;
}

/** A Paxos ballot. Orders the leader leases of one task, and serves as the leader's fencing token. */
export interface Ballot extends Owner {
  readonly number: number;
}

/**
 * Identifies one write to a task's replicated state: the leader's ballot, and the write's sequence number under that
 * ballot.
 */
export interface Version {
  readonly ballot: Ballot;
  readonly seq: number;
}

export const ownerSchema = z.object({ peer: peerIdSchema, incarnation: z.int().nonnegative() });
export const ballotSchema = ownerSchema.extend({ number: z.int().nonnegative() });
export const versionSchema = z.object({ ballot: ballotSchema, seq: z.int().nonnegative() });

export const compareBallots = (a: Ballot, b: Ballot): number =>
  a.number - b.number || compareStrings(a.peer, b.peer) || a.incarnation - b.incarnation;

export const compareVersions = (a: Version, b: Version): number => compareBallots(a.ballot, b.ballot) || a.seq - b.seq;

/** Compares nullable versions. Null means "no version yet" and sorts first. */
export const compareNullableVersions = (a: Version | null, b: Version | null): number =>
  a === null ? (b === null ? 0 : -1) : b === null ? 1 : compareVersions(a, b);

export const isSameBallot = (a: Ballot, b: Ballot): boolean => compareBallots(a, b) === 0;
export const isSameVersion = (a: Version, b: Version): boolean => compareVersions(a, b) === 0;
export const isSameOwner = (a: Owner, b: Owner): boolean => a.peer === b.peer && a.incarnation === b.incarnation;
export const ownerOf = (ballot: Ballot): Owner => ({ peer: ballot.peer, incarnation: ballot.incarnation });

/** Formats a version for logs, such as `3.aXbY.2#4`: ballot number, peer id suffix, incarnation and seq. */
export const describeVersion = ({ ballot, seq }: Version): string =>
  `${ballot.number}.${ballot.peer.slice(-4)}.${ballot.incarnation}#${seq}`;
