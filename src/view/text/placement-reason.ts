import { groupDeclines } from '../../election/placement.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import type { BidJson, TaskJson } from '../task-json.ts';
import type { PeerNameLookup } from './task-text.ts';
import { formatWaitReason } from './wait-reason.ts';

/**
 * Display text for each component of a bid's score, highest weight first. `warm` means that the PC has already cloned
 * the repository.
 */
const advantageTexts: readonly (readonly [part: string, words: string])[] = [
  ['specialty', 'its specialties match best'],
  ['freeSlots', 'it has more free slots'],
  ['warm', 'it already has a clone of the repository'],
  ['success', 'its agents have succeeded more often'],
];

/** Explains why the worker was chosen, based on the latest bids. Returns null if there was no choice. */
export function explainPlacement({ worker, bids, attempts }: TaskJson, nameOf: PeerNameLookup): string | null {
  const winningBid = bids.find(({ peer }) => peer === worker);
  if (winningBid === undefined || winningBid.decline !== null) return null;
  const otherBids = bids.filter((bid) => bid !== winningBid);
  if (otherBids.length === 0) return null;
  const competingBid = otherBids.find(({ decline }) => decline === null);
  const declineGroups = groupDeclines(
    otherBids.flatMap(({ peer, decline }) => {
      if (decline === null) return [];
      const until = decline.until === null ? null : wallMs(Date.parse(decline.until));
      return [{ name: nameOf(peer), decline: { type: 'decline', why: decline.why, until } }];
    }),
  );
  const reason =
    competingBid === undefined
      ? 'no other PC offered to take the task'
      : explainWinningBid(winningBid, competingBid, attempts, nameOf);
  return `${nameOf(worker)}: ${reason}${declineGroups.length === 0 ? '' : `; ${formatWaitReason({ type: 'declined', declined: declineGroups })}`}`;
}

function explainWinningBid(
  winningBid: BidJson,
  competingBid: BidJson,
  attempts: TaskJson['attempts'],
  nameOf: PeerNameLookup,
): string {
  const competitorName = nameOf(competingBid.peer);
  if (competingBid.score > winningBid.score) {
    const hasTried = attempts.some(({ worker, outcome }) => worker === competingBid.peer && outcome !== null);
    return hasTried ? `${competitorName} already tried this task` : `it answered before ${competitorName}`;
  }
  const winningAdvantages = advantageTexts.filter(
    ([component]) => (winningBid.parts[component] ?? 0) > (competingBid.parts[component] ?? 0),
  );
  return winningAdvantages.length === 0
    ? `tied with ${competitorName}`
    : `${winningAdvantages.map(([, text]) => text).join(', ')}`;
}
