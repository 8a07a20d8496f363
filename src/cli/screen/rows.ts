import type { PeersJson } from '../../peer/control/schemas/peer.ts';
import { matchesAllWords, splitFilterWords } from '../../view/filter.ts';
import { allocateLines, type Group, type GroupName, type WorkRow } from '../../view/groups.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import { listAbsentPcs } from '../../view/text/peer-text.ts';
import type { ListRow } from './list.ts';

/** A row of the task list: a group heading (null id) or a piece of work. */
export type TaskRow = { readonly id: null; readonly group: GroupName; readonly count: number } | WorkRow;

/** Returns a heading row for each group, followed by its work. With `maxRows`, each group shows only its first rows. */
export function taskRows(groups: readonly Group[], maxRows = Number.POSITIVE_INFINITY): readonly TaskRow[] {
  const rowsPerGroup = maxRows === Number.POSITIVE_INFINITY ? [] : allocateLines(groups, maxRows);
  return groups.flatMap(({ name: group, pieces, rows }, index): readonly TaskRow[] => [
    { id: null, group, count: pieces.length },
    ...rows.slice(0, rowsPerGroup[index]),
  ]) satisfies readonly ListRow[];
}

/** Returns the row that the screen selects by itself: the work that has been running the longest, or else the first. */
export function autoSelectedTaskId(groups: readonly Group[]): string | null {
  const rows = groups.flatMap((group) => group.rows);
  return (rows.find(({ work }) => work.waitsFor === 'agent') ?? rows[0])?.id ?? null;
}

/**
 * A row of the PC list: a mesh member, a peer that recently disconnected without notice (`lost`), or a member that is
 * off (`absent`).
 */
export type PeerRow =
  | { readonly id: string; readonly peer: PeerJson }
  | { readonly id: string; readonly lost: LostPeer }
  | { readonly id: string; readonly absent: { readonly name: string } };

type LostPeer = PeersJson['lost'][number];

export function pcNameOf(row: PeerRow): string {
  if ('peer' in row) return row.peer.name;
  return 'lost' in row ? row.lost.name : row.absent.name;
}

export function peerRows(mesh: PeersJson, filter: string): readonly PeerRow[] {
  const { peers, lost } = mesh;
  const words = splitFilterWords(filter);
  // List lost peers first: in a large mesh, only the first rows are visible.
  return [
    ...lost
      .filter(({ name }) => matchesAllWords(words, [name]))
      .map((lostPeer) => ({ id: lostPeer.peer, lost: lostPeer })),
    ...peers
      .filter(({ name, specialties, executor }) => matchesAllWords(words, [name, ...specialties, executor ?? '']))
      .map((peer) => ({ id: peer.peer, peer })),
    ...listAbsentPcs(mesh)
      .filter(({ name }) => matchesAllWords(words, [name]))
      .map((absent) => ({ id: absent.peer, absent })),
  ];
}
