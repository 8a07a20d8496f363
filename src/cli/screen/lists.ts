import { widthOf } from '../../base/width.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { groupHeadings } from '../../view/groups.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import { isCostUnknown, lostPeerText, peerActivity, titlesByWorker } from '../../view/text/peer-text.ts';
import { isUpForReview, rowLabel } from '../../view/text/status-label.ts';
import { rowTitle } from '../../view/text/titles.ts';
import type { StatusLabel, Tone } from '../../view/text/tone.ts';
import { cannotTestText } from '../../view/text/unfit-text.ts';
import { fitFacts, minReviewTitleWidth, reviewTitleWidthOf } from '../output/fit-facts.ts';
import { type PeerRow, type TaskRow, taskRows } from './rows.ts';
import type { ScreenState } from './state.ts';
import { fitSpan, highlightLine, type Line, type Span, type Style, span } from './terminal/text.ts';

/** Formats a scroll position such as `1–10 of 25`. Returns an empty string if all rows fit. */
const formatVisibleRange = (top: number, height: number, count: number): string =>
  count <= height ? '' : `${top + 1}–${Math.min(count, top + height)} of ${count}`;

export function renderPeerTable(state: ScreenState, width: number, height: number): readonly Line[] {
  const { peerRows: rows, cursors, focusedPane, filters } = state;
  const { scrollTop, id } = cursors.peers;
  const visibleRows = rows.slice(scrollTop, scrollTop + height);
  const columns = layOutPeerColumns(rows, width);
  const headingLine = [
    fitSpan(span(' PC', 'bold'), columns.nameWidth + 5),
    ...peerCells(['LOAD', 'SPECIALTIES', 'AGENT', 'TODAY'], columns).map((headingCell) => ({
      ...headingCell,
      styles: ['dim'] as const,
    })),
    span(formatVisibleRange(scrollTop, height, rows.length), 'dim'),
  ];
  const taskTitleByWorker = titlesByWorker(state.tasks.values(), state.titleOf);
  const lines = visibleRows.map((row) => renderPeerLine(state, row, columns, taskTitleByWorker));
  const emptyMessage = filters.peers === '' ? [] : [[span('   no PC matches', 'dim')]];
  return [
    headingLine,
    ...(rows.length === 0
      ? emptyMessage
      : highlightSelected(lines, visibleRows, focusedPane === 'peers' ? id : null, width)),
  ];
}

function peerRowName(row: PeerRow): string {
  if ('peer' in row) return `${row.peer.name}${row.peer.self ? ' (here)' : ''}`;
  return 'lost' in row ? row.lost.name : '';
}

interface PeerColumns {
  readonly nameWidth: number;
  /** The widths of the load, the specialties, the agent and the cost, each with its gap. 0 omits a column. */
  readonly cellWidths: readonly number[];
}

/** What a PC is doing gets at least this much, before the agent gets a column or the specialties a wider one. */
const minActivityWidth = 24;
/** Fits the heading, and any built-in specialty. */
const minSpecialtiesWidth = 13;

function layOutPeerColumns(rows: readonly PeerRow[], width: number): PeerColumns {
  const peers = rows.flatMap((row) => ('peer' in row ? row.peer : []));
  const widthFor = (texts: readonly string[]): number => Math.max(...texts.map(widthOf)) + 2;
  const nameWidth = Math.min(18, Math.max(4, ...rows.map((row) => widthOf(peerRowName(row)))));
  const loadWidth = widthFor(['LOAD', ...peers.map(loadOf)]);
  const costWidth = peers.some((peer) => !isCostUnknown(peer)) ? 8 : 0;
  const spareWidth = width - (nameWidth + 5) - loadWidth - costWidth - minActivityWidth;
  const specialtiesWidth = Math.max(
    minSpecialtiesWidth,
    Math.min(spareWidth, widthFor(['', ...peers.map(specialtiesOf)])),
  );
  const agentWidth = widthFor(['AGENT', ...peers.map(({ executor }) => executor ?? 'none')]);
  const hasAgentColumn = specialtiesWidth + agentWidth <= spareWidth;
  return { nameWidth, cellWidths: [loadWidth, specialtiesWidth, hasAgentColumn ? agentWidth : 0, costWidth] };
}

const loadOf = ({ running, capacity }: PeerJson): string => `${running}/${capacity}`;
const specialtiesOf = ({ specialties }: PeerJson): string => specialties.join(',');

const peerCells = (texts: readonly string[], { cellWidths }: PeerColumns): Line =>
  cellWidths.flatMap((width, index) => (width === 0 ? [] : [fitSpan(span(texts[index] ?? ''), width - 1), span(' ')]));

