import { rankBids } from '../../../election/placement.ts';
import type { BidAnswer } from '../../../protocol/bids.ts';
import type { RankedAnswer } from '../../../protocol/summary.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import type { BufferedAnswer } from '../electors/seats.ts';

/** The bidding for one attempt, from the call for bids to the assignment. */
export interface Auction {
  readonly attempt: number;
  readonly startedAt: MonoMs;
}

export type AuctionDecision =
  | { readonly type: 'choose'; readonly worker: PeerId }
  | { readonly type: 'wait'; readonly forMs: number }
  | { readonly type: 'stall' };

/** Returns the answers that count in an auction: those from reachable peers, for this attempt or a later attempt. */
export function eligibleAnswers(
  answers: ReadonlyMap<PeerId, BufferedAnswer>,
  attempt: number,
  reachable: readonly PeerId[],
): ReadonlyMap<PeerId, BidAnswer> {
  const eligible = new Map<PeerId, BidAnswer>();
  for (const peer of reachable) {
    const buffered = answers.get(peer);
    if (buffered !== undefined && buffered.attempt >= attempt) eligible.set(peer, buffered.answer);
  }
  return eligible;
}

/** All inputs to the decision of an open auction. */
export interface AuctionState {
  readonly auction: Auction;
  readonly answers: ReadonlyMap<PeerId, BidAnswer>;
  readonly live: readonly PeerId[];
  /** Peers that have already failed an attempt at this task. */
  readonly hasFailed: ReadonlySet<PeerId>;
  readonly tieBreak: string;
  readonly leader: PeerId;
}

/**
 * Decides an auction. It closes when every live peer has answered, or at the end of the bid window if there is at least
 * one bid.
 */
export function decideAuction(
  { auction, answers, live, hasFailed, tieBreak, leader }: AuctionState,
  now: MonoMs,
  { bidWindowMs, stallMs }: Timing,
): AuctionDecision {
  const elapsedMs = now - auction.startedAt;
  const closesAtMs = auction.startedAt + bidWindowMs;
  const isClosed = now >= closesAtMs || live.every((peer) => answers.has(peer));
  const best = isClosed ? rankBids(answers, tieBreak, hasFailed, leader)[0] : undefined;
  if (best !== undefined) return { type: 'choose', worker: best.peer };
  if (now < closesAtMs) return { type: 'wait', forMs: closesAtMs - now };
  if (elapsedMs < stallMs) return { type: 'wait', forMs: stallMs - elapsedMs };
  return { type: 'stall' };
}

/** Orders the answers for display: bids first, from best to worst, then declines. */
export function rankAnswers({ answers, tieBreak, hasFailed, leader }: AuctionState, max: number): RankedAnswer[] {
  const ranked = rankBids(answers, tieBreak, hasFailed, leader);
  const bids = ranked.map(({ peer, bid }): RankedAnswer => ({ peer, answer: bid }));
  const declines = [...answers].flatMap(([peer, answer]) => (answer.type === 'decline' ? [{ peer, answer }] : []));
  return [...bids, ...declines].slice(0, max);
}
