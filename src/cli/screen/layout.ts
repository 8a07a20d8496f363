import { renderTopNotices } from './notices.ts';
import type { ScreenState } from './state.ts';
import type { Line } from './terminal/text.ts';

/**
 * Dimensions of the overview screen. The details pane is beside the PC and task lists in a wide terminal, and below
 * them in a narrow one.
 */
export interface OverviewLayout {
  readonly isWide: boolean;
  readonly listWidth: number;
  /** The mesh's notices, which stand above the lists. */
  readonly noticeLines: readonly Line[];
  readonly peersHeight: number;
  readonly tasksHeight: number;
  readonly detailsWidth: number;
  readonly detailsHeight: number;
}

const minColumnsForWideLayout = 130;
/** Wide enough for a task's title and its status note. */
const minListWidth = 80;
/** The details wrap, but a title that lacks room is cut. */
const listWidthRatio = 0.63;
/** Rows that are always in use: the header, the PC table's headings, the line below that table, and the footer. */
const fixedRows = 4;
/**
 * The task list takes at most this fraction of the rows below the PC table. A 24-row terminal then fits five PCs, five
 * task groups and one task's details.
 */
const maxTasksHeightRatio = 2 / 3;
/** The notices take at most this fraction of the rows. A 24-row terminal then shows five. */
const maxNoticesHeightRatio = 1 / 4;
/** The details pane is hidden if it would have fewer rows than this. */
const minDetailsHeight = 4;

export function layoutOf({ columns, rows, focusedPane, peerRows, taskRows, meshNotices }: LayoutInput): OverviewLayout {
  const isWide = columns >= minColumnsForWideLayout;
  const listWidth = isWide ? Math.max(minListWidth, Math.floor(columns * listWidthRatio)) : columns;
  const noticeLines = renderTopNotices(meshNotices, listWidth, Math.floor(rows * maxNoticesHeightRatio));
  const availableRows = Math.max(2, rows - fixedRows - noticeLines.length);
  const maxPeersHeight = Math.max(1, Math.floor(availableRows * (focusedPane === 'peers' ? 1 / 2 : 1 / 3)));
  const peersHeight = Math.min(Math.max(1, peerRows.length), maxPeersHeight);
  const rowsBelowPeers = Math.max(1, availableRows - peersHeight);
  if (isWide) {
    const detailsWidth = columns - listWidth - 3;
    return {
      isWide: true,
      listWidth,
      noticeLines,
      peersHeight,
      tasksHeight: rowsBelowPeers,
      detailsWidth,
      detailsHeight: rows - 3,
    };
  }
  // One row is reserved for the divider between the task list and the details.
  const preferredTasksHeight = Math.min(Math.max(1, taskRows.length), Math.ceil(rowsBelowPeers * maxTasksHeightRatio));
  const shouldHideDetails = rowsBelowPeers - preferredTasksHeight - 1 < minDetailsHeight;
  const tasksHeight = shouldHideDetails ? rowsBelowPeers : preferredTasksHeight;
  const detailsHeight = shouldHideDetails ? 0 : rowsBelowPeers - preferredTasksHeight - 1;
  return { isWide: false, listWidth, noticeLines, peersHeight, tasksHeight, detailsWidth: columns, detailsHeight };
}

type LayoutInput = Pick<ScreenState, 'columns' | 'rows' | 'focusedPane' | 'peerRows' | 'taskRows' | 'meshNotices'>;
