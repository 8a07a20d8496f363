import { groupDeclines } from '../../../election/placement/placement.ts';
import { generalistMatch, ScoreCriteria } from '../../../election/placement/score.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import { hasMovedWork } from '../../task/attempts.ts';
import type { BidJson, TaskJson } from '../../task-json.ts';
import { joinWords } from '../cause-text.ts';
import type { PeerNameLookup } from '../task-text.ts';
import { offerText } from './auction-text.ts';
import { formatWaitReason } from './wait-reason.ts';

/** Says why a PC has won by this criterion of the score. */
function advantageText(part: (typeof ScoreCriteria)[number]['part'], offer: string, competitorName: string): string {
  return {
    fit: `${competitorName} cannot run one of the repository's checks`,
    specialty: offer,
    freeSlots: 'it has more free slots',
    idleCores: 'it has more idle cores',
    warm: 'it already has a clone of the repository',
  }[part];
}

function specialtyAdvantageText(match: number, requires: readonly string[]): string {
  const offer = `it ${offerText(match, requires)}`;
  if (requires.length === 0) return `the task needs no specialty, and ${offer}`;
  return match === generalistMatch ? `${offer}, and no ${joinWords(requires, 'or')} specialist was available` : offer;
}

/** Explains why the worker was chosen, based on the latest bids. Returns null if there was no choice. */
export function explainPlacement(task: TaskJson, nameOf: PeerNameLookup): string | null {
  const { worker, bids, attempts } = task;
  const winningBid = bids.find(({ peer }) => peer === worker);
  if (winningBid === undefined || winningBid.decline !== null) return null;
  const otherBids = bids.filter((bid) => bid !== winningBid);
  if (otherBids.length === 0) return null;
  const competingBid = otherBids.find(({ decline }) => decline === null);
  const declineGroups = groupDeclines(
    otherBids.flatMap(({ peer, decline }) => {
      if (decline === null || decline.why.code === 'work-moved') return [];
      const until = decline.until === null ? null : wallMs(Date.parse(decline.until));
      return [{ name: nameOf(peer), decline: { type: 'decline', why: decline.why, until } }];
    }),
  );
  const mover = attempts.findLast((attempt) => hasMovedWork(attempt) && attempt.worker !== worker);
  const soleReason = mover ? `${nameOf(mover.worker)} has moved its work` : 'no other PC offered to take the task';
  const reason = competingBid ? explainWinningBid(winningBid, competingBid, task, nameOf) : soleReason;
  return `${nameOf(worker)}: ${reason}${declineGroups.length === 0 ? '' : `; ${formatWaitReason({ type: 'declined', declined: declineGroups })}`}`;
}

function explainWinningBid(
  winningBid: BidJson,
  competingBid: BidJson,
  { attempts, requires }: TaskJson,
  nameOf: PeerNameLookup,
): string {
  const competitorName = nameOf(competingBid.peer);
  if (competingBid.score > winningBid.score) {
    const hasTried = attempts.some(({ worker, outcome }) => worker === competingBid.peer && outcome !== null);
    return hasTried ? `${competitorName} already tried this task` : `it answered before ${competitorName}`;
  }
  if (competingBid.score === winningBid.score) return `tied with ${competitorName}`;
  if (winningBid.score === 1) return 'it has work that an earlier attempt could not save';
  if (competingBid.score === 0)
    return `${competitorName} has handed this work over, or cannot continue its conversation`;
  const leadIn = (part: string): number => (winningBid.parts[part] ?? 0) - (competingBid.parts[part] ?? 0);
  // A stored bid of an earlier version has only some of the parts, and another sum.
  const decisive = ScoreCriteria.find(
    ({ part }) => part in winningBid.parts && part in competingBid.parts && leadIn(part) !== 0,
  );
  const offer = specialtyAdvantageText(winningBid.parts.specialty ?? 0, requires);
  return decisive !== undefined && leadIn(decisive.part) > 0
    ? advantageText(decisive.part, offer, competitorName)
    : `its bid was higher than that of ${competitorName}`;
}
