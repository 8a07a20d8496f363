import type { Cause, DeclineGroup } from '../protocol/causes.ts';
import type { Bid, BidAnswer, Decline, ScoreParts } from '../protocol/coordination/bids.ts';
import { compareStrings, type PeerId } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';
import { rankByHash } from './electorate.ts';

/**
 * The weights of a bid score's components, which add up to 1. `warm` rewards a peer that has already cloned the
 * repository, and `success` rewards its past success rate.
 */
export const ScoreWeights = { specialty: 0.55, freeSlots: 0.25, warm: 0.1, success: 0.1 } as const;

export interface BidInput {
  readonly specialties: readonly string[];
  /** The maximum number of attempts that this peer runs at once. */
  readonly capacity: number;
  readonly running: number;
  /** Whether this peer has already cloned the repository (a warm cache). */
  readonly warm: boolean;
  readonly attemptsSucceeded: number;
  /** The number of this peer's attempts that ended, successfully or not. */
  readonly attemptsEnded: number;
}

export interface Requirement {
  readonly specialties: readonly string[];
  /**
   * True if the user named the specialties explicitly: a peer must then have all of them to bid. False if the
   * specialties were inferred: they then only affect the score.
   */
  readonly explicit: boolean;
}

/**
 * Returns this peer's bid for a task, or its reason to decline. `obstacle` is a condition that currently blocks this
 * peer, either for all tasks or for this task's repository. A permanent reason, such as a missing specialty, takes
 * precedence over `obstacle`.
 */
export function computeBid(requirement: Requirement, bidder: BidInput, obstacle: Decline | null = null): BidAnswer {
  const { running, capacity } = bidder;
  if (capacity === 0) return decline({ code: 'no-capacity' });
  const missing = requirement.specialties.filter((specialty) => !bidder.specialties.includes(specialty));
  if (requirement.explicit && missing.length > 0) return decline({ code: 'requires', missing });
  if (obstacle !== null) return obstacle;
  if (running >= capacity) return decline({ code: 'busy', running, capacity });
  const scoreParts: ScoreParts = {
    specialty: specialtyMatch(requirement.specialties, bidder.specialties),
    freeSlots: (capacity - running) / capacity,
    warm: bidder.warm ? 1 : 0,
    // Laplace smoothing: a peer without any attempts gets a success rate of 0.5.
    success: (bidder.attemptsSucceeded + 1) / (bidder.attemptsEnded + 2),
  };
  return { type: 'bid', score: scoreOf(scoreParts), parts: scoreParts };
}

export const decline = (why: Cause, until: Decline['until'] = null): Decline => ({ type: 'decline', why, until });

/** Returns the weighted score, rounded so that every machine computes the same value. */
export function scoreOf(scoreParts: ScoreParts): number {
  const sum =
    ScoreWeights.specialty * scoreParts.specialty +
    ScoreWeights.freeSlots * scoreParts.freeSlots +
    ScoreWeights.warm * scoreParts.warm +
    ScoreWeights.success * scoreParts.success;
  return Math.round(sum * 10_000) / 10_000;
}

/**
 * Scores the specialty match from 0 to 1. A peer that offers `general` scores 1 if the task requires nothing, and 0.3
 * if it has none of the required specialties.
 */
function specialtyMatch(required: readonly string[], offered: readonly string[]): number {
  if (required.length === 0) return offered.includes('general') ? 1 : 0.5;
  const matchedFraction = required.filter((specialty) => offered.includes(specialty)).length / required.length;
  return matchedFraction > 0 ? matchedFraction : offered.includes('general') ? 0.3 : 0;
}

/**
 * Sorts the bids, best first:
 *
 * 1. Peers that have already failed at this task come last, regardless of score.
 * 2. A higher score wins.
 * 3. On a tie, the task's leader loses, because it would have to hand over leadership to do the work.
 * 4. A hash of `tieBreakSeed` and the peer id breaks the remaining ties, so they do not always favor the same peer.
 */
export function rankBids(
  answers: ReadonlyMap<PeerId, BidAnswer>,
  tieBreakSeed: string,
  failedPeers: ReadonlySet<PeerId>,
  leader: PeerId | null = null,
): readonly { peer: PeerId; bid: Bid }[] {
  const bidders = [...answers.keys()];
  return rankByHash(bidders, tieBreakSeed)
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

/**
 * Groups the declining peers by cause. The groups that come closest to meeting the task's required specialties are
 * listed first.
 */
export function groupDeclines(decliners: readonly Decliner[]): DeclineGroup[] {
  const groups = [...Map.groupBy(decliners, ({ decline }) => causeKeyOf(decline.why)).entries()]
    .sort(
      ([a, groupA], [b, groupB]) =>
        missingSpecialtyCount(groupA) - missingSpecialtyCount(groupB) ||
        groupB.length - groupA.length ||
        compareStrings(a, b),
    )
    .map(([, decliners]) => decliners);
  if (groups.length <= Limits.declineGroups) return groups.map(toDeclineGroup);
  const listedGroups = groups.slice(0, Limits.declineGroups - 1);
  const overflow = groups.slice(listedGroups.length).flat();
  return [...listedGroups.map(toDeclineGroup), { ...toDeclineGroup(overflow), why: { code: 'other' } }];
}

function toDeclineGroup(decliners: readonly Decliner[]): DeclineGroup {
  const { why, until } = decliners.map(({ decline }) => decline).reduce((a, b) => (endsSooner(b, a) ? b : a));
  const names = decliners.length > Limits.declineNames ? [] : decliners.map(({ name }) => name).sort(compareStrings);
  return { why, until, count: decliners.length, names };
}

const endsSooner = (candidate: Decline, other: Decline): boolean =>
  candidate.until !== null && candidate.until < (other.until ?? Infinity);

function missingSpecialtyCount([first]: readonly Decliner[]): number {
  const cause = first?.decline.why;
  return cause?.code === 'no-capacity' ? Infinity : cause?.code === 'requires' ? cause.missing.length : 0;
}

/**
 * Returns a key for grouping causes. Ignores details such as slot counts or an API's error text, so that causes that
 * look the same to a user share a key.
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
