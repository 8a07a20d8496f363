import { rankBids } from '../../../election/placement.ts';
import type { Answer } from '../../../protocol/bids.ts';
import type { RankedAnswer } from '../../../protocol/summary.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import type { KeptAnswer } from '../electors/seats.ts';

/** The bidding for one attempt, from the call for bids to the assignment. */
export interface Auction {
  readonly attempt: number;
  readonly startedAt: MonoMs;
}

export type AuctionDecision =
  | { readonly type: 'choose'; readonly worker: PeerId }
  | { readonly type: 'wait'; readonly forMs: number }
  | { readonly type: 'stall' };

/** The answers that apply to an auction: those to its call or to a later one, from reachable peers. */
export function countedAnswers(
  answers: ReadonlyMap<PeerId, KeptAnswer>,
  attempt: number,
  reachable: readonly PeerId[],
): ReadonlyMap<PeerId, Answer> {
  const counted = new Map<PeerId, Answer>();
  for (const peer of reachable) {
    const kept = answers.get(peer);
    if (kept !== undefined && kept.attempt >= attempt) counted.set(peer, kept.answer);
  }
  return counted;
}

/** Everything that decides an open auction. */
export interface AuctionState {
  readonly auction: Auction;
  readonly answers: ReadonlyMap<PeerId, Answer>;
  readonly live: readonly PeerId[];
  /** Peers whose attempts at this task have failed. */
  readonly hasFailed: ReadonlySet<PeerId>;
  readonly tieBreak: string;
  readonly leader: PeerId;
}

/**
 * The auction closes when every live peer has answered, or at the end of the bid window if there is at least one bid.
 */
export function decide(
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

/** For the story: first the bids, best first, then the peers that declined. */
export function rankedAnswers({ answers, tieBreak, hasFailed, leader }: AuctionState, max: number): RankedAnswer[] {
  const ranked = rankBids(answers, tieBreak, hasFailed, leader);
  const bids = ranked.map(({ peer, bid }): RankedAnswer => ({ peer, answer: bid }));
  const declines = [...answers].flatMap(([peer, answer]) => (answer.type === 'decline' ? [{ peer, answer }] : []));
  return [...bids, ...declines].slice(0, max);
}
