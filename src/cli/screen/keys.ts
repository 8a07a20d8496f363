import { listShownAttempts } from '../../view/task/attempts.ts';
import { webUrlOf } from '../../view/text/task-text.ts';
import { layoutOf } from './layout.ts';
import { type Cursor, moveCursor } from './list.ts';
import { renderPageLines } from './pages.ts';
import { taskRows } from './rows.ts';
import { logEndLine, type Pane, type ScreenState, type ScreenView, selectedTask, visibleLog } from './state.ts';

/** A side effect that a key press requests. The caller performs it. */
export type KeyEffect =
  | { readonly type: 'quit' }
  | { readonly type: 'suspend' }
  | { readonly type: 'redraw' }
  | { readonly type: 'open'; readonly url: string };

/** Returns the side effect of a key press, or null if the key only changes the screen state. */
export function effectOf(state: ScreenState, key: string): KeyEffect | null {
  if (key === 'ctrl-c') return { type: 'quit' };
  if (key === 'ctrl-z') return { type: 'suspend' };
  if (key === 'ctrl-l') return { type: 'redraw' };
  if (state.isEditingFilter) return null;
  if (key === 'q') return { type: 'quit' };
  const task = key === 'o' && state.focusedPane === 'tasks' ? selectedTask(state) : null;
  const url = task && webUrlOf(task);
  return url === null ? null : { type: 'open', url };
}

export function applyKey(state: ScreenState, key: string): ScreenState {
  if (state.isEditingFilter) return applyFilterKey(state, key);
  switch (key) {
    case 'escape':
      return goBack(state);
    case '?':
      return openView(state, state.view === 'help' ? 'overview' : 'help');
    case 'n':
      return openView(state, state.view === 'notices' ? 'overview' : 'notices');
    case 'l':
      return state.focusedPane === 'tasks' && selectedTask(state) !== null ? openView(state, 'log') : state;
    case 'd':
      return state.focusedPane === 'tasks' && selectedTask(state) !== null ? openView(state, 'diff') : state;
    case 'o':
      // Only reached if the task has no URL. Otherwise `effectOf` handles the key.
      return state.focusedPane === 'tasks'
        ? { ...state, notice: 'this task has no pull request or issue to open' }
        : state;
    case 'enter':
      return state.view === 'overview' && state.cursors[state.focusedPane].id !== null
        ? openView(state, 'details')
        : state;
  }
  if (state.view === 'overview') return applyListKey(state, key);
  if (state.view === 'log' && (key === 'left' || key === 'right')) return switchAttempt(state, key === 'left' ? -1 : 1);
  return scrollView(state, key);
}

const openView = (state: ScreenState, view: ScreenView): ScreenState => ({
  ...state,
  view,
  scrollPosition: null,
  selectedAttempt: null,
});

/**
 * Handles Escape. Performs the first action that applies: close the current view, clear the filter, or return to follow
 * mode (where the selection tracks the active task).
 */
function goBack(state: ScreenState): ScreenState {
  if (state.view !== 'overview') return openView(state, 'overview');
  return state.filters[state.focusedPane] === ''
    ? { ...state, focusedPane: 'tasks', isFollowing: true }
    : withFilter(state, '');
}

const withFilter = (state: ScreenState, filter: string): ScreenState => ({
  ...state,
  filters: { ...state.filters, [state.focusedPane]: filter },
});

function applyFilterKey(state: ScreenState, key: string): ScreenState {
  const filter = state.filters[state.focusedPane];
  switch (key) {
    case 'enter':
    case 'tab':
      return { ...state, isEditingFilter: false };
    case 'escape':
      return { ...withFilter(state, ''), isEditingFilter: false };
    case 'backspace':
      return withFilter(state, [...filter].slice(0, -1).join(''));
    case 'ctrl-u':
      return withFilter(state, '');
    case 'up':
    case 'down':
      return applyListKey(state, key);
    default:
      return isPrintableKey(key) && filter.length < 100 ? withFilter(state, filter + key) : state;
  }
}

/** Whether the key is a single character. Special keys have longer names, such as `enter`. */
const isPrintableKey = (key: string): boolean => [...key].length === 1;

