import { webUrlOf } from '../../view/task-text.ts';
import { layoutOf } from './layout.ts';
import { type Cursor, moveCursor } from './list.ts';
import { pageLines } from './pages.ts';
import { taskRows } from './rows.ts';
import { logEnd, type Pane, type ScreenState, type ScreenView, selectedTask, visibleLog } from './state.ts';

/** A side effect that a key press requests. The caller performs it. */
export type KeyEffect =
  | { readonly type: 'quit' }
  | { readonly type: 'suspend' }
  | { readonly type: 'redraw' }
  | { readonly type: 'open'; readonly url: string };

export function effectOf(state: ScreenState, key: string): KeyEffect | null {
  if (key === 'ctrl-c') return { type: 'quit' };
  if (key === 'ctrl-z') return { type: 'suspend' };
  if (key === 'ctrl-l') return { type: 'redraw' };
  if (state.isTyping) return null;
  if (key === 'q') return { type: 'quit' };
  const task = key === 'o' && state.pane === 'tasks' ? selectedTask(state) : null;
  const url = task && webUrlOf(task);
  return url === null ? null : { type: 'open', url };
}

export function onKey(state: ScreenState, key: string): ScreenState {
  if (state.isTyping) return onTyping(state, key);
  switch (key) {
    case 'escape':
      return goBack(state);
    case '?':
      return openView(state, state.view === 'help' ? 'overview' : 'help');
    case 'l':
      return state.pane === 'tasks' && selectedTask(state) !== null ? openView(state, 'log') : state;
    case 'd':
      return state.pane === 'tasks' && selectedTask(state) !== null ? openView(state, 'diff') : state;
    case 'o':
      // Only reached if the task has no URL. Otherwise `effectOf` handles the key.
      return state.pane === 'tasks' ? { ...state, notice: 'it has neither a pull request nor an issue yet' } : state;
    case 'enter':
      return state.view === 'overview' && state.cursors[state.pane].id !== null ? openView(state, 'story') : state;
  }
  if (state.view === 'overview') return onListKey(state, key);
  if (state.view === 'log' && (key === 'left' || key === 'right')) return switchAttempt(state, key === 'left' ? -1 : 1);
  return scrollView(state, key);
}

const openView = (state: ScreenState, view: ScreenView): ScreenState => ({
  ...state,
  view,
  scroll: null,
  attempt: null,
});

/** Handles Escape: closes the current view, or else clears the filter, or else resumes following the active work. */
function goBack(state: ScreenState): ScreenState {
  if (state.view !== 'overview') return openView(state, 'overview');
  return state.filters[state.pane] === '' ? { ...state, pane: 'tasks', isFollowing: true } : withFilter(state, '');
}

const withFilter = (state: ScreenState, filter: string): ScreenState => ({
  ...state,
  filters: { ...state.filters, [state.pane]: filter },
});

function onTyping(state: ScreenState, key: string): ScreenState {
  const filter = state.filters[state.pane];
  switch (key) {
    case 'enter':
    case 'tab':
      return { ...state, isTyping: false };
    case 'escape':
      return { ...withFilter(state, ''), isTyping: false };
    case 'backspace':
      return withFilter(state, [...filter].slice(0, -1).join(''));
    case 'ctrl-u':
      return withFilter(state, '');
    case 'up':
    case 'down':
      return onListKey(state, key);
    default:
      return isPrintableKey(key) && filter.length < 100 ? withFilter(state, filter + key) : state;
  }
}

/** Printable keys are one character. Special keys have longer names. */
const isPrintableKey = (key: string): boolean => [...key].length === 1;

function onListKey(state: ScreenState, key: string): ScreenState {
  if (key === 'tab' || key === 'backtab') return { ...state, pane: otherPane[state.pane] };
  const isFollowing = state.isFollowing && state.pane !== 'tasks';
  if (key === '/') return { ...state, isTyping: true, isFollowing };
  const rows = state.pane === 'tasks' ? state.taskRows : state.peerRows;
  const { peersHeight, tasksHeight } = layoutOf(state);
  const height = state.pane === 'tasks' ? tasksHeight : peersHeight;
  const delta = deltaForKey(key, height);
  if (delta === 0) return state;
  const isFirstStep = state.isFollowing && state.pane === 'tasks' && Math.abs(delta) === 1;
  const cursor =
    (isFirstStep && stepOutOfFollowMode(state, delta, height)) ||
    moveCursor(state.cursors[state.pane], rows, delta, height);
  return { ...state, isFollowing, cursors: { ...state.cursors, [state.pane]: cursor } };
}

/**
 * Handles the first arrow key in follow mode. That mode shows only some tasks of each group, and the key press reveals
 * the rest. Selects the next visible task and keeps it on the same screen line. Returns null if there is no such task.
 */
function stepOutOfFollowMode(
  { groups, taskRows: allRows, cursors }: ScreenState,
  delta: number,
  height: number,
): Cursor | null {
  const visibleRows = taskRows(groups, height);
  const { id } = cursors.tasks;
  const start = visibleRows.findIndex((row) => row.id === id);
  const next = moveCursor({ id, index: start, top: 0 }, visibleRows, delta, height);
  if (start < 0 || next.id === id) return null;
  const index = allRows.findIndex((row) => row.id === next.id);
  return { id: next.id, index, top: index - next.index };
}

const otherPane: Readonly<Record<Pane, Pane>> = { tasks: 'peers', peers: 'tasks' };

/** How many lines a key moves by. */
const lineSteps: Readonly<Record<string, number>> = {
  up: -1,
  k: -1,
  down: 1,
  j: 1,
  home: -Infinity,
  g: -Infinity,
  end: Infinity,
  G: Infinity,
};
/** How many pages a key moves by. */
const pageSteps: Readonly<Record<string, number>> = {
  pageup: -1,
  'ctrl-b': -1,
  pagedown: 1,
  'ctrl-f': 1,
  ' ': 1,
  'ctrl-u': -0.5,
  'ctrl-d': 0.5,
};

function deltaForKey(key: string, pageHeight: number): number {
  const pages = pageSteps[key] ?? 0;
  return lineSteps[key] ?? Math.sign(pages) * Math.ceil(Math.abs(pages) * pageHeight);
}

function scrollView(state: ScreenState, key: string): ScreenState {
  const pageHeight = Math.max(1, state.rows - 2);
  const delta = deltaForKey(key, pageHeight);
  if (delta === 0) return state;
  if (state.view === 'log') {
    const end = logEnd(state);
    const minScroll = Math.min(end, (visibleLog(state)?.first ?? 0) + pageHeight);
    const scroll = Math.max(minScroll, (state.scroll ?? end) + delta);
    // At the end of the log, resume following new output.
    return { ...state, scroll: scroll >= end ? null : scroll };
  }
  const maxScroll = Math.max(0, pageLines(state).length - pageHeight);
  return { ...state, scroll: Math.min(maxScroll, Math.max(0, (state.scroll ?? 0) + delta)) };
}

function switchAttempt(state: ScreenState, delta: number): ScreenState {
  const latest = selectedTask(state)?.attempt ?? 0;
  const attempt = Math.max(1, (state.attempt ?? latest) + delta);
  return { ...state, attempt: attempt >= latest ? null : attempt, scroll: null };
}
