/** An issue that is built in parts is a piece of work, and so is each part. This file puts the parts below their parent. */
import { addUsd } from '../protocol/values/money.ts';
import { parseIssueKey } from '../protocol/values/task-key.ts';
import type { PartJson, TaskJson } from './task-json.ts';

/** What `piecesOfWork` knows before it has looked at parts. */
interface Piece {
  readonly origin: TaskJson;
  readonly current: TaskJson;
  readonly steps: readonly TaskJson[];
  readonly status: TaskJson['status'];
  readonly costUsd: number | null;
}

export interface PartWith<Work> extends PartJson {
  /** Null until it has started, and after its tasks are pruned. */
  readonly work: Work | null;
}

/** Whether the task stands for the parts of its issue, after their approval. */
export const isInParts = ({ parts }: Pick<TaskJson, 'parts'>): boolean =>
  parts !== undefined && parts.state !== 'proposed';

/** Returns the piece's parts, each with its newest work. Null unless a plan with parts is approved. */
export function findParts<Work extends Piece>(piece: Work, pieces: readonly Work[]): readonly PartWith<Work>[] | null {
  const { parts } = piece.steps.findLast(isInParts) ?? {};
  const parent = parseIssueKey(piece.origin.key);
  if (parts === undefined || parent === null) return null;
  return parts.list.map((part) => {
    const isOfPart = ({ origin }: Work): boolean => {
      const issue = parseIssueKey(origin.key);
      if (issue?.repository !== parent.repository || parts.state === 'approved') return false;
      if (part.issue !== null) return issue.number === part.issue;
      return origin.part?.parent === parent.number && origin.part.number === part.number;
    };
    const work = pieces.findLast(isOfPart) ?? null;
    if (work === null) return { ...part, work };
    // The poller's word may be late, and a PC that has restarted lacks it.
    const isBehind = part.state === 'unmade' || (part.state === 'waiting' && work.status !== 'cancelled');
    const state = !isBehind ? part.state : work.status === 'merged' ? 'done' : 'started';
    return { ...part, issue: parseIssueKey(work.origin.key)?.number ?? null, state, work };
  });
}

/** Returns the cost of a piece of work with its parts. Null if none has reported a cost. */
export function totalCostOf(work: Pick<Piece, 'costUsd'> & { readonly parts?: readonly PartWith<Piece>[] }) {
  const costs = [work, ...(work.parts ?? []).map((part) => part.work)].flatMap((piece) => piece?.costUsd ?? []);
  return costs.length === 0 ? null : costs.reduce((sum, usd) => addUsd(sum, usd));
}
