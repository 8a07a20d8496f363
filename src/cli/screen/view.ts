import { counted, localTime } from '../../base/console-text.ts';
import { shorten, widthOf, wrap } from '../../base/width.ts';
import { usdText } from '../../protocol/values/money.ts';
import { layoutOf } from './layout.ts';
import { peerTable, taskList, taskPosition } from './lists.ts';
import { pageLines } from './pages.ts';
import { logEnd, type Pane, type State, selectedPeer, selectedTask, shownLog, type View } from './state.ts';
import { peerRowStory, taskStory } from './story.ts';
import { fitLine, type Line, plainText, selectedLine, span } from './terminal/text.ts';

/** The whole screen: exactly `rows` lines, none wider than `columns`. */
export function screenLines(state: State): readonly Line[] {
  const { columns, rows } = state;
  const body = state.view === 'overview' ? overview(state) : page(state, rows - 2);
  const foot = footLines(state);
  const above = [headLine(state), ...filled(body, rows - 2)].slice(0, Math.max(1, rows - foot.length));
  return [...above, ...foot].slice(0, rows).map((line) => fitLine(line, columns));
}

const filled = (lines: readonly Line[], height: number): readonly Line[] =>
  height < 1 ? [] : [...lines, ...Array<Line>(Math.max(0, height - lines.length)).fill([])].slice(0, height);

function page(state: State, height: number): readonly Line[] {
  if (state.view === 'log') return logLines(state, state.columns, height);
  return pageLines(state).slice(state.scroll ?? 0);
}

// ── first and last line ───────────────────────────────────────────────────────────────────────────────────────────────

function headLine(state: State): Line {
  const { columns, stale, nowMs, clockMs, mesh, view } = state;
  if (stale !== null)
    return selectedLine([span(` ${stale}`, 'bold'), span(` · as of ${localTime(nowMs, clockMs)}`)], columns);
  const task = selectedTask(state);
  if (view === 'help') return [span(' Keys', 'bold')];
  if (view === 'log' && task !== null) {
    const attempt = state.attempt ?? task.attempt;
    const worker = task.attempts.find(({ number }) => number === attempt)?.worker ?? null;
    const where = attempt === 0 ? 'no attempt yet' : `attempt ${attempt} on ${state.nameOf(worker)}`;
    return [span(` ${where} · `), span(state.titleOf(task), 'bold')];
  }
  if (view === 'story' || view === 'diff') return [span(' '), span(storyTitle(state), 'bold')];
  return [span(` ${mesh.mesh}`, 'bold'), span(summaryText(state))];
}

function summaryText({ mesh, tasks }: State): string {
  const { meshUsd, meshDailyBudgetUsd } = mesh.spend;
  const working = [...tasks.values()].filter(({ state }) => state === 'assigned' || state === 'publishing').length;
  const cost = meshUsd === 0 && meshDailyBudgetUsd === null ? [] : [`${usdText(meshUsd, meshDailyBudgetUsd)} today`];
  const isOff = mesh.peers.every(({ self }) => !self);
  const here = isOff ? ['not running on this PC: `peer start`'] : [];
  return ['', counted(mesh.peers.length, 'PC'), ...here, `${counted(working, 'task')} under way`, ...cost].join(' · ');
}

/** Keys and what they do, the most useful first: those that have no room are left out. */
const hints: Readonly<Record<Exclude<View, 'overview'> | Pane, readonly string[]>> = {
  tasks: ['? help', 'q quit', 'Enter details', 'l log', '/ filter', 'Tab PCs', 'd diff', 'o browser'],
  peers: ['? help', 'q quit', 'Enter details', '/ filter', 'Tab tasks'],
  story: ['Esc back', 'q quit', '↑↓ scroll', 'l log', 'd diff', 'o browser'],
  diff: ['Esc back', 'q quit', '↑↓ scroll', 'l log'],
  log: ['Esc back', 'q quit', '↑↓ scroll', 'G follow', '←→ attempt'],
  help: ['Esc back', 'q quit', '↑↓ scroll'],
};

/** Third in the line, while a list does not follow the work. */
const followHint = 'Esc follow the work';

/** A PC has neither a log nor a page. */
const peerStoryHints = ['Esc back', 'q quit', '↑↓ scroll'] as const;

function hintLine(shown: readonly string[], columns: number): Line {
  let used = 0;
  return shown.flatMap((hint) => {
    used += widthOf(hint) + 2;
    const [key = '', ...what] = hint.split(' ');
    return used > columns ? [] : [span(` ${key}`), span(` ${what.join(' ')} `, 'dim')];
  });
}

