import type { TaskJson } from '../../facts/task-json.ts';
import { namesOf } from '../../facts/task-text.ts';
import { titlesOf } from '../../facts/titles.ts';
import type { PeersJson, StatusJson } from '../../peer/control/shapes.ts';
import { onKey } from './keys.ts';
import { layoutOf } from './layout.ts';
import { atStart, settled } from './list.ts';
import { appended, emptyLog, type LogBuffer } from './log.ts';
import { followed, matching, peerRows, taskRows } from './rows.ts';
import type { State } from './state.ts';

export type ScreenInput =
  | { readonly type: 'status'; readonly status: StatusJson }
  | { readonly type: 'peers'; readonly peers: PeersJson }
  | { readonly type: 'tasks'; readonly tasks: readonly TaskJson[] }
  | { readonly type: 'stale'; readonly reason: string }
  | {
      readonly type: 'log';
      readonly task: string;
      readonly attempt: number;
      readonly text: string;
      readonly isStart: boolean;
    }
  /** Why there is no log, or no more. */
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

export function initialState(status: StatusJson, { columns, rows }: Size, nowMs: number): State {
  return inSight(
    withRows({
      columns,
      rows,
      nowMs,
      clockMs: nowMs,
      stale: null,
      mesh: status,
      tasks: byId(status.tasks),
      log: null,
      diff: null,
      view: 'overview',
      pane: 'tasks',
      cursors: { tasks: atStart, peers: atStart },
      filters: { tasks: '', peers: '' },
      isTyping: false,
      scroll: null,
      attempt: null,
      notice: null,
      isFollowing: true,
      pressedMs: nowMs,
      groups: [],
      nameOf: namesOf(status),
      titleOf: titlesOf([]),
      taskRows: [],
      peerRows: [],
    }),
  );
}

/** Without a key for this long, the person has left the screen open, and wants to see the work. */
const awayMs = 5 * 60_000;

const byId = (tasks: readonly TaskJson[]): State['tasks'] => new Map(tasks.map((task) => [task.id, task]));

/** What the screen shows after this. */
export function step(state: State, input: ScreenInput): State {
  const next = changed(state, input);
  return next === state ? state : inSight(withRows(next, state));
}

function changed(state: State, input: ScreenInput): State {
  switch (input.type) {
    case 'status': {
      const tasks = byId(input.status.tasks);
      return { ...state, tasks, mesh: input.status, nameOf: namesOf(input.status), stale: null };
    }
    case 'peers':
      return { ...state, mesh: input.peers, nameOf: namesOf(input.peers) };
    case 'tasks':
      return { ...state, tasks: withTasks(state.tasks, input.tasks) };
    case 'stale':
      return { ...state, stale: input.reason };
    case 'log': {
      const log = input.isStart ? emptyLog(input.task, input.attempt) : logFor(state, input);
      return { ...state, log: appended(log, input.text) };
    }
    case 'no-log':
      return { ...state, log: { ...logFor(state, input), note: input.reason } };
    case 'diff':
      return { ...state, diff: input };
    case 'size':
      return { ...state, columns: input.columns, rows: input.rows };
    case 'time':
      return {
        ...state,
        clockMs: input.nowMs,
        ...(state.stale === null && { nowMs: input.nowMs }),
        isFollowing: state.isFollowing || input.nowMs - state.pressedMs > awayMs,
      };
    case 'notice':
      return { ...state, notice: input.text };
    case 'key':
      return onKey({ ...state, notice: null, pressedMs: state.clockMs }, input.key);
  }
}

function withTasks(before: State['tasks'], changes: readonly TaskJson[]): State['tasks'] {
  const tasks = new Map(before);
  for (const task of changes) {
    if (task.pruned === true) tasks.delete(task.id);
    else tasks.set(task.id, task);
  }
  return tasks;
}

const logFor = ({ log }: State, { task, attempt }: { task: string; attempt: number }): LogBuffer =>
  log?.task === task && log.attempt === attempt ? log : emptyLog(task, attempt);

const hourOf = ({ nowMs }: State): number => Math.floor(nowMs / 3_600_000);

/** With 2,000 tasks the rows take a millisecond, so they are made anew only when something that they show has changed. */
function withRows(state: State, before?: State): State {
  const { mesh, tasks, filters, nameOf, nowMs } = state;
  const areTasksSame =
    tasks === before?.tasks && filters.tasks === before.filters.tasks && hourOf(state) === hourOf(before);
  const arePeersSame = mesh === before?.mesh && filters.peers === before.filters.peers;
  const groups = areTasksSame ? state.groups : matching(tasks.values(), filters.tasks, nameOf, nowMs);
  return {
    ...state,
    titleOf: tasks === before?.tasks ? state.titleOf : titlesOf(tasks.values()),
    groups,
    taskRows: areTasksSame ? state.taskRows : taskRows(groups),
    peerRows: arePeersSame ? state.peerRows : peerRows(mesh, filters.peers),
  };
}

function inSight(state: State): State {
  const { peersHeight, tasksHeight } = layoutOf(state);
  const { tasks } = state.cursors;
  const isLive = state.isFollowing && state.view === 'overview';
  return {
    ...state,
    cursors: {
      tasks: settled(isLive ? { ...tasks, id: followed(state.groups) } : tasks, state.taskRows, tasksHeight),
      peers: settled(state.cursors.peers, state.peerRows, peersHeight),
    },
  };
}
