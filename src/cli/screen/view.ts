import { formatLocalTime, pluralize } from '../../base/console-text.ts';
import { shorten, widthOf, wrapToFit } from '../../base/text/width.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { listAuctionRows } from '../../view/report/auction-rows.ts';
import { latestShownNumberOf } from '../../view/task/attempts.ts';
import { attemptName } from '../../view/text/task-text.ts';
import { fieldLines, peerDetailLines, workFields } from './details.ts';
import { layoutOf } from './layout.ts';
import { renderPeerTable, renderTaskList, renderTaskScrollIndicator } from './lists.ts';
import { renderPageLines } from './pages.ts';
import { pcNameOf } from './rows.ts';
import {
  logEndLine,
  type Pane,
  type ScreenState,
  type ScreenView,
  selectedPeer,
  selectedTask,
  selectedWork,
  visibleLog,
} from './state.ts';
import { highlightLine, type Line, plainText, span, truncateLine } from './terminal/text.ts';

/** Renders the whole screen: exactly `rows` lines, none wider than `columns`. */
export function renderScreen(state: ScreenState): readonly Line[] {
  const { columns, rows } = state;
  const body = state.view === 'overview' ? renderOverview(state) : renderFullScreenView(state, rows - 2);
  const footer = renderFooter(state);
  const headerAndBody = [renderHeader(state), ...padToHeight(body, rows - 2)].slice(
    0,
    Math.max(1, rows - footer.length),
  );
  return [...headerAndBody, ...footer].slice(0, rows).map((line) => truncateLine(line, columns));
}

const padToHeight = (lines: readonly Line[], height: number): readonly Line[] =>
  height < 1 ? [] : [...lines, ...Array<Line>(Math.max(0, height - lines.length)).fill([])].slice(0, height);

function renderFullScreenView(state: ScreenState, height: number): readonly Line[] {
  if (state.view === 'log') return renderLog(state, state.columns, height);
  return renderPageLines(state).slice(state.scrollPosition ?? 0);
}

// ── header and footer ──

function renderHeader(state: ScreenState): Line {
  const { columns, staleReason, nowMs, clockMs, mesh, view } = state;
  if (staleReason !== null)
    return highlightLine(
      [span(` ${staleReason}`, 'bold'), span(` · as of ${formatLocalTime(nowMs, clockMs)}`)],
      columns,
    );
  const task = selectedTask(state);
  if (view === 'help') return [span(' Keys', 'bold')];
  if (view === 'notices') return [span(' Notices', 'bold')];
  if (view === 'log' && task !== null) {
    const attempt = state.selectedAttempt ?? latestShownNumberOf(task);
    const worker = task.attempts.find(({ number }) => number === attempt)?.worker ?? null;
    const attemptLabel = attempt === 0 ? 'no attempt yet' : `${attemptName(task, attempt)} on ${state.nameOf(worker)}`;
    return [span(` ${attemptLabel} · `), span(state.titleOf(task), 'bold')];
  }
  if (view === 'details' || view === 'diff') return [span(' '), span(detailsTitle(state), 'bold')];
  return [span(` ${mesh.mesh}`, 'bold'), span(summaryText(state))];
}

function summaryText({ mesh, tasks }: ScreenState): string {
  const { meshUsd, meshDailyBudgetUsd } = mesh.spend;
  const activeCount = [...tasks.values()].filter(({ status }) => status === 'working').length;
  const cost = meshUsd === 0 && meshDailyBudgetUsd === null ? [] : [`${formatUsd(meshUsd, meshDailyBudgetUsd)} today`];
  return ['', pluralize(mesh.peers.length, 'PC'), `${pluralize(activeCount, 'task')} running`, ...cost].join(' · ');
}

/** Key hints for each view, most useful first. Hints that do not fit are dropped. */
const keyHintsByView: Readonly<Record<Exclude<ScreenView, 'overview'> | Pane, readonly string[]>> = {
  tasks: ['? help', 'q quit', 'Enter details', 'l log', '/ filter', 'Tab PCs', 'd diff', 'o browser'],
  peers: ['? help', 'q quit', 'Enter details', '/ filter', 'Tab tasks'],
  details: ['Esc back', 'q quit', '↑↓ scroll', 'l log', 'd diff', 'o browser'],
  diff: ['Esc back', 'q quit', '↑↓ scroll', 'l log'],
  log: ['Esc back', 'q quit', '↑↓ scroll', 'G follow', '←→ attempt'],
  notices: ['Esc back', 'q quit', '↑↓ scroll'],
  help: ['Esc back', 'q quit', '↑↓ scroll'],
};

/** Extra key hint, shown while the selection does not automatically follow the active task. */
const followHint = 'Esc auto-select';

/** Key hints for a PC's details view. Unlike a task, a PC has no log, diff or web page. */
const peerDetailsHints = ['Esc back', 'q quit', '↑↓ scroll'] as const;

function renderHints(keyHints: readonly string[], columns: number): Line {
  let usedColumns = 0;
  return keyHints.flatMap((hint) => {
    usedColumns += widthOf(hint) + 2;
    const [key = '', ...action] = hint.split(' ');
    return usedColumns > columns ? [] : [span(` ${key}`), span(` ${action.join(' ')} `, 'dim')];
  });
}

/** Renders the footer. A notice wraps instead of being truncated, so the user can copy a URL from it. */
function renderFooter(state: ScreenState): readonly Line[] {
  const { columns, notice, isEditingFilter } = state;
  if (notice === null || isEditingFilter) return [renderFooterLine(state)];
  return notice
    .split('\n')
    .flatMap((line) => wrapToFit(` ${span(line).text}`, columns))
    .map((text) => [{ text, styles: ['bold'] }]);
}

