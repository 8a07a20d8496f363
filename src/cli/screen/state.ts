import type { Group } from '../../facts/groups.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded, type Names } from '../../facts/task-text.ts';
import type { Titles } from '../../facts/titles.ts';
import type { PeersJson } from '../../peer/control/shapes.ts';
import type { Cursor } from './list.ts';
import { endOf, type LogBuffer } from './log.ts';
import type { PeerRow, TaskRow } from './rows.ts';

export type Pane = 'tasks' | 'peers';
/** `story`: all about the selected task, or PC. */
export type View = 'overview' | 'story' | 'log' | 'diff' | 'help';

export interface State {
  readonly columns: number;
  readonly rows: number;
  /** Stands still while the picture is stale. */
  readonly nowMs: number;
  readonly clockMs: number;
  /** Why the picture is stale; null while it is not. */
  readonly stale: string | null;

  readonly mesh: PeersJson;
  readonly tasks: ReadonlyMap<string, TaskJson>;
  readonly log: LogBuffer | null;
  /** What the agent of a task has changed, after a first line that says how old that is. */
  readonly diff: { readonly task: string; readonly lines: readonly string[] } | null;

  readonly view: View;
  readonly pane: Pane;
  readonly cursors: Readonly<Record<Pane, Cursor>>;
  readonly filters: Readonly<Record<Pane, string>>;
  /** No task was selected by hand: the screen shows what is worked on, and the first tasks of each group. */
  readonly isFollowing: boolean;
  /** When a key was last pressed. */
  readonly pressedMs: number;
  /** The keys are text for the filter. */
  readonly isTyping: boolean;
  /** The first line in sight of a story; of a log the end of what is in sight, null = of what there is. */
  readonly scroll: number | null;
  /** The attempt whose log is wanted; null = the latest. */
  readonly attempt: number | null;
  /** An answer to the last key. */
  readonly notice: string | null;

  /** Derived from the above. */
  readonly nameOf: Names;
  readonly titleOf: Titles;
  readonly groups: readonly Group[];
  readonly taskRows: readonly TaskRow[];
  readonly peerRows: readonly PeerRow[];
}

export const selectedTask = ({ cursors, tasks }: State): TaskJson | null => tasks.get(cursors.tasks.id ?? '') ?? null;

/** The log that the screen has room for; null = none. */
export function wantedLog(state: State): { readonly task: string; readonly attempt: number } | null {
  const task = selectedTask(state);
  if (task === null || task.attempt === 0 || state.pane !== 'tasks') return null;
  // The log of what has ended is old. It is shown to a person who asks for it.
  if (state.view === 'overview' && state.isFollowing && isEnded(task)) return null;
  return state.view === 'log' || state.view === 'overview'
    ? { task: task.id, attempt: state.attempt ?? task.attempt }
    : null;
}

export const wantedDiff = (state: State): TaskJson | null => (state.view === 'diff' ? selectedTask(state) : null);

/** The wanted log as far as it is here. */
export function shownLog(state: State): LogBuffer | null {
  const wanted = wantedLog(state);
  const { log } = state;
  return wanted !== null && log?.task === wanted.task && log.attempt === wanted.attempt ? log : null;
}

export const logEnd = (state: State): number => {
  const log = shownLog(state);
  return log === null ? 0 : endOf(log);
};

export const selectedPeer = ({ cursors, peerRows }: State): PeerRow | null =>
  peerRows.find(({ id }) => id === cursors.peers.id) ?? null;
