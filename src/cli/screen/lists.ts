import { widthOf } from '../../base/text/width.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { groupHeadings, groupNotes } from '../../view/groups.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import { shortQuotaText } from '../../view/text/models/quota-text.ts';
import {
  absentPcText,
  isCostUnknown,
  lostPeerText,
  payersText,
  peerActivity,
  titlesByWorker,
} from '../../view/text/peer-text.ts';
import { isSpecial } from '../../view/text/review-text.ts';
import { factSeparator, isUpForReview, rowLabel } from '../../view/text/status-label.ts';
import { rowTitle } from '../../view/text/titles.ts';
import type { StatusLabel } from '../../view/text/tone.ts';
import { cannotTestText } from '../../view/text/unfit-text.ts';
import { fitFacts, maxTitleWidthOf, reviewTitleWidthOf } from '../output/fit-facts.ts';
import { type PeerRow, pcNameOf, type TaskRow, taskRows } from './rows.ts';
import type { ScreenState } from './state.ts';
import { fitSpan, highlightLine, type Line, type Span, span, toneStyles } from './terminal/text.ts';

/** Formats a scroll position such as `1–10 of 25`. Returns an empty string if all rows fit. */
const formatVisibleRange = (top: number, height: number, count: number): string =>
  count <= height ? '' : `${top + 1}–${Math.min(count, top + height)} of ${count}`;