function renderFooterLine({ columns, view, focusedPane, isEditingFilter, isFollowing, filters }: ScreenState): Line {
  const filter = filters[focusedPane];
  if (isEditingFilter)
    return [span(' /', 'bold'), span(filter), span(' ', 'inverse'), span('  Enter to apply, Esc to clear', 'dim')];
  if (view === 'details' && focusedPane === 'peers') return renderHints(peerDetailsHints, columns);
  if (view !== 'overview') return renderHints(keyHintsByView[view], columns);
  if (filter !== '') return [span(` /${filter}`, 'bold'), span('  Esc to clear', 'dim')];
  return renderHints(
    isFollowing ? keyHintsByView[focusedPane] : keyHintsByView[focusedPane].toSpliced(2, 0, followHint),
    columns,
  );
}

// ── overview ──

function renderOverview(state: ScreenState): readonly Line[] {
  const layout = layoutOf(state);
  const { isWide, listWidth, detailsWidth, detailsHeight } = layout;
  const lists = [
    ...layout.noticeLines,
    ...renderPeerTable(state, listWidth, layout.peersHeight),
    renderTaskScrollIndicator(state, listWidth, layout.tasksHeight),
    ...padToHeight(renderTaskList(state, listWidth, layout.tasksHeight), layout.tasksHeight),
  ];
  const details = detailsHeight === 0 ? [] : renderDetailsPane(state, detailsWidth, detailsHeight);
  const title = detailsTitle(state);
  if (!isWide)
    return detailsHeight === 0 || title === '' ? lists : [...lists, renderDivider(title, listWidth), ...details];
  const rightLines = padToHeight([[span(title, 'bold')], ...details], detailsHeight + 1);
  return padToHeight(lists, rightLines.length).map((line, index) => {
    const leftLine = truncateLine(line, listWidth);
    const gap = span(' '.repeat(listWidth - widthOf(plainText(leftLine))));
    return [...leftLine, gap, span(' │ ', 'dim'), ...(rightLines[index] ?? [])];
  });
}

function renderDivider(title: string, width: number): Line {
  const text = shorten(span(title).text, width - 6);
  return [
    span('── ', 'dim'),
    span(text, 'bold'),
    span(` ${'─'.repeat(Math.max(0, width - 4 - widthOf(text)))}`, 'dim'),
  ];
}

function detailsTitle(state: ScreenState): string {
  const peerRow = state.focusedPane === 'peers' ? selectedPeer(state) : null;
  if (peerRow !== null) return pcNameOf(peerRow);
  const task = selectedTask(state);
  return task === null ? '' : state.titleOf(task);
}

/** Renders the details of the selected row, followed by the tail of its log. */
function renderDetailsPane(state: ScreenState, width: number, height: number): readonly Line[] {
  if (state.focusedPane === 'peers') {
    const row = selectedPeer(state);
    return row === null
      ? []
      : renderToFit(height, (maxLinesPerField) => peerDetailLines(state, row, width, maxLinesPerField));
  }
  const work = selectedWork(state);
  if (work === null) return [];
  // The log of a verified result ends with its proof, in which tests fail on purpose.
  const hasLog = visibleLog(state) !== null && !work.current.result?.verified;
  const fields = workFields(state, work);
  // The log of finished work gets only the room that its report leaves.
  const detailsHeight = hasLog && work.current.result === null ? Math.ceil(height / 2) : height;
  // The auction gets only the room that the report leaves.
  const auction = listAuctionRows(work.current, state.nameOf).slice(0, Math.max(0, detailsHeight - fields.length));
  const details = renderToFit(detailsHeight, (maxLinesPerField) =>
    fieldLines([...fields, ...auction].slice(0, height), width, maxLinesPerField),
  );
  const visibleDetails = details.slice(0, height);
  const logHeight = height - visibleDetails.length - 1;
  const log = logHeight < 1 || !hasLog ? [] : renderLog({ ...state, scrollPosition: null }, width, logHeight);
  return log.length === 0 ? visibleDetails : [...visibleDetails, [span(' log', 'dim')], ...log];
}

/**
 * Calls `render` with the largest per-field line limit whose result fits in `height`. Falls back to one
 * line per field.
 */
function renderToFit(height: number, render: (maxLinesPerField: number) => readonly Line[]): readonly Line[] {
  for (const maxLinesPerField of [15, 5, 3, 2]) {
    const lines = render(maxLinesPerField);
    if (lines.length <= height) return lines;
  }
  return render(1);
}

/** Renders as many log lines as fit, ending at the scroll position. */
function renderLog(state: ScreenState, width: number, height: number): readonly Line[] {
  const log = visibleLog(state);
  const task = selectedTask(state);
  if (log === null) return [[span(task && latestShownNumberOf(task) === 0 ? ' no attempt has started' : ' …', 'dim')]];
  const end = Math.min(logEndLine(state), state.scrollPosition ?? Number.POSITIVE_INFINITY);
  // Wrap the reason instead of truncating it: it may contain a command to run.
  const reasonLines =
    log.unavailableReason === null || end < logEndLine(state)
      ? []
      : wrapToFit(span(log.unavailableReason).text, Math.max(1, width - 1));
  const lines = reasonLines.map((part): Line => [span(` ${part}`, 'dim')]);
  for (let index = end - 1; index >= log.firstLineNumber && lines.length < height; index -= 1) {
    const { text } = span(log.lines[index - log.firstLineNumber] ?? '');
    lines.unshift(
      ...wrapToFit(text, Math.max(1, width - 1)).map((part): Line => [span(' '), { text: part, styles: [] }]),
    );
  }
  return lines.slice(-height);
}
