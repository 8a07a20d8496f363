import type { PeersJson } from '../../peer/control/schemas.ts';
import { allocateLines, type Group, type GroupName, groupWork, type WorkRow } from '../../view/groups.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import type { TaskJson } from '../../view/task-json.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { piecesOfWork, type Work } from '../../view/work.ts';
import type { ListRow } from './list.ts';

/** A row of the task list: a group heading (null id) or a piece of work. */
export type TaskRow = { readonly id: null; readonly group: GroupName; readonly count: number } | WorkRow;

export function filterTaskGroups(
  tasks: Iterable<TaskJson>,
  filter: string,
  nameOf: PeerNameLookup,
  nowMs: number,
): readonly Group[] {
  const words = splitFilterWords(filter);
  const groups = groupWork(piecesOfWork(tasks), nowMs);
  if (words.length === 0) return groups;
  const isMatch = ({ steps, current }: Work): boolean =>
    matchesAllWords(words, [
      ...steps.flatMap(({ id, title, key }) => [id, title, key]),
      current.repository,
      current.state,
      nameOf(current.worker),
    ]);
  return groups
    .map(({ name, rows }) => {
      const parentOf = ({ part, work }: WorkRow): Work => part?.parent ?? work;
      const pieces = [...new Set(rows.filter(({ work }) => isMatch(work)).map(parentOf))];
      return { name, pieces, rows: rows.filter((row) => pieces.includes(parentOf(row))) };
    })
    .filter(({ pieces }) => pieces.length > 0);
}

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
  return (rows.find(({ group }) => group === 'working') ?? rows[0])?.id ?? null;
}

export const splitFilterWords = (filter: string): readonly string[] =>
  filter.toLowerCase().split(/\s+/).filter(Boolean);

export function matchesAllWords(words: readonly string[], texts: readonly string[]): boolean {
  if (words.length === 0) return true;
  const haystack = texts.join('\n').toLowerCase();
  return words.every((word) => haystack.includes(word));
}

/**
 * A row of the PC list: a mesh member, a peer that recently disconnected without notice (`lost`), or a message about a
 * rejected connection (`refused`).
 */
export type PeerRow =
  | { readonly id: string; readonly peer: PeerJson }
  | { readonly id: string; readonly lost: LostPeer }
  | { readonly id: string; readonly refused: string };

type LostPeer = PeersJson['lost'][number];

export function peerRows({ peers, lost, refused }: PeersJson, filter: string): readonly PeerRow[] {
  const words = splitFilterWords(filter);
  // List refused and lost peers first: in a large mesh, only the first rows are visible.
  return [
    ...refused
      .filter(({ peer, reason }) => matchesAllWords(words, [peer, reason]))
      .map(({ peer, reason }) => ({ id: `refused ${peer}`, refused: `refused ${peer.slice(-8)}: ${reason}` })),
    ...lost
      .filter(({ name }) => matchesAllWords(words, [name]))
      .map((lostPeer) => ({ id: lostPeer.peer, lost: lostPeer })),
    ...peers
      .filter(({ name, specialties, executor }) => matchesAllWords(words, [name, ...specialties, executor ?? '']))
      .map((peer) => ({ id: peer.peer, peer })),
  ];
}
