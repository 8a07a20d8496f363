import {
  type Ballot,
  compareBallots,
  compareVersions,
  isSameBallot,
  isSameOwner,
  isSameVersion,
  type Owner,
  ownerOf,
} from '../protocol/coordination/ballot.ts';
import type { AcceptedValue, MessageOf } from '../protocol/messages.ts';
import { type MonoMs, monoMs } from '../protocol/values/ids.ts';

/**
 * An elector's Paxos acceptor state for one task. `promised` and `accepted` are persisted before any reply is sent.
 * `lease` is only in memory and uses this peer's monotonic clock.
 *
 * Labels such as A4 name rules in docs/internals/protocol.md.
 */
export interface AcceptorState {
  readonly promised: Ballot | null;
  readonly accepted: AcceptedValue | null;
  readonly lease: Lease | null;
}

interface Lease {
  readonly ballot: Ballot;
  readonly expiresAt: MonoMs;
}

export type AcceptorReply = MessageOf<'promise' | 'prepare-reject' | 'accepted' | 'accept-reject'>;

/** The result of handling one message: the new state and the reply to send. */
export interface AcceptorStep {
  readonly state: AcceptorState;
  readonly reply: AcceptorReply;
  /** Whether the change must be on disk before the reply is sent. */
  readonly mustPersist: boolean;
}

export const initialAcceptorState: AcceptorState = { promised: null, accepted: null, lease: null };

/**
 * Restores an acceptor after a restart (A4). The downtime is unknown, so the last accepted lease is granted again for
 * its full duration, `electorLeaseMs`.
 */
export function restartAcceptor(
  stored: Pick<AcceptorState, 'promised' | 'accepted'>,
  now: MonoMs,
  electorLeaseMs: number,
): AcceptorState {
  const { promised, accepted } = stored;
  const lease = accepted && { ballot: accepted.version.ballot, expiresAt: monoMs(now + electorLeaseMs) };
  return { promised, accepted, lease };
}

/** Returns the lease that this elector has granted, or null if there is none or it has expired. */
export function liveLease(state: AcceptorState, now: MonoMs): Lease | null {
  return state.lease !== null && now < state.lease.expiresAt ? state.lease : null;
}

/**
 * Handles `prepare` (A1). While a lease is live, rejects every peer except the lease holder, so that no peer can
 * disrupt a healthy leader.
 */
export function onPrepare(state: AcceptorState, message: MessageOf<'prepare'>, now: MonoMs): AcceptorStep {
  const { task, generation, ballot } = message;
  const holder = liveLeaseHolder(state, now);
  if (holder !== null && !isSameOwner(holder, ballot)) {
    return replyUnchanged(state, {
      type: 'prepare-reject',
      task,
      generation,
      ballot,
      holder,
      promised: state.promised,
    });
  }
  if (state.promised !== null && compareBallots(ballot, state.promised) < 0) {
    return replyUnchanged(state, {
      type: 'prepare-reject',
      task,
      generation,
      ballot,
      holder: null,
      promised: state.promised,
    });
  }
  return {
    state: { ...state, promised: ballot },
    reply: { type: 'promise', task, generation, ballot, accepted: state.accepted, lease: holder },
    mustPersist: state.promised === null || !isSameBallot(ballot, state.promised),
  };
}

/**
 * Handles `accept` (A2). Only a new version restarts the lease. A duplicate is acknowledged but does not extend the
 * lease.
 */
export function onAccept(
  state: AcceptorState,
  message: MessageOf<'accept'>,
  now: MonoMs,
  electorLeaseMs: number,
): AcceptorStep {
  const { task, generation, version, valueVersion } = message;
  const { ballot } = version;
  if (state.accepted !== null && isSameVersion(version, state.accepted.version)) {
    return replyUnchanged(state, { type: 'accepted', task, generation, version });
  }
  const reject = (reason: MessageOf<'accept-reject'>['reason']): AcceptorStep =>
    replyUnchanged(state, { type: 'accept-reject', task, generation, version, reason, promised: state.promised });

  if (state.promised !== null && compareBallots(ballot, state.promised) < 0) return reject('promised');
  const holder = liveLeaseHolder(state, now);
  if (holder !== null && !isSameOwner(holder, ballot)) return reject('held');
  if (state.accepted !== null && compareVersions(version, state.accepted.version) < 0) return reject('old');
  const value = message.value ?? storedValueFor(state, valueVersion);
  if (value === null) return reject('need-value');
  // A renewal needs no disk write, because a restart restores the lease in full anyway (A4).
  const isRenewal =
    state.accepted !== null &&
    isSameBallot(state.accepted.version.ballot, ballot) &&
    isSameVersion(state.accepted.valueVersion, valueVersion);

  return {
    state: {
      promised: ballot,
      accepted: { version, valueVersion, value },
      lease: { ballot, expiresAt: monoMs(now + electorLeaseMs) },
    },
    reply: { type: 'accepted', task, generation, version },
    mustPersist: !isRenewal,
  };
}

/**
 * Handles `release` (A3). Clears the lease only if its holder released it, with the lease's ballot or a higher one.
 * Keeps the accepted value.
 */
export function onRelease(state: AcceptorState, ballot: Ballot): AcceptorState {
  const { lease } = state;
  if (lease === null || !isSameOwner(lease.ballot, ballot) || compareBallots(lease.ballot, ballot) > 0) return state;
  return { ...state, lease: null };
}

const liveLeaseHolder = (state: AcceptorState, now: MonoMs): Owner | null => {
  const lease = liveLease(state, now);
  return lease && ownerOf(lease.ballot);
};

/** Returns the accepted value if its `valueVersion` matches, otherwise null. */
const storedValueFor = (
  { accepted }: AcceptorState,
  valueVersion: AcceptedValue['valueVersion'],
): AcceptedValue['value'] | null =>
  accepted !== null && isSameVersion(accepted.valueVersion, valueVersion) ? accepted.value : null;

const replyUnchanged = (state: AcceptorState, reply: AcceptorReply): AcceptorStep => ({
  state,
  reply,
  mustPersist: false,
});
