import { widthOf } from '../../base/width.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { groupHeadings } from '../../view/groups.ts';
import { isCostUnknown, lostText, peerActivity, titlesByWorker } from '../../view/peer-text.ts';
import { type StatusLabel, type Tone, taskStatusLabel } from '../../view/status-label.ts';
import { type PeerRow, type TaskRow, taskRows } from './rows.ts';
import type { ScreenState } from './state.ts';
import { cell, type Line, type Span, type Style, selectedLine, span } from './terminal/text.ts';

const rangeText = (top: number, height: number, count: number): string =>
  count <= height ? '' : `${top + 1}–${Math.min(count, top + height)} of ${count}`;

/** Renders the table of PCs, with a heading line. */
export function peerTable(state: ScreenState, width: number, height: number): readonly Line[] {
  const { peerRows: rows, cursors, pane, filters } = state;
  const { top, id } = cursors.peers;
  const visible = rows.slice(top, top + height);
  const nameWidth = Math.min(18, Math.max(4, ...rows.map((row) => widthOf(peerRowName(row)))));
  const columns: PeerColumns = {
    name: nameWidth,
    hasAgent: width >= 70,
    hasCost: rows.some((row) => 'peer' in row && !isCostUnknown(row.peer)),
  };
  const head = [
    cell(span(' PC', 'bold'), nameWidth + 5),
    ...peerCells(['LOAD', 'AGENT', 'TODAY'], columns).map((headingCell) => ({
      ...headingCell,
      styles: ['dim'] as const,
    })),
    span(rangeText(top, height, rows.length), 'dim'),
  ];
  const titles = titlesByWorker(state.tasks.values(), state.titleOf);
  const lines = visible.map((row) => peerLine(state, row, columns, titles));
  const emptyMessage = filters.peers === '' ? [] : [[span('   no PC matches', 'dim')]];
  return [
    head,
    ...(rows.length === 0 ? emptyMessage : highlightSelected(lines, visible, pane === 'peers' ? id : null, width)),
  ];
}

function peerRowName(row: PeerRow): string {
  if ('peer' in row) return `${row.peer.name}${row.peer.self ? ' (here)' : ''}`;
  return 'lost' in row ? row.lost.name : '';
}

interface PeerColumns {
  /** The width of the name column. */
  readonly name: number;
  /** False in a narrow terminal. */
  readonly hasAgent: boolean;
  /** True if any agent reports costs. */
  readonly hasCost: boolean;
}

const peerCells = ([load = '', agent = '', cost = '']: readonly string[], { hasAgent, hasCost }: PeerColumns): Line => [
  cell(span(load), 6),
  ...(hasAgent ? [cell(span(agent), 13)] : []),
  ...(hasCost ? [cell(span(cost), 8)] : []),
];

function peerLine(state: ScreenState, row: PeerRow, columns: PeerColumns, titles: ReadonlyMap<string, string>): Line {
  if ('refused' in row) return [span(`   ${row.refused}`, 'red')];
  const name = [span('   '), cell(span(peerRowName(row)), columns.name), span('  ')];
  if ('lost' in row) return [...name, ...peerCells([], columns), span(lostText(row.lost, state.nowMs), 'bold')];
  const { peer } = row;
  const { running, capacity, executor, spentTodayUsd } = peer;
  const cost = isCostUnknown(peer) ? '-' : formatUsd(spentTodayUsd ?? 0);
  const values = peerCells([`${running}/${capacity}`, executor ?? 'none', cost], columns);
  return [...name, ...values, noteSpan(peerActivity(peer, titles.get(peer.peer), state.nowMs))];
}

/** Renders the line above the task list that says which tasks are visible. Empty if all are. */
export function taskPosition(state: ScreenState, width: number, height: number): Line {
  const { taskRows: rows, cursors, isFollowing } = state;
  const countTasks = (subset: readonly TaskRow[]): number => subset.filter(({ id }) => id !== null).length;
  const { top } = cursors.tasks;
  const [countAbove, visibleCount, totalCount] = [rows.slice(0, top), visibleTaskRows(state, height), rows].map(
    countTasks,
  );
  const text = isFollowing
    ? visibleCount === totalCount
      ? ''
      : `${visibleCount} of ${totalCount}`
    : rangeText(countAbove ?? 0, visibleCount ?? 0, totalCount ?? 0);
  return text === '' ? [] : [span(`${text} tasks`.padStart(width - 1), 'dim')];
}

const visibleTaskRows = (
  { groups, taskRows: rows, cursors, isFollowing }: ScreenState,
  height: number,
): readonly TaskRow[] =>
  isFollowing ? taskRows(groups, height) : rows.slice(cursors.tasks.top, cursors.tasks.top + height);

/** Renders the grouped tasks that fit in `height` rows. */
export function taskList(state: ScreenState, width: number, height: number): readonly Line[] {
  const { taskRows: rows, cursors, pane, filters } = state;
  const visible = visibleTaskRows(state, height);
  if (rows.length === 0)
    return [[span(filters.tasks === '' ? ' no tasks yet: submit one with `peer submit`' : ' no task matches', 'dim')]];
  return highlightSelected(
    visible.map((row) => taskLine(state, row, width)),
    visible,
    pane === 'tasks' ? cursors.tasks.id : null,
    width,
  );
}

const highlightSelected = (
  lines: readonly Line[],
  rows: readonly { readonly id: string | null }[],
  selectedId: string | null,
  width: number,
): readonly Line[] =>
  lines.map((line, index) => {
    const id = rows[index]?.id ?? null;
    return id !== null && id === selectedId ? selectedLine(line, width) : line;
  });

/** The title's share of a task line. In 80 columns, `PR #101 · approved, checks passed` fits beside it. */
const titleShare = 0.55;

function taskLine(state: ScreenState, row: TaskRow, width: number): Line {
  if (row.id === null)
    return [
      span(` ${groupHeadings[row.group]}`, 'bold', ...(row.group === 'person' ? (['red'] as const) : [])),
      span(` ${row.count}`, 'dim'),
    ];
  const titleWidth = Math.floor((width - 4) * titleShare);
  const note = taskStatusLabel(row.task, row.group, state.nameOf, state.nowMs);
  return [span('   '), cell(span(state.titleOf(row.task)), titleWidth), span(' '), noteSpan(note)];
}

const toneStyles: Readonly<Record<Tone, readonly Style[]>> = {
  act: ['red'],
  warn: ['bold'],
  good: [],
  plain: [],
  quiet: ['dim'],
};

const noteSpan = ({ text, tone }: StatusLabel): Span => span(text, ...toneStyles[tone]);
