import type { Answer, Bid, Decline, ScoreParts } from '../protocol/bids.ts';
import type { Cause, DeclineGroup } from '../protocol/causes.ts';
import { byText, type PeerId } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';
import { rankByHash } from './electorate.ts';

/** The weights of a score's parts. They add up to 1. */
export const Weights = { specialty: 0.55, freeSlots: 0.25, warm: 0.1, success: 0.1 } as const;

/** A peer's own data for its bid. */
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
 * The answer to a call for bids. `obstacle` is what currently keeps the peer from all work, or from this repository.
 * Reasons that last longer, such as a missing specialty, are reported before it.
 */
export function answerFor(requirement: Requirement, bidder: BidInput, obstacle: Decline | null = null): Answer {
  const { running, capacity } = bidder;
  if (capacity === 0) return decline({ code: 'no-capacity' });
  const missing = requirement.specialties.filter((wanted) => !bidder.specialties.includes(wanted));
  if (requirement.explicit && missing.length > 0) return decline({ code: 'requires', missing });
  if (obstacle !== null) return obstacle;
  if (running >= capacity) return decline({ code: 'busy', running, capacity });
  const parts: ScoreParts = {
    specialty: specialtyMatch(requirement.specialties, bidder.specialties),
    freeSlots: (capacity - running) / capacity,
    warm: bidder.warm ? 1 : 0,
    // Laplace's rule: a peer without any attempts scores halfway between always and never successful.
    success: (bidder.attemptsDone + 1) / (bidder.attemptsEnded + 2),
  };
  return { type: 'bid', score: scoreOf(parts), parts };
}

export const decline = (why: Cause, until: Decline['until'] = null): Decline => ({ type: 'decline', why, until });

/** Rounded, so that the same parts give the same score on every machine. */
export function scoreOf(parts: ScoreParts): number {
  const sum =
    Weights.specialty * parts.specialty +
    Weights.freeSlots * parts.freeSlots +
    Weights.warm * parts.warm +
    Weights.success * parts.success;
  return Math.round(sum * 10_000) / 10_000;
}

/** A generalist matches tasks that require no specialty, and partly matches those whose specialties it lacks. */
function specialtyMatch(wanted: readonly string[], has: readonly string[]): number {
  if (wanted.length === 0) return has.includes('general') ? 1 : 0.5;
  const matched = wanted.filter((one) => has.includes(one)).length / wanted.length;
  return matched > 0 ? matched : has.includes('general') ? 0.3 : 0;
}

/**
 * The bids, best first. Peers that have already failed at this task come last, whatever their score. Of equal scores,
 * the leader's own comes last, because it would have to hand over its lease. The others are ordered by the hash of task
 * and peer, so that no peer always comes second.
 */
export function rankBids(
  answers: ReadonlyMap<PeerId, Answer>,
  tieBreak: string,
  hasFailed: ReadonlySet<PeerId>,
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
        Number(hasFailed.has(a.peer)) - Number(hasFailed.has(b.peer)) ||
        b.bid.score - a.bid.score ||
        Number(a.peer === leader) - Number(b.peer === leader),
    );
}

export interface Decliner {
  readonly name: string;
  readonly decline: Decline;
}

/** Why no peer takes a task, grouped by cause. Peers that lack the fewest specialties come first. */
export function groupDeclines(decliners: readonly Decliner[]): DeclineGroup[] {
  const groups = [...Map.groupBy(decliners, ({ decline }) => kindOf(decline.why)).entries()]
    .sort(([a, some], [b, others]) => lackOf(some) - lackOf(others) || others.length - some.length || byText(a, b))
    .map(([, members]) => members);
  if (groups.length <= Limits.declineGroups) return groups.map(groupOf);
  const named = groups.slice(0, Limits.declineGroups - 1);
  const rest = groups.slice(named.length).flat();
  return [...named.map(groupOf), { ...groupOf(rest), why: { code: 'other' } }];
}

function groupOf(members: readonly Decliner[]): DeclineGroup {
  const { why, until } = members.map(({ decline }) => decline).reduce((a, b) => (endsSooner(b, a) ? b : a));
  const names = members.length > Limits.declineNames ? [] : members.map(({ name }) => name).sort(byText);
  return { why, until, count: members.length, names };
}

const endsSooner = (one: Decline, other: Decline): boolean =>
  one.until !== null && one.until < (other.until ?? Infinity);

function lackOf([first]: readonly Decliner[]): number {
  const why = first?.decline.why;
  return why?.code === 'no-capacity' ? Infinity : why?.code === 'requires' ? why.missing.length : 0;
}

/**
 * Causes with the same key look the same to a person. Details such as the number of slots or the API's wording are
 * ignored.
 */
function kindOf(why: Cause): string {
  switch (why.code) {
    case 'requires':
      return `${why.code} ${why.missing.join(' ')}`;
    case 'login-rejected':
      return `${why.code} ${why.login}`;
    case 'no-executor':
      return `${why.code} ${why.fixes.join(' ')}`;
    default:
      return why.code;
  }
}
