import { rankBids } from '../../../election/placement/placement.ts';
import type { BidAnswer } from '../../../protocol/coordination/bids.ts';
import type { RankedAnswer } from '../../../protocol/summary.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import type { BufferedAnswer } from '../electors/seats.ts';

/** The bidding for one attempt, from the call for bids to the assignment. */
export interface Auction {
  readonly attempt: number;
  readonly startedAt: MonoMs;
}

/** The next step of an auction. `stall` means that no peer has bid within `stallThresholdMs`. */
export type AuctionDecision =
  | { readonly type: 'choose'; readonly worker: PeerId }
  | { readonly type: 'wait'; readonly forMs: number }
  | { readonly type: 'stall' };

/**
 * Returns the bids and declines that count in an auction. They must come from a reachable peer, and be for this attempt
 * or a later attempt.
 */
export function eligibleAnswers(
  answers: ReadonlyMap<PeerId, BufferedAnswer>,
  attempt: number,
  reachablePeers: readonly PeerId[],
): ReadonlyMap<PeerId, BidAnswer> {
  const answersByPeer = new Map<PeerId, BidAnswer>();
  for (const peer of reachablePeers) {
    const bufferedAnswer = answers.get(peer);
    if (bufferedAnswer !== undefined && bufferedAnswer.attempt >= attempt)
      answersByPeer.set(peer, bufferedAnswer.answer);
  }
  return answersByPeer;
}

/** The inputs needed to decide an auction. */
export interface AuctionState {
  readonly auction: Auction;
  readonly answers: ReadonlyMap<PeerId, BidAnswer>;
  readonly reachablePeers: readonly PeerId[];
  readonly failedPeers: ReadonlySet<PeerId>;
  readonly tieBreakSeed: string;
  readonly leader: PeerId;
}

/**
 * Decides an auction. The auction closes when every reachable peer has answered, or at the end of the bid window if
 * there is at least one bid.
 */
export function decideAuction(
  { auction, answers, reachablePeers, failedPeers, tieBreakSeed, leader }: AuctionState,
  now: MonoMs,
  { bidWindowMs, stallThresholdMs }: Timing,
): AuctionDecision {
  const elapsedMs = now - auction.startedAt;
  const closesAtMs = auction.startedAt + bidWindowMs;
  const isClosed = now >= closesAtMs || reachablePeers.every((peer) => isFinalAnswer(answers.get(peer)));
  const bestBid = isClosed ? rankBids(answers, tieBreakSeed, failedPeers, leader)[0] : undefined;
  if (bestBid !== undefined) return { type: 'choose', worker: bestBid.peer };
  if (now < closesAtMs) return { type: 'wait', forMs: closesAtMs - now };
  if (elapsedMs < stallThresholdMs) return { type: 'wait', forMs: stallThresholdMs - elapsedMs };
  return { type: 'stall' };
}

/** A peer whose free slots are reserved for other tasks bids a moment later if another peer wins those tasks. */
const isFinalAnswer = (answer: BidAnswer | undefined): boolean =>
  answer !== undefined &&
  (answer.type === 'bid' || answer.why.code !== 'busy' || answer.why.running >= answer.why.capacity);

/** Orders the answers for display: bids first, from best to worst, then declines. */
export function rankAnswers(
  { answers, tieBreakSeed, failedPeers, leader }: AuctionState,
  maxCount: number,
): RankedAnswer[] {
  const rankedBids = rankBids(answers, tieBreakSeed, failedPeers, leader);
  const bids = rankedBids.map(({ peer, bid }): RankedAnswer => ({ peer, answer: bid }));
  const declines = [...answers].flatMap(([peer, answer]) => (answer.type === 'decline' ? [{ peer, answer }] : []));
  return [...bids, ...declines].slice(0, maxCount);
}
