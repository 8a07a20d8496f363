import { isDeepStrictEqual } from 'node:util';
import type { PeersJson, StatusJson } from '../../peer/control/schemas/peer.ts';
import { filterGroups } from '../../view/filter.ts';
import { groupWork } from '../../view/groups.ts';
import { listMeshNotices } from '../../view/notices/mesh-notices.ts';
import { markBlockingAnswers } from '../../view/notices/waiting-issues.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { createNameLookup } from '../../view/text/task-text.ts';
import { createTitleFormatter } from '../../view/text/titles.ts';
import { piecesOfWork } from '../../view/work.ts';
import { applyKey } from './keys.ts';
import { layoutOf } from './layout.ts';
import { initialCursor, reconcileCursor } from './list.ts';
import { appendToLog, emptyLog, type LogBuffer } from './log-buffer.ts';
import { autoSelectedTaskId, peerRows, taskRows } from './rows.ts';
import type { ScreenState } from './state.ts';

/**
 * An event that updates the live status screen. `stale` means that the local peer is unreachable, so the displayed data
 * may be out of date.
 */
export type ScreenInput =
  /** A full snapshot, which replaces all tasks and PCs. */
  | { readonly type: 'status'; readonly status: StatusJson }
  | { readonly type: 'peers'; readonly peers: PeersJson }
  | { readonly type: 'tasks'; readonly tasks: readonly TaskJson[] }
  | { readonly type: 'stale'; readonly reason: string }
  | {
      readonly type: 'log';
      readonly task: string;
      readonly attempt: number;
      readonly text: string;
      /** True if `text` is the start of the log and replaces any buffered lines. */
      readonly isStart: boolean;
    }
  /** The log, or the rest of it, is unavailable. */
  | { readonly type: 'no-log'; readonly task: string; readonly attempt: number; readonly reason: string }
  | { readonly type: 'diff'; readonly task: string; readonly lines: readonly string[] }
  | { readonly type: 'size'; readonly columns: number; readonly rows: number }
  | { readonly type: 'time'; readonly nowMs: number }
  | { readonly type: 'notice'; readonly text: string }
  | { readonly type: 'key'; readonly key: string };

interface Size {
  readonly columns: number;
  readonly rows: number;
}

export function initialState(status: StatusJson, { columns, rows }: Size, nowMs: number): ScreenState {
  return withUpdatedCursors(
    withDerivedRows({
      columns,
      rows,
      nowMs,
      clockMs: nowMs,
      staleReason: null,
      mesh: status,
      tasks: indexTasksById(status.tasks),
      log: null,
      diff: null,
      view: 'overview',
      focusedPane: 'tasks',
      cursors: { tasks: initialCursor, peers: initialCursor },
      filters: { tasks: '', peers: '' },
      isEditingFilter: false,
      scrollPosition: null,
      selectedAttempt: null,
      notice: null,
      isFollowing: true,
      lastKeyPressMs: nowMs,
      meshNotices: [],
      groups: [],
      nameOf: createNameLookup(status),
      titleOf: createTitleFormatter([]),
      taskRows: [],
      peerRows: [],
    }),
  );
}

/**
 * After this long without a key press, the screen returns to follow mode, where the selection tracks the active task.
 */
const idleTimeoutMs = 5 * 60_000;

const indexTasksById = (tasks: readonly TaskJson[]): ScreenState['tasks'] =>
  new Map(tasks.map((task) => [task.id, task]));

export function reduceScreen(state: ScreenState, input: ScreenInput): ScreenState {
  const next = applyInput(state, input);
  return next === state ? state : withUpdatedCursors(withDerivedRows(next, state));
}

