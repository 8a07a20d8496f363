import type { PeersJson } from '../../peer/control/schemas/peer.ts';
import type { Group } from '../../view/groups.ts';
import type { MeshNotice } from '../../view/notices/mesh-notices.ts';
import { latestShownNumberOf } from '../../view/task/attempts.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isEnded, type PeerNameLookup } from '../../view/text/task-text.ts';
import type { TitleFormatter } from '../../view/text/titles.ts';
import type { Work } from '../../view/work.ts';
import type { Cursor } from './list.ts';
import { endLineNumberOf, type LogBuffer } from './log-buffer.ts';
import type { PeerRow, TaskRow } from './rows.ts';

export type Pane = 'tasks' | 'peers';
/** The view that the screen shows. `details` is about the selected task or PC. */
export type ScreenView = 'overview' | 'details' | 'log' | 'diff' | 'notices' | 'help';

export interface ScreenState {
  readonly columns: number;
  readonly rows: number;
  /**
   * The "now" of the displayed data: the last time at which the data was current. Unlike `clockMs`, stops advancing
   * while the data is stale.
   */
  readonly nowMs: number;
  /** The current time. Keeps advancing while the data is stale. */
  readonly clockMs: number;
  /** Why the displayed data is stale, or null if it is current. */
  readonly staleReason: string | null;

  readonly mesh: PeersJson;
  readonly tasks: ReadonlyMap<string, TaskJson>;
  readonly log: LogBuffer | null;
  /** The diff of a task's changes. The first line says how old the diff is. */
  readonly diff: { readonly task: string; readonly lines: readonly string[] } | null;

  readonly view: ScreenView;
  readonly focusedPane: Pane;
  readonly cursors: Readonly<Record<Pane, Cursor>>;
  readonly filters: Readonly<Record<Pane, string>>;
  /**
   * Whether follow mode is on. In follow mode, the selection tracks the active task, and each group shows only its
   * first tasks. Selecting a task turns it off.
   */
  readonly isFollowing: boolean;
  readonly lastKeyPressMs: number;
  readonly isEditingFilter: boolean;
  /**
   * In the log view, the number of the line just below the visible range, or null to follow new output. In other views,
   * the first visible line.
   */
  readonly scrollPosition: number | null;
  /** The attempt whose log is shown. Null means the latest. */
  readonly selectedAttempt: number | null;
  /** A message in response to the last key press. */
  readonly notice: string | null;

  /** Returns a peer's display name. This field and those below it are derived from the fields above. */
  readonly nameOf: PeerNameLookup;
  readonly titleOf: TitleFormatter;
  readonly meshNotices: readonly MeshNotice[];
  readonly groups: readonly Group[];
  readonly taskRows: readonly TaskRow[];
  readonly peerRows: readonly PeerRow[];
}

export function selectedWork({ cursors, taskRows }: ScreenState): Work | null {
  const row = taskRows.find(({ id }) => id === cursors.tasks.id);
  return row === undefined || row.id === null ? null : row.work;
}

export const selectedTask = (state: ScreenState): TaskJson | null => selectedWork(state)?.current ?? null;

/** Returns the log that the current view should load, or null. */
export function logToLoad(state: ScreenState): { readonly task: string; readonly attempt: number } | null {
  const task = selectedTask(state);
  if (task === null || latestShownNumberOf(task) === 0 || state.focusedPane !== 'tasks') return null;
  // In follow mode, skip the log of a task that has ended. The log loads when the user selects the task.
  if (state.view === 'overview' && state.isFollowing && isEnded(task)) return null;
  return state.view === 'log' || state.view === 'overview'
    ? { task: task.id, attempt: state.selectedAttempt ?? latestShownNumberOf(task) }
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

export const logEndLine = (state: ScreenState): number => {
  const log = visibleLog(state);
  return log === null ? 0 : endLineNumberOf(log);
};

export const selectedPeer = ({ cursors, peerRows }: ScreenState): PeerRow | null =>
  peerRows.find(({ id }) => id === cursors.peers.id) ?? null;