export function renderPeerTable(state: ScreenState, width: number, height: number): readonly Line[] {
  const { peerRows: rows, cursors, focusedPane, filters } = state;
  const { scrollTop, id } = cursors.peers;
  const visibleRows = rows.slice(scrollTop, scrollTop + height);
  const columns = layOutPeerColumns(rows, width, state.nowMs);
  const headingLine = [
    fitSpan(span(' PC', 'bold'), columns.nameWidth + 5),
    ...peerCells(['LOAD', 'SPECIALTIES', 'AGENT', 'PAID BY', 'TODAY', 'QUOTA'], columns).map((headingCell) => ({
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
  return pcNameOf(row);
}

interface PeerColumns {
  readonly nameWidth: number;
  /** The widths of the load, the specialties, the agent, its payer, the cost and the quota, each with its gap. 0 omits a column. */
  readonly cellWidths: readonly number[];
}

/** What a PC is doing gets at least this much, before the agent gets a column or the specialties a wider one. */
const minActivityWidth = 24;
/** Fits the heading, and any built-in specialty. */
const minSpecialtiesWidth = 13;

function layOutPeerColumns(rows: readonly PeerRow[], width: number, nowMs: number): PeerColumns {
  const peers = rows.flatMap((row) => ('peer' in row ? row.peer : []));
  const widthFor = (texts: readonly string[]): number => Math.max(...texts.map(widthOf)) + 2;
  const nameWidth = Math.min(18, Math.max(4, ...rows.map((row) => widthOf(peerRowName(row)))));
  const loadWidth = widthFor(['LOAD', ...peers.map(loadOf)]);
  const costWidth = peers.some((peer) => !isCostUnknown(peer)) ? 8 : 0;
  const quotaWidth = peers.some((peer) => shortQuotaText(peer, nowMs) !== null) ? widthFor(['100% left']) : 0;
  const spareWidth = width - (nameWidth + 5) - loadWidth - costWidth - quotaWidth - minActivityWidth;
  const specialtiesWidth = Math.max(
    minSpecialtiesWidth,
    Math.min(spareWidth, widthFor(['', ...peers.map(specialtiesOf)])),
  );
  const agentWidth = widthFor(['AGENT', ...peers.map(({ executor }) => executor ?? 'none')]);
  const payers = peers.flatMap((peer) => payersText(peer) ?? []);
  const wantedPayerWidth = payers.length === 0 ? 0 : widthFor(payers);
  const payerWidth = specialtiesWidth + wantedPayerWidth <= spareWidth ? wantedPayerWidth : 0;
  const hasAgentColumn = specialtiesWidth + payerWidth + agentWidth <= spareWidth;
  return {
    nameWidth,
    cellWidths: [loadWidth, specialtiesWidth, hasAgentColumn ? agentWidth : 0, payerWidth, costWidth, quotaWidth],
  };
}

const loadOf = ({ running, capacity }: PeerJson): string => `${running}/${capacity}`;
const specialtiesOf = ({ specialties }: PeerJson): string => specialties.join(',');

const peerCells = (texts: readonly string[], { cellWidths }: PeerColumns): Line =>
  cellWidths.flatMap((width, index) => (width === 0 ? [] : [fitSpan(span(texts[index] ?? ''), width - 1), span(' ')]));

function renderPeerLine(
  state: ScreenState,
  row: PeerRow,
  columns: PeerColumns,
  taskTitleByWorker: ReturnType<typeof titlesByWorker>,
): Line {
  const nameCells = [span('   '), fitSpan(span(peerRowName(row)), columns.nameWidth), span('  ')];
  if ('lost' in row)
    return [...nameCells, ...peerCells([], columns), span(lostPeerText(row.lost, state.nowMs), 'bold')];
  if ('absent' in row) return [...nameCells, ...peerCells([], columns), span(absentPcText, 'dim')];
  const { peer } = row;
  const { executor, spentTodayUsd } = peer;
  const cost = isCostUnknown(peer) ? '-' : formatUsd(spentTodayUsd ?? 0);
  const cells = peerCells(
    [
      loadOf(peer),
      specialtiesOf(peer),
      executor ?? 'none',
      payersText(peer) ?? '-',
      cost,
      shortQuotaText(peer, state.nowMs) ?? '-',
    ],
    columns,
  );
  const limit = cannotTestText(peer);
  const limitSpans = limit === null ? [] : [span(limit, 'bold'), span(' · ', 'dim')];
  return [
    ...nameCells,
    ...cells,
    ...limitSpans,
    statusSpan(peerActivity(peer, taskTitleByWorker.get(peer.peer)?.join('; '), state.nowMs)),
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
  // The first rows count too, so that the column stays in place while a short list scrolls.
  const titleWidths = [...new Set([...rows.slice(0, 2 * height), ...visibleRows])].map((row) =>
    row.id === null ? 0 : widthOf(rowTitle(row, state.titleOf)),
  );
  const titleColumnWidth = Math.min(Math.max(...titleWidths) + 1, maxTitleWidthOf(width - marginsWidth));
  return highlightSelected(
    visibleRows.map((row) => renderTaskLine(state, row, width - marginsWidth, titleColumnWidth)),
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

/** The indent of a row, and the gap after its title. */
const marginsWidth = 4;
/** Enough to recognize a task. */
const minTitleWidth = 12;
/** For a title next to a question or an error, which may be too long for any line. */
const readableTitleWidth = 24;

/** The screen is read-only, so it names the command that acts. */
const screenNotes: typeof groupNotes = { ...groupNotes, person: 'run `peer inbox`', review: 'run `peer inbox`' };

function renderTaskLine(state: ScreenState, row: TaskRow, sharedWidth: number, titleColumnWidth: number): Line {
  if (row.id === null)
    return [
      span(` ${groupHeadings[row.group]}`, 'bold', ...(row.group === 'person' ? (['red'] as const) : [])),
      span(` ${[row.count, screenNotes[row.group]].filter(Boolean).join(factSeparator)}`, 'dim'),
    ];
  const { text, tone, facts } = rowLabel(row, state.nameOf, state.nowMs);
  const { work } = row;
  const hasFreeText = work.current.question !== null || work.waitsFor === 'retry' || work.isBlocking;
  const leftByFacts = isUpForReview(work)
    ? reviewTitleWidthOf(facts, sharedWidth)
    : Math.max(sharedWidth - widthOf(span(text).text), hasFreeText ? readableTitleWidth : minTitleWidth);
  // Many tasks wait for the same reason, which the details have in full. Only the titles tell them apart.
  const isWaiting = work.waitsFor === 'pc' || work.waitsFor === 'help';
  const titleWidth = isWaiting ? titleColumnWidth : Math.min(titleColumnWidth, leftByFacts);
  const factSpans = fitFacts(work, facts, sharedWidth - titleWidth).flatMap((fact, index) => [
    statusSpan({ text: index === 0 ? ' ' : factSeparator, tone }),
    statusSpan(isSpecial(fact) ? fact : { ...fact, tone }),
  ]);
  return [span('   '), fitSpan(span(rowTitle(row, state.titleOf)), titleWidth), ...factSpans];
}

const statusSpan = ({ text, tone }: StatusLabel): Span => span(text, ...toneStyles[tone]);
