import { pageOf } from '../../facts/task-text.ts';
import { layoutOf } from './layout.ts';
import { type Cursor, moved } from './list.ts';
import { pageLines } from './pages.ts';
import { taskRows } from './rows.ts';
import { logEnd, type Pane, type State, selectedTask, shownLog, type View } from './state.ts';

/** What a key asks of the world outside of the screen. */
export type KeyEffect =
  | { readonly type: 'quit' }
  | { readonly type: 'suspend' }
  | { readonly type: 'redraw' }
  | { readonly type: 'open'; readonly url: string };

export function effectOf(state: State, key: string): KeyEffect | null {
  if (key === 'ctrl-c') return { type: 'quit' };
  if (key === 'ctrl-z') return { type: 'suspend' };
  if (key === 'ctrl-l') return { type: 'redraw' };
  if (state.isTyping) return null;
  if (key === 'q') return { type: 'quit' };
  const task = key === 'o' && state.pane === 'tasks' ? selectedTask(state) : null;
  const url = task && pageOf(task);
  return url === null ? null : { type: 'open', url };
}

export function onKey(state: State, key: string): State {
  if (state.isTyping) return onTyping(state, key);
  switch (key) {
    case 'escape':
      return back(state);
    case '?':
      return show(state, state.view === 'help' ? 'overview' : 'help');
    case 'l':
      return state.pane === 'tasks' && selectedTask(state) !== null ? show(state, 'log') : state;
    case 'd':
      return state.pane === 'tasks' && selectedTask(state) !== null ? show(state, 'diff') : state;
    case 'o':
      // With an address it is opened, which is not for this function to do.
      return state.pane === 'tasks' ? { ...state, notice: 'it has neither a pull request nor an issue yet' } : state;
    case 'enter':
      return state.view === 'overview' && state.cursors[state.pane].id !== null ? show(state, 'story') : state;
  }
  if (state.view === 'overview') return onListKey(state, key);
  if (state.view === 'log' && (key === 'left' || key === 'right')) return otherAttempt(state, key === 'left' ? -1 : 1);
  return scrolled(state, key);
}

const show = (state: State, view: View): State => ({ ...state, view, scroll: null, attempt: null });

/** Out of a view, else out of a filter, else to what is worked on. */
function back(state: State): State {
  if (state.view !== 'overview') return show(state, 'overview');
  return state.filters[state.pane] === '' ? { ...state, pane: 'tasks', isFollowing: true } : withFilter(state, '');
}

const withFilter = (state: State, filter: string): State => ({
  ...state,
  filters: { ...state.filters, [state.pane]: filter },
});

function onTyping(state: State, key: string): State {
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
      return isText(key) && filter.length < 100 ? withFilter(state, filter + key) : state;
  }
}

/** Anything else has a name of several letters. */
const isText = (key: string): boolean => [...key].length === 1;

function onListKey(state: State, key: string): State {
  if (key === 'tab' || key === 'backtab') return { ...state, pane: other[state.pane] };
  const isFollowing = state.isFollowing && state.pane !== 'tasks';
  if (key === '/') return { ...state, isTyping: true, isFollowing };
  const rows = state.pane === 'tasks' ? state.taskRows : state.peerRows;
  const { peersHeight, tasksHeight } = layoutOf(state);
  const height = state.pane === 'tasks' ? tasksHeight : peersHeight;
  const by = stepOf(key, height);
  if (by === 0) return state;
  const isFirst = state.isFollowing && state.pane === 'tasks' && Math.abs(by) === 1;
  const cursor = (isFirst && firstStep(state, by, height)) || moved(state.cursors[state.pane], rows, by, height);
  return { ...state, isFollowing, cursors: { ...state.cursors, [state.pane]: cursor } };
}

/**
 * While the screen follows the work, it shows only some tasks of each group, and the first key brings back the others.
 * The next task in sight is selected and stays on its line. Null: there is none.
 */
function firstStep({ groups, taskRows: all, cursors }: State, by: number, height: number): Cursor | null {
  const shown = taskRows(groups, height);
  const { id } = cursors.tasks;
  const start = shown.findIndex((row) => row.id === id);
  const next = moved({ id, index: start, top: 0 }, shown, by, height);
  if (start < 0 || next.id === id) return null;
  const index = all.findIndex((row) => row.id === next.id);
  return { id: next.id, index, top: index - next.index };
}

const other: Readonly<Record<Pane, Pane>> = { tasks: 'peers', peers: 'tasks' };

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

function stepOf(key: string, page: number): number {
  const pages = pageSteps[key] ?? 0;
  return lineSteps[key] ?? Math.sign(pages) * Math.ceil(Math.abs(pages) * page);
}

function scrolled(state: State, key: string): State {
  const page = Math.max(1, state.rows - 2);
  const by = stepOf(key, page);
  if (by === 0) return state;
  if (state.view === 'log') {
    const end = logEnd(state);
    const first = Math.min(end, (shownLog(state)?.first ?? 0) + page);
    const scroll = Math.max(first, (state.scroll ?? end) + by);
    // At the end it follows what comes.
    return { ...state, scroll: scroll >= end ? null : scroll };
  }
  const most = Math.max(0, pageLines(state).length - page);
  return { ...state, scroll: Math.min(most, Math.max(0, (state.scroll ?? 0) + by)) };
}

function otherAttempt(state: State, by: number): State {
  const latest = selectedTask(state)?.attempt ?? 0;
  const attempt = Math.max(1, (state.attempt ?? latest) + by);
  return { ...state, attempt: attempt >= latest ? null : attempt, scroll: null };
}
