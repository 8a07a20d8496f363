import type { Bid, BidAnswer, Decline, ScoreParts } from '../protocol/bids.ts';
import type { Cause, DeclineGroup } from '../protocol/causes.ts';
import { compareStrings, type PeerId } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';
import { rankByHash } from './electorate.ts';

/** The weights of a bid score's components. They add up to 1. */
export const ScoreWeights = { specialty: 0.55, freeSlots: 0.25, warm: 0.1, success: 0.1 } as const;

/** The local data from which a peer computes its bid. */
export interface BidInput {
  readonly specialties: readonly string[];
  readonly capacity: number;
  readonly running: number;
  /** Whether this peer has already cloned the repository. */
  readonly warm: boolean;
  readonly attemptsDone: number;
  readonly attemptsEnded: number;
}

export interface Requirement {
  readonly specialties: readonly string[];
  readonly explicit: boolean;
}

/**
 * Answers a call for bids with a bid or a decline. `obstacle` is whatever currently blocks the peer from all work, or
 * from this repository. Longer-lasting reasons, such as a missing specialty, take precedence over it.
 */
export function computeBid(requirement: Requirement, bidder: BidInput, obstacle: Decline | null = null): BidAnswer {
  const { running, capacity } = bidder;
  if (capacity === 0) return decline({ code: 'no-capacity' });
  const missing = requirement.specialties.filter((specialty) => !bidder.specialties.includes(specialty));
  if (requirement.explicit && missing.length > 0) return decline({ code: 'requires', missing });
  if (obstacle !== null) return obstacle;
  if (running >= capacity) return decline({ code: 'busy', running, capacity });
  const parts: ScoreParts = {
    specialty: specialtyMatch(requirement.specialties, bidder.specialties),
    freeSlots: (capacity - running) / capacity,
    warm: bidder.warm ? 1 : 0,
    // Laplace smoothing: a peer without any attempts gets a success rate of 0.5.
    success: (bidder.attemptsDone + 1) / (bidder.attemptsEnded + 2),
  };
  return { type: 'bid', score: scoreOf(parts), parts };
}

export const decline = (why: Cause, until: Decline['until'] = null): Decline => ({ type: 'decline', why, until });

/** Returns the weighted score, rounded so that every machine computes the same value. */
export function scoreOf(parts: ScoreParts): number {
  const sum =
    ScoreWeights.specialty * parts.specialty +
    ScoreWeights.freeSlots * parts.freeSlots +
    ScoreWeights.warm * parts.warm +
    ScoreWeights.success * parts.success;
  return Math.round(sum * 10_000) / 10_000;
}

/**
 * Scores the specialty match from 0 to 1. A generalist fully matches a task without required specialties, and partly
 * matches a task whose specialties it lacks.
 */
function specialtyMatch(required: readonly string[], offered: readonly string[]): number {
  if (required.length === 0) return offered.includes('general') ? 1 : 0.5;
  const matched = required.filter((specialty) => offered.includes(specialty)).length / required.length;
  return matched > 0 ? matched : offered.includes('general') ? 0.3 : 0;
}

/**
 * Sorts the bids, best first. Peers that have already failed at this task come last, regardless of score. On a tie, the
 * leader loses, because it would have to hand over its lease. Remaining ties are broken by the hash of task and peer,
 * so no peer always loses them.
 */
export function rankBids(
  answers: ReadonlyMap<PeerId, BidAnswer>,
  tieBreak: string,
  failedPeers: ReadonlySet<PeerId>,
  leader: PeerId | null = null,
): readonly { peer: PeerId; bid: Bid }[] {
  const bidders = [...answers.keys()];
  return rankByHash(bidders, tieBreak)
    .flatMap((peer) => {
      const answer = answers.get(peer);
      return answer?.type === 'bid' ? [{ peer, bid: answer }] : [];
    })
    .sort(
      (a, b) =>
        Number(failedPeers.has(a.peer)) - Number(failedPeers.has(b.peer)) ||
        b.bid.score - a.bid.score ||
        Number(a.peer === leader) - Number(b.peer === leader),
    );
}

export interface Decliner {
  readonly name: string;
  readonly decline: Decline;
}

/** Groups the declines by cause. Groups that lack the fewest specialties come first. */
export function groupDeclines(decliners: readonly Decliner[]): DeclineGroup[] {
  const groups = [...Map.groupBy(decliners, ({ decline }) => causeKeyOf(decline.why)).entries()]
    .sort(
      ([a, groupA], [b, groupB]) =>
        missingSpecialtyCount(groupA) - missingSpecialtyCount(groupB) ||
        groupB.length - groupA.length ||
        compareStrings(a, b),
    )
    .map(([, members]) => members);
  if (groups.length <= Limits.declineGroups) return groups.map(toDeclineGroup);
  const listedGroups = groups.slice(0, Limits.declineGroups - 1);
  const overflow = groups.slice(listedGroups.length).flat();
  return [...listedGroups.map(toDeclineGroup), { ...toDeclineGroup(overflow), why: { code: 'other' } }];
}

function toDeclineGroup(members: readonly Decliner[]): DeclineGroup {
  const { why, until } = members.map(({ decline }) => decline).reduce((a, b) => (endsSooner(b, a) ? b : a));
  const names = members.length > Limits.declineNames ? [] : members.map(({ name }) => name).sort(compareStrings);
  return { why, until, count: members.length, names };
}

const endsSooner = (candidate: Decline, other: Decline): boolean =>
  candidate.until !== null && candidate.until < (other.until ?? Infinity);

function missingSpecialtyCount([first]: readonly Decliner[]): number {
  const cause = first?.decline.why;
  return cause?.code === 'no-capacity' ? Infinity : cause?.code === 'requires' ? cause.missing.length : 0;
}

/**
 * Returns a grouping key that is equal for causes that look the same to a user. Ignores details such as slot counts or
 * the API's wording.
 */
function causeKeyOf(cause: Cause): string {
  switch (cause.code) {
    case 'requires':
      return `${cause.code} ${cause.missing.join(' ')}`;
    case 'login-rejected':
      return `${cause.code} ${cause.login}`;
    case 'no-executor':
      return `${cause.code} ${cause.fixes.join(' ')}`;
    default:
      return cause.code;
  }
}
