import { wrap } from '../../base/width.ts';
import { groupHeadings } from '../../view/groups.ts';
import { alertsOf } from '../output/describe-groups.ts';
import type { ScreenState } from './state.ts';

/**
 * The layout of the overview. The details pane ("story") is beside the lists in a wide terminal, otherwise below them.
 */
export interface OverviewLayout {
  readonly isWide: boolean;
  readonly listWidth: number;
  /** Lines above the lists, about problems that need the user and are not tasks. */
  readonly alerts: readonly string[];
  readonly peersHeight: number;
  readonly tasksHeight: number;
  readonly detailsWidth: number;
  readonly detailsHeight: number;
}

const minWideColumns = 130;
/** Wide enough for a task's title and its status note. */
const minListWidth = 80;
/** The header, the PC table's headings, the line below that table, and the footer. */
const fixedRows = 4;
/**
 * The task list's maximum share of the rows below the PCs. With 24 rows, this fits five PCs, five task groups and one
 * task's details.
 */
const tasksShare = 2 / 3;
/** If the details pane would have fewer rows than this, the lists get its space. */
const minDetailsHeight = 4;

export function layoutOf({ columns, rows, pane, peerRows, taskRows, mesh }: LayoutInput): OverviewLayout {
  const [firstAlert, ...otherAlerts] = alertsOf(mesh);
  const alert = `${groupHeadings.person}: ${firstAlert}${otherAlerts.length === 0 ? '' : ` (and ${otherAlerts.length} more)`}`;
  const alerts = firstAlert === undefined ? [] : wrap(alert, Math.min(columns, minListWidth) - 2);
  const availableRows = Math.max(2, rows - fixedRows - alerts.length);
  const maxPeersHeight = Math.max(1, Math.floor(availableRows * (pane === 'peers' ? 1 / 2 : 1 / 3)));
  const peersHeight = Math.min(Math.max(1, peerRows.length), maxPeersHeight);
  const rowsBelowPeers = Math.max(1, availableRows - peersHeight);
  if (columns >= minWideColumns) {
    const listWidth = Math.max(minListWidth, Math.floor(columns / 2));
    const detailsWidth = columns - listWidth - 3;
    return {
      isWide: true,
      listWidth,
      alerts,
      peersHeight,
      tasksHeight: rowsBelowPeers,
      detailsWidth,
      detailsHeight: rows - 3,
    };
  }
  // One row is reserved for the divider between the task list and the details.
  const preferredTasksHeight = Math.min(Math.max(1, taskRows.length), Math.ceil(rowsBelowPeers * tasksShare));
  const hidesDetails = rowsBelowPeers - preferredTasksHeight - 1 < minDetailsHeight;
  const tasksHeight = hidesDetails ? rowsBelowPeers : preferredTasksHeight;
  const detailsHeight = hidesDetails ? 0 : rowsBelowPeers - preferredTasksHeight - 1;
  return { isWide: false, listWidth: columns, alerts, peersHeight, tasksHeight, detailsWidth: columns, detailsHeight };
}

type LayoutInput = Pick<ScreenState, 'columns' | 'rows' | 'pane' | 'peerRows' | 'taskRows' | 'mesh'>;
