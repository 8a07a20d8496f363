import type { PeersJson } from '../../peer/control/shapes.ts';
import type { Group } from '../../view/groups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isEnded, type PeerNameLookup } from '../../view/task-text.ts';
import type { TitleFormatter } from '../../view/titles.ts';
import type { Cursor } from './list.ts';
import { endLineOf, type LogBuffer } from './log.ts';
import type { PeerRow, TaskRow } from './rows.ts';

export type Pane = 'tasks' | 'peers';
/** `story` is the details view of the selected task or PC. */
export type ScreenView = 'overview' | 'story' | 'log' | 'diff' | 'help';

export interface ScreenState {
  readonly columns: number;
  readonly rows: number;
  /** The time that the displayed data refers to. Frozen while the data is stale, unlike `clockMs`. */
  readonly nowMs: number;
  readonly clockMs: number;
  /** Why the displayed data is stale, or null if it is current. */
  readonly stale: string | null;

  readonly mesh: PeersJson;
  readonly tasks: ReadonlyMap<string, TaskJson>;
  readonly log: LogBuffer | null;
  /** The diff of a task's changes. The first line says how old the diff is. */
  readonly diff: { readonly task: string; readonly lines: readonly string[] } | null;

  readonly view: ScreenView;
  readonly pane: Pane;
  readonly cursors: Readonly<Record<Pane, Cursor>>;
  readonly filters: Readonly<Record<Pane, string>>;
  /**
   * Follow mode, active until the user selects a task: the screen tracks the active work and shows the first tasks of
   * each group.
   */
  readonly isFollowing: boolean;
  readonly lastKeyPressMs: number;
  /** Whether key presses go to the filter. */
  readonly isTyping: boolean;
  /** The first visible line of a page. For a log, the end of the visible range, where null follows new output. */
  readonly scroll: number | null;
  /** The attempt whose log is shown. Null means the latest. */
  readonly attempt: number | null;
  /** A message in response to the last key press. */
  readonly notice: string | null;

  /** This field and those below are derived from the fields above. */
  readonly nameOf: PeerNameLookup;
  readonly titleOf: TitleFormatter;
  readonly groups: readonly Group[];
  readonly taskRows: readonly TaskRow[];
  readonly peerRows: readonly PeerRow[];
}

export const selectedTask = ({ cursors, tasks }: ScreenState): TaskJson | null =>
  tasks.get(cursors.tasks.id ?? '') ?? null;

/** Returns the log that the current view should load, or null. */
export function logToLoad(state: ScreenState): { readonly task: string; readonly attempt: number } | null {
  const task = selectedTask(state);
  if (task === null || task.attempt === 0 || state.pane !== 'tasks') return null;
  // Do not load an ended task's old log unless the user asks for it.
  if (state.view === 'overview' && state.isFollowing && isEnded(task)) return null;
  return state.view === 'log' || state.view === 'overview'
    ? { task: task.id, attempt: state.attempt ?? task.attempt }
    : null;
}

export const diffTaskToLoad = (state: ScreenState): TaskJson | null =>
  state.view === 'diff' ? selectedTask(state) : null;

/** Returns the buffered log if it is the one that `logToLoad` selects, otherwise null. */
export function visibleLog(state: ScreenState): LogBuffer | null {
  const target = logToLoad(state);
  const { log } = state;
  return target !== null && log?.task === target.task && log.attempt === target.attempt ? log : null;
}

export const logEnd = (state: ScreenState): number => {
  const log = visibleLog(state);
  return log === null ? 0 : endLineOf(log);
};

export const selectedPeer = ({ cursors, peerRows }: ScreenState): PeerRow | null =>
  peerRows.find(({ id }) => id === cursors.peers.id) ?? null;
