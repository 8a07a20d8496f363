import { groupDeclines } from '../election/placement.ts';
import { wallMs } from '../protocol/values/ids.ts';
import type { BidJson, TaskJson } from './task-json.ts';
import type { PeerNameLookup } from './task-text.ts';
import { waitText } from './wait-reason.ts';

/** Display text for each component of a bid's score, highest weight first. */
const advantages: readonly (readonly [part: string, words: string])[] = [
  ['specialty', 'it is better at this kind of task'],
  ['freeSlots', 'it has more room'],
  ['warm', 'it has a clone of the repository'],
  ['success', 'its agents have succeeded more often'],
];

/** Explains why the worker was chosen, based on the latest bids. Returns null if no PC has been chosen yet. */
export function explainPlacement({ worker, bids, attempts }: TaskJson, nameOf: PeerNameLookup): string | null {
  const winningBid = bids.find(({ peer }) => peer === worker);
  if (winningBid === undefined || winningBid.decline !== null) return null;
  const otherBids = bids.filter((bid) => bid !== winningBid);
  const rival = otherBids.find(({ decline }) => decline === null);
  const declined = groupDeclines(
    otherBids.flatMap(({ peer, decline }) => {
      if (decline === null) return [];
      const until = decline.until === null ? null : wallMs(Date.parse(decline.until));
      return [{ name: nameOf(peer), decline: { type: 'decline', why: decline.why, until } }];
    }),
  );
  const reason = rival === undefined ? 'no other PC could take it' : compareBids(winningBid, rival, attempts, nameOf);
  return `${nameOf(worker)}: ${reason}${declined.length === 0 ? '' : `; ${waitText({ type: 'declined', declined })}`}`;
}

function compareBids(
  winningBid: BidJson,
  rival: BidJson,
  attempts: TaskJson['attempts'],
  nameOf: PeerNameLookup,
): string {
  const name = nameOf(rival.peer);
  if (rival.score > winningBid.score) {
    const hasTried = attempts.some(({ worker, outcome }) => worker === rival.peer && outcome !== null);
    return hasTried ? `${name} has tried it already` : `it answered before ${name}`;
  }
  const winningAdvantages = advantages.filter(([part]) => (winningBid.parts[part] ?? 0) > (rival.parts[part] ?? 0));
  return winningAdvantages.length === 0
    ? `as good a choice as ${name}`
    : `${winningAdvantages.map(([, text]) => text).join(', ')}`;
}
