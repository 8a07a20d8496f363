import type { Cause, DeclineGroup } from '../../protocol/causes.ts';
import type { Bid, BidAnswer, Decline } from '../../protocol/coordination/bids.ts';
import { compareStrings } from '../../protocol/values/compare-strings.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { rankByHash } from '../electorate.ts';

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
        Number(a === 'no-model') - Number(b === 'no-model') ||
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
  const { why, until, foundAt } = decliners.map(({ decline }) => decline).reduce((a, b) => (endsSooner(b, a) ? b : a));
  const names = decliners.length > Limits.declineNames ? [] : decliners.map(({ name }) => name).sort(compareStrings);
  return { why, until, ...(foundAt && { foundAt }), count: decliners.length, names };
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
    case 'model-limit':
      return `${cause.code} ${cause.family}`;
    case 'no-executor':
      return `${cause.code} ${cause.fixes.join(' ')}`;
    default:
      return cause.code;
  }
}