/** A notice may take several lines: an address that is cut off cannot be copied. */
function footLines(state: State): readonly Line[] {
  const { columns, notice, isTyping } = state;
  if (notice === null || isTyping) return [footLine(state)];
  return notice
    .split('\n')
    .flatMap((line) => wrap(` ${span(line).text}`, columns))
    .map((text) => [{ text, styles: ['bold'] }]);
}

function footLine({ columns, view, pane, isTyping, isFollowing, filters }: State): Line {
  const filter = filters[pane];
  if (isTyping)
    return [span(' /', 'bold'), span(filter), span(' ', 'inverse'), span('  Enter keeps it, Esc clears it', 'dim')];
  if (view === 'story' && pane === 'peers') return hintLine(peerStoryHints, columns);
  if (view !== 'overview') return hintLine(hints[view], columns);
  if (filter !== '') return [span(` /${filter}`, 'bold'), span('  Esc shows all again', 'dim')];
  return hintLine(isFollowing ? hints[pane] : hints[pane].toSpliced(2, 0, followHint), columns);
}

// ── overview ──────────────────────────────────────────────────────────────────────────────────────────────────────────

function overview(state: State): readonly Line[] {
  const layout = layoutOf(state);
  const { isWide, listWidth, storyWidth, storyHeight } = layout;
  const lists = [
    ...layout.alerts.map((text) => [span(` ${text}`, 'bold', 'red')]),
    ...peerTable(state, listWidth, layout.peersHeight),
    taskPosition(state, listWidth, layout.tasksHeight),
    ...filled(taskList(state, listWidth, layout.tasksHeight), layout.tasksHeight),
  ];
  const story = storyHeight === 0 ? [] : storyPane(state, storyWidth, storyHeight);
  const title = storyTitle(state);
  if (!isWide) return storyHeight === 0 || title === '' ? lists : [...lists, ruleLine(title, listWidth), ...story];
  const right = filled([[span(title, 'bold')], ...story], storyHeight + 1);
  return filled(lists, right.length).map((line, index) => {
    const left = fitLine(line, listWidth);
    const gap = span(' '.repeat(listWidth - widthOf(plainText(left))));
    return [...left, gap, span(' │ ', 'dim'), ...(right[index] ?? [])];
  });
}

function ruleLine(title: string, width: number): Line {
  const text = shorten(span(title).text, width - 6);
  return [
    span('── ', 'dim'),
    span(text, 'bold'),
    span(` ${'─'.repeat(Math.max(0, width - 4 - widthOf(text)))}`, 'dim'),
  ];
}

function storyTitle(state: State): string {
  const peer = state.pane === 'peers' ? selectedPeer(state) : null;
  if (peer !== null) return 'refused' in peer ? 'refused' : ('peer' in peer ? peer.peer : peer.lost).name;
  const task = selectedTask(state);
  return task === null ? '' : state.titleOf(task);
}

/** What is known of the selected row, and below it the end of its log. */
function storyPane(state: State, width: number, height: number): readonly Line[] {
  if (state.pane === 'peers') {
    const row = selectedPeer(state);
    return row === null ? [] : fitting(height, (most) => peerRowStory(state, row, width, most));
  }
  const task = selectedTask(state);
  if (task === null) return [];
  const hasLog = shownLog(state) !== null;
  const story = fitting(hasLog ? Math.ceil(height / 2) : height, (most) => taskStory(state, task, width, most));
  const shown = story.slice(0, height);
  const room = height - shown.length - 1;
  const log = room < 1 || !hasLog ? [] : logLines({ ...state, scroll: null }, width, room);
  return log.length === 0 ? shown : [...shown, [span(' log', 'dim')], ...log];
}

/** With as many lines for each fact as there is room for. */
function fitting(height: number, story: (most: number) => readonly Line[]): readonly Line[] {
  const found = [5, 3, 2].map(story).find(({ length }) => length <= height);
  return found ?? story(1);
}

/** Lines of the log up to the one that was scrolled to: as many as there is room for. */
function logLines(state: State, width: number, height: number): readonly Line[] {
  const log = shownLog(state);
  if (log === null) return [[span(selectedTask(state)?.attempt === 0 ? ' no attempt has started' : ' …', 'dim')]];
  const end = Math.min(logEnd(state), state.scroll ?? Number.POSITIVE_INFINITY);
  // It may name a command to type.
  const note = log.note === null || end < logEnd(state) ? [] : wrap(span(log.note).text, Math.max(1, width - 1));
  const lines = note.map((part): Line => [span(` ${part}`, 'dim')]);
  for (let at = end - 1; at >= log.first && lines.length < height; at -= 1) {
    const { text } = span(log.lines[at - log.first] ?? '');
    lines.unshift(...wrap(text, Math.max(1, width - 1)).map((part): Line => [span(' '), { text: part, styles: [] }]));
  }
  return lines.slice(-height);
}
