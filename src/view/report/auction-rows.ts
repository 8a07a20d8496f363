import { formatLocalTime } from '../../base/console-text.ts';
import { listStartedAttempts } from '../task/attempts.ts';
import type { TaskJson } from '../task-json.ts';
import { bidText, rankOf, specialtyLabel, specialtyText } from '../text/placement/auction-text.ts';
import { isEnded, outcomeText, type PeerNameLookup } from '../text/task-text.ts';
import { type ReportRow, rowMakerFor } from './row.ts';

const state = rowMakerFor('state');

/** Says how an open task is placed: its specialty, its leader, the latest bids, and each change of its worker. */
export function listAuctionRows(task: TaskJson, nameOf: PeerNameLookup): readonly ReportRow[] {
  if (isEnded(task) || task.order !== undefined) return [];
  const { bids, requires } = task;
  const attempts = listStartedAttempts(task);
  const moves = attempts.flatMap(({ worker, startedAt }, index) => {
    const last = attempts[index - 1];
    if (last === undefined || last.worker === worker) return [];
    const why = `its attempt on ${nameOf(last.worker)} ${outcomeText(last, task)}`;
    return state('reassigned', `to ${nameOf(worker)} at ${formatLocalTime(startedAt)}: ${why}`);
  });
  const bidRows = bids.flatMap((bid) => {
    const rank = rankOf(bid, bids);
    const text = bidText(bid, requires);
    return state('bids', rank === null ? `${nameOf(bid.peer)} ${text}` : `${rank}. ${nameOf(bid.peer)}: ${text}`);
  });
  return [
    ...state(specialtyLabel(task), specialtyText(task)),
    ...state('leader', leaderText(task, nameOf)),
    ...moves,
    ...bidRows,
  ];
}

/** A task for which no PC bids has no leader, so that a long queue needs no leases. */
export const leaderText = (task: TaskJson, nameOf: PeerNameLookup): string | null =>
  isEnded(task) ? null : task.leader === null ? 'none now' : `${nameOf(task.leader)} holds the lease`;
