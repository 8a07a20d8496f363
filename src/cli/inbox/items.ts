/** What waits for the user: the groups "Needs you" and "To review" of `peer status`, as items. This file is pure. */
import type { StatusJson } from '../../peer/control/schemas/peer.ts';
import { findAcceptableHold } from '../../view/concerns/concerns.ts';
import { groupWork, type WorkRow } from '../../view/groups.ts';
import { markBlockingAnswers } from '../../view/notices/waiting-issues.ts';
import { needsPermission } from '../../view/text/permission-text.ts';
import { isUpForReview } from '../../view/text/status-label.ts';
import { isApprovedButBlocked, piecesOfWork, type Work } from '../../view/work.ts';
import { findWatch } from '../forge/is-watched.ts';

/** In the order of the walk, so that agents work while the user reviews. No key can settle an item of the type `other`. */
export const ItemTypes = ['question', 'plan', 'failure', 'result', 'other'] as const;
export type ItemType = (typeof ItemTypes)[number];

export interface InboxItem extends WorkRow {
  readonly type: ItemType;
}

type MeshWork = Pick<StatusJson, 'tasks' | 'watches'> & Partial<Pick<StatusJson, 'waitingIssues'>>;

/** Lists the rows of `peer status`. `repository` is null for all repositories. */
export const listRows = (mesh: MeshWork, repository: string | null, nowMs: number): readonly WorkRow[] =>
  groupWork(markBlockingAnswers(piecesOfWork(mesh.tasks), mesh), nowMs)
    .flatMap(({ rows }) => rows)
    .filter(({ work }) => repository === null || work.origin.repository.toLowerCase() === repository.toLowerCase());

export const listItems = (mesh: MeshWork, repository: string | null, nowMs: number): readonly InboxItem[] =>
  listRows(mesh, repository, nowMs)
    .filter(({ group }) => group === 'person' || group === 'review')
    .map((row) => ({ ...row, type: typeOf(row, mesh) }))
    .toSorted((a, b) => ItemTypes.indexOf(a.type) - ItemTypes.indexOf(b.type) || byOldest(a.work, b.work));

const byOldest = (a: Work, b: Work): number =>
  (a.pull?.number ?? 0) - (b.pull?.number ?? 0) || Date.parse(a.changedAt) - Date.parse(b.changedAt);

function typeOf({ work, part }: WorkRow, { watches }: MeshWork): ItemType {
  if (part?.state === 'ended') return 'other';
  if (work.waitsFor === 'answer') return 'question';
  if (work.waitsFor === 'approval') return 'plan';
  // The permission lets code run with the repository's secrets, so it takes a whole command.
  if (work.waitsFor === 'retry') return needsPermission(work.current) ? 'other' : 'failure';
  const isMergedByMesh = work.pull !== null && findWatch(work.origin.repository, watches) !== undefined;
  return isUpForReview(work) && isMergedByMesh ? 'result' : 'other';
}

/** Whether `peer merge` shows the item. Tests that also fail on the base branch put a result under "Needs you". */
export function awaitsApproval({ group, work, part }: InboxItem): boolean {
  if (!isUpForReview(work) || part?.state === 'ended') return false;
  if (group === 'review' || findAcceptableHold(work.concerns) !== undefined) return true;
  return isApprovedButBlocked(work) && work.waitsFor === 'review';
}