function renderPeerLine(
  state: ScreenState,
  row: PeerRow,
  columns: PeerColumns,
  taskTitleByWorker: ReadonlyMap<string, string>,
): Line {
  if ('refused' in row) return [span(`   ${row.refused}`, 'red')];
  const nameCells = [span('   '), fitSpan(span(peerRowName(row)), columns.nameWidth), span('  ')];
  if ('lost' in row)
    return [...nameCells, ...peerCells([], columns), span(lostPeerText(row.lost, state.nowMs), 'bold')];
  const { peer } = row;
  const { executor, spentTodayUsd } = peer;
  const cost = isCostUnknown(peer) ? '-' : formatUsd(spentTodayUsd ?? 0);
  const cells = peerCells([loadOf(peer), specialtiesOf(peer), executor ?? 'none', cost], columns);
  const limit = cannotTestText(peer);
  const limitSpans = limit === null ? [] : [span(limit, 'bold'), span(' · ', 'dim')];
  return [
    ...nameCells,
    ...cells,
    ...limitSpans,
    statusSpan(peerActivity(peer, taskTitleByWorker.get(peer.peer), state.nowMs)),
  ];
}

/** Renders the line above the task list, such as `1–10 of 25 tasks`. The line is empty if all tasks are visible. */
export function renderTaskScrollIndicator(state: ScreenState, width: number, height: number): Line {
  const { taskRows: rows, cursors, isFollowing } = state;
  const countTasks = (subset: readonly TaskRow[]): number => subset.filter(({ id }) => id !== null).length;
  const { scrollTop } = cursors.tasks;
  const [countAbove, visibleCount, totalCount] = [rows.slice(0, scrollTop), visibleTaskRows(state, height), rows].map(
    countTasks,
  );
  const text = isFollowing
    ? visibleCount === totalCount
      ? ''
      : `${visibleCount} of ${totalCount}`
    : formatVisibleRange(countAbove ?? 0, visibleCount ?? 0, totalCount ?? 0);
  return text === '' ? [] : [span(`${text} tasks`.padStart(width - 1), 'dim')];
}

const visibleTaskRows = (
  { groups, taskRows: rows, cursors, isFollowing }: ScreenState,
  height: number,
): readonly TaskRow[] =>
  isFollowing ? taskRows(groups, height) : rows.slice(cursors.tasks.scrollTop, cursors.tasks.scrollTop + height);

export function renderTaskList(state: ScreenState, width: number, height: number): readonly Line[] {
  const { taskRows: rows, cursors, focusedPane, filters } = state;
  const visibleRows = visibleTaskRows(state, height);
  if (rows.length === 0)
    return [
      [span(filters.tasks === '' ? ' No tasks yet. To create one, run `peer submit`.' : ' no task matches', 'dim')],
    ];
  return highlightSelected(
    visibleRows.map((row) => renderTaskLine(state, row, width)),
    visibleRows,
    focusedPane === 'tasks' ? cursors.tasks.id : null,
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
    return id !== null && id === selectedId ? highlightLine(line, width) : line;
  });

/** The fraction of a task line that the title takes, if its state leaves that much. */
const titleWidthRatio = 0.55;
/** Enough to recognize a task. */
const minTitleWidth = 12;
/** For a title next to a question or an error, which may be too long for any line. */
const readableTitleWidth = 24;

function renderTaskLine(state: ScreenState, row: TaskRow, width: number): Line {
  if (row.id === null)
    return [
      span(` ${groupHeadings[row.group]}`, 'bold', ...(row.group === 'person' ? (['red'] as const) : [])),
      span(` ${row.count}`, 'dim'),
    ];
  const statusLabel = rowLabel(row, state.nameOf, state.nowMs);
  const sharedWidth = width - 4;
  const leftByState = sharedWidth - widthOf(statusSpan(statusLabel).text);
  const { current, waitsFor } = row.work;
  const hasFreeText = current.question !== null || waitsFor === 'retry';
  const isReview = isUpForReview(row.work);
  const reviewTitleWidth =
    waitsFor === 'fix' ? Math.max(leftByState, minReviewTitleWidth) : reviewTitleWidthOf(sharedWidth);
  const titleWidth = Math.min(
    Math.floor(sharedWidth * titleWidthRatio),
    isReview ? reviewTitleWidth : Math.max(leftByState, hasFreeText ? readableTitleWidth : minTitleWidth),
  );
  const text = isReview ? fitFacts(statusLabel.text, sharedWidth - titleWidth) : statusLabel.text;
  const title = fitSpan(span(rowTitle(row, state.titleOf)), titleWidth);
  return [span('   '), title, span(' '), statusSpan({ ...statusLabel, text })];
}

/** Styles for each tone of a status label. `act` means that the user must act. */
const toneStyles: Readonly<Record<Tone, readonly Style[]>> = {
  act: ['red'],
  warn: ['bold'],
  good: [],
  plain: [],
  quiet: ['dim'],
};

const statusSpan = ({ text, tone }: StatusLabel): Span => span(text, ...toneStyles[tone]);