function applyInput(state: ScreenState, input: ScreenInput): ScreenState {
  switch (input.type) {
    case 'status': {
      const tasks = indexTasksById(input.status.tasks);
      return { ...state, tasks, mesh: input.status, nameOf: createNameLookup(input.status), staleReason: null };
    }
    case 'peers':
      return { ...state, mesh: input.peers, nameOf: createNameLookup(input.peers) };
    case 'tasks':
      return { ...state, tasks: mergeTaskUpdates(state.tasks, input.tasks) };
    case 'stale':
      return { ...state, staleReason: input.reason };
    case 'log': {
      const log = input.isStart ? emptyLog(input.task, input.attempt) : getOrCreateLogBuffer(state, input);
      return { ...state, log: appendToLog(log, input.text) };
    }
    case 'no-log':
      return { ...state, log: { ...getOrCreateLogBuffer(state, input), unavailableReason: input.reason } };
    case 'diff':
      return { ...state, diff: input };
    case 'size':
      return { ...state, columns: input.columns, rows: input.rows };
    case 'time':
      return {
        ...state,
        clockMs: input.nowMs,
        ...(state.staleReason === null && { nowMs: input.nowMs }),
        isFollowing: state.isFollowing || input.nowMs - state.lastKeyPressMs > idleTimeoutMs,
      };
    case 'notice':
      return { ...state, notice: input.text };
    case 'key':
      return applyKey({ ...state, notice: null, lastKeyPressMs: state.clockMs }, input.key);
  }
}

function mergeTaskUpdates(previous: ScreenState['tasks'], changes: readonly TaskJson[]): ScreenState['tasks'] {
  const tasks = new Map(previous);
  for (const task of changes) {
    if (task.pruned === true) tasks.delete(task.id);
    else tasks.set(task.id, task);
  }
  return tasks;
}

const getOrCreateLogBuffer = ({ log }: ScreenState, { task, attempt }: { task: string; attempt: number }): LogBuffer =>
  log?.task === task && log.attempt === attempt ? log : emptyLog(task, attempt);

const hourOf = ({ nowMs }: ScreenState): number => Math.floor(nowMs / 3_600_000);

/**
 * Recomputes the derived rows, but only if their inputs have changed: recomputing takes about a millisecond for 2,000
 * tasks.
 */
function withDerivedRows(state: ScreenState, previous?: ScreenState): ScreenState {
  const { mesh, tasks, filters, nameOf, nowMs } = state;
  const areTasksSame =
    tasks === previous?.tasks &&
    filters.tasks === previous.filters.tasks &&
    hourOf(state) === hourOf(previous) &&
    isDeepStrictEqual(mesh.waitingIssues, previous.mesh.waitingIssues);
  const areNoticesSame = tasks === previous?.tasks && mesh === previous.mesh && nowMs === previous.nowMs;
  const arePeersSame = mesh === previous?.mesh && filters.peers === previous.filters.peers;
  const groups = areTasksSame
    ? state.groups
    : filterGroups(
        groupWork(markBlockingAnswers(piecesOfWork(tasks.values()), mesh), nowMs),
        filters.tasks,
        nameOf,
        nowMs,
      );
  return {
    ...state,
    titleOf: tasks === previous?.tasks ? state.titleOf : createTitleFormatter(tasks.values()),
    meshNotices: areNoticesSame ? state.meshNotices : listMeshNotices({ ...mesh, tasks: [...tasks.values()] }, nowMs),
    groups,
    taskRows: areTasksSame ? state.taskRows : taskRows(groups),
    peerRows: arePeersSame ? state.peerRows : peerRows(mesh, filters.peers),
  };
}

/** Keeps both cursors on a visible row. In follow mode, also selects the followed task. */
function withUpdatedCursors(state: ScreenState): ScreenState {
  const { peersHeight, tasksHeight } = layoutOf(state);
  const { tasks } = state.cursors;
  const shouldAutoSelect = state.isFollowing && state.view === 'overview';
  return {
    ...state,
    cursors: {
      tasks: reconcileCursor(
        shouldAutoSelect ? { ...tasks, id: autoSelectedTaskId(state.groups) } : tasks,
        state.taskRows,
        tasksHeight,
      ),
      peers: reconcileCursor(state.cursors.peers, state.peerRows, peersHeight),
    },
  };
}
