import { widthOf } from '../../base/width.ts';
import { headings } from '../../facts/groups.ts';
import { doingNote, isUncounted, lostText, titlesByWorker } from '../../facts/peer-text.ts';
import { type Note, shortNote, type Tone } from '../../facts/short-note.ts';
import { usdText } from '../../protocol/values/money.ts';
import { type PeerRow, type TaskRow, taskRows } from './rows.ts';
import type { State } from './state.ts';
import { cell, type Line, type Span, type Style, selectedLine, span } from './terminal/text.ts';

const position = (top: number, height: number, count: number): string =>
  count <= height ? '' : `${top + 1}–${Math.min(count, top + height)} of ${count}`;

/** The PCs below a line of headings. */
export function peerTable(state: State, width: number, height: number): readonly Line[] {
  const { peerRows: rows, cursors, pane, filters } = state;
  const { top, id } = cursors.peers;
  const shown = rows.slice(top, top + height);
  const nameWidth = Math.min(18, Math.max(4, ...rows.map((row) => widthOf(nameText(row)))));
  const columns: Columns = {
    name: nameWidth,
    hasAgent: width >= 70,
    hasCost: rows.some((row) => 'peer' in row && !isUncounted(row.peer)),
  };
  const head = [
    cell(span(' PC', 'bold'), nameWidth + 5),
    ...cells(['LOAD', 'AGENT', 'TODAY'], columns).map((one) => ({ ...one, styles: ['dim'] as const })),
    span(position(top, height, rows.length), 'dim'),
  ];
  const titles = titlesByWorker(state.tasks.values(), state.titleOf);
  const lines = shown.map((row) => peerLine(state, row, columns, titles));
  const none = filters.peers === '' ? [] : [[span('   no PC matches', 'dim')]];
  return [head, ...(rows.length === 0 ? none : marked(lines, shown, pane === 'peers' ? id : null, width))];
}

function nameText(row: PeerRow): string {
  if ('peer' in row) return `${row.peer.name}${row.peer.self ? ' (here)' : ''}`;
  return 'lost' in row ? row.lost.name : '';
}

interface Columns {
  /** The width of the names. */
  readonly name: number;
  /** A narrow terminal has no room for it. */
  readonly hasAgent: boolean;
  /** Only if any agent reports what it costs. */
  readonly hasCost: boolean;
}

const cells = ([load = '', agent = '', cost = '']: readonly string[], { hasAgent, hasCost }: Columns): Line => [
  cell(span(load), 6),
  ...(hasAgent ? [cell(span(agent), 13)] : []),
  ...(hasCost ? [cell(span(cost), 8)] : []),
];

function peerLine(state: State, row: PeerRow, columns: Columns, titles: ReadonlyMap<string, string>): Line {
  if ('refused' in row) return [span(`   ${row.refused}`, 'red')];
  const name = [span('   '), cell(span(nameText(row)), columns.name), span('  ')];
  if ('lost' in row) return [...name, ...cells([], columns), span(lostText(row.lost, state.nowMs), 'bold')];
  const { peer } = row;
  const { running, capacity, executor, spentTodayUsd } = peer;
  const cost = isUncounted(peer) ? '-' : usdText(spentTodayUsd ?? 0);
  const values = cells([`${running}/${capacity}`, executor ?? 'none', cost], columns);
  return [...name, ...values, noteSpan(doingNote(peer, titles.get(peer.peer), state.nowMs))];
}

/** The line above the tasks: which of them are in sight, unless all are. */
export function taskPosition(state: State, width: number, height: number): Line {
  const { taskRows: rows, cursors, isFollowing } = state;
  const tasksIn = (some: readonly TaskRow[]): number => some.filter(({ id }) => id !== null).length;
  const { top } = cursors.tasks;
  const [above, shown, all] = [rows.slice(0, top), shownRows(state, height), rows].map(tasksIn);
  const text = isFollowing ? (shown === all ? '' : `${shown} of ${all}`) : position(above ?? 0, shown ?? 0, all ?? 0);
  return text === '' ? [] : [span(`${text} tasks`.padStart(width - 1), 'dim')];
}

const shownRows = ({ groups, taskRows: rows, cursors, isFollowing }: State, height: number): readonly TaskRow[] =>
  isFollowing ? taskRows(groups, height) : rows.slice(cursors.tasks.top, cursors.tasks.top + height);

/** The tasks in their groups, as many as there is room for. */
export function taskList(state: State, width: number, height: number): readonly Line[] {
  const { taskRows: rows, cursors, pane, filters } = state;
  const shown = shownRows(state, height);
  if (rows.length === 0)
    return [[span(filters.tasks === '' ? ' no tasks yet: submit one with `peer submit`' : ' no task matches', 'dim')]];
  return marked(
    shown.map((row) => taskLine(state, row, width)),
    shown,
    pane === 'tasks' ? cursors.tasks.id : null,
    width,
  );
}

const marked = (
  lines: readonly Line[],
  rows: readonly { readonly id: string | null }[],
  selected: string | null,
  width: number,
): readonly Line[] =>
  lines.map((line, index) => {
    const id = rows[index]?.id ?? null;
    return id !== null && id === selected ? selectedLine(line, width) : line;
  });

/** Of a task's line. In 80 columns, `PR #101 · approved, checks passed` fits beside it. */
const titleShare = 0.55;

function taskLine(state: State, row: TaskRow, width: number): Line {
  if (row.id === null)
    return [
      span(` ${headings[row.group]}`, 'bold', ...(row.group === 'person' ? (['red'] as const) : [])),
      span(` ${row.count}`, 'dim'),
    ];
  const titleWidth = Math.floor((width - 4) * titleShare);
  const note = shortNote(row.task, row.group, state.nameOf, state.nowMs);
  return [span('   '), cell(span(state.titleOf(row.task)), titleWidth), span(' '), noteSpan(note)];
}

const tones: Readonly<Record<Tone, readonly Style[]>> = {
  act: ['red'],
  warn: ['bold'],
  good: [],
  plain: [],
  quiet: ['dim'],
};

const noteSpan = ({ text, tone }: Note): Span => span(text, ...tones[tone]);