function applyListKey(state: ScreenState, key: string): ScreenState {
  if (key === 'tab' || key === 'backtab') return { ...state, focusedPane: otherPane[state.focusedPane] };
  const staysInFollowMode = state.isFollowing && state.focusedPane !== 'tasks';
  if (key === '/') return { ...state, isEditingFilter: true, isFollowing: staysInFollowMode };
  const rows = state.focusedPane === 'tasks' ? state.taskRows : state.peerRows;
  const { peersHeight, tasksHeight } = layoutOf(state);
  const height = state.focusedPane === 'tasks' ? tasksHeight : peersHeight;
  const delta = deltaForKey(key, height);
  if (delta === 0) return state;
  const isLeavingFollowMode = state.isFollowing && state.focusedPane === 'tasks' && Math.abs(delta) === 1;
  const cursor =
    (isLeavingFollowMode && cursorAfterFollowMode(state, delta, height)) ||
    moveCursor(state.cursors[state.focusedPane], rows, delta, height);
  return { ...state, isFollowing: staysInFollowMode, cursors: { ...state.cursors, [state.focusedPane]: cursor } };
}

/**
 * Returns the cursor after an up or down key that ends follow mode. Returns null if there is no task in that direction.
 * Ending follow mode expands the collapsed task groups. The returned scroll position compensates, so the newly selected
 * task stays on its screen line.
 */
function cursorAfterFollowMode(
  { groups, taskRows: allRows, cursors }: ScreenState,
  delta: number,
  height: number,
): Cursor | null {
  const visibleRows = taskRows(groups, height);
  const { id } = cursors.tasks;
  const startIndex = visibleRows.findIndex((row) => row.id === id);
  const nextCursor = moveCursor({ id, index: startIndex, scrollTop: 0 }, visibleRows, delta, height);
  if (startIndex < 0 || nextCursor.id === id) return null;
  const index = allRows.findIndex((row) => row.id === nextCursor.id);
  return { id: nextCursor.id, index, scrollTop: index - nextCursor.index };
}

const otherPane: Readonly<Record<Pane, Pane>> = { tasks: 'peers', peers: 'tasks' };

const lineDeltaByKey: Readonly<Record<string, number>> = {
  up: -1,
  k: -1,
  down: 1,
  j: 1,
  home: -Infinity,
  g: -Infinity,
  end: Infinity,
  G: Infinity,
};
const pageDeltaByKey: Readonly<Record<string, number>> = {
  pageup: -1,
  'ctrl-b': -1,
  pagedown: 1,
  'ctrl-f': 1,
  ' ': 1,
  'ctrl-u': -0.5,
  'ctrl-d': 0.5,
};

function deltaForKey(key: string, pageHeight: number): number {
  const pages = pageDeltaByKey[key] ?? 0;
  return lineDeltaByKey[key] ?? Math.sign(pages) * Math.ceil(Math.abs(pages) * pageHeight);
}

function scrollView(state: ScreenState, key: string): ScreenState {
  const pageHeight = Math.max(1, state.rows - 2);
  const delta = deltaForKey(key, pageHeight);
  if (delta === 0) return state;
  if (state.view === 'log') {
    const logEnd = logEndLine(state);
    const minScroll = Math.min(logEnd, (visibleLog(state)?.firstLineNumber ?? 0) + pageHeight);
    const scroll = Math.max(minScroll, (state.scrollPosition ?? logEnd) + delta);
    // At the end of the log, resume following new output.
    return { ...state, scrollPosition: scroll >= logEnd ? null : scroll };
  }
  const maxScroll = Math.max(0, renderPageLines(state).length - pageHeight);
  return { ...state, scrollPosition: Math.min(maxScroll, Math.max(0, (state.scrollPosition ?? 0) + delta)) };
}

function switchAttempt(state: ScreenState, delta: number): ScreenState {
  const task = selectedTask(state);
  const numbers = task === null ? [] : listShownAttempts(task).map(({ number }) => number);
  const index = state.selectedAttempt === null ? numbers.length - 1 : numbers.indexOf(state.selectedAttempt);
  // Null selects the latest attempt, also when another one starts.
  const selectedAttempt = numbers.slice(0, -1)[Math.max(0, index + delta)] ?? null;
  return { ...state, selectedAttempt, scrollPosition: null };
}
