import { wrap } from '../../base/width.ts';
import { headings } from '../../facts/groups.ts';
import { alertsOf } from '../output/describe-groups.ts';
import type { State } from './state.ts';

/** How the overview is divided. In a wide terminal the story is beside the lists, otherwise below them. */
export interface Layout {
  readonly isWide: boolean;
  readonly listWidth: number;
  /** Above the lists: what needs a person, and is not a task. */
  readonly alerts: readonly string[];
  readonly peersHeight: number;
  readonly tasksHeight: number;
  readonly storyWidth: number;
  readonly storyHeight: number;
}

const wideColumns = 130;
/** What there is to know of a task fits beside its title. */
const leastListWidth = 80;
/** The first line, the head of the PCs, the line below them and the last line. */
const fixedRows = 4;
/** Of the room below the PCs. In 24 rows, five PCs and a task in five groups fit, and what there is to say of one. */
const tasksShare = 2 / 3;
/** Below a story of fewer lines than this the lists get the room. */
const leastStory = 4;

export function layoutOf({ columns, rows, pane, peerRows, taskRows, mesh }: LayoutInput): Layout {
  const [first, ...more] = alertsOf(mesh);
  const alert = `${headings.person}: ${first}${more.length === 0 ? '' : ` (and ${more.length} more)`}`;
  const alerts = first === undefined ? [] : wrap(alert, Math.min(columns, leastListWidth) - 2);
  const room = Math.max(2, rows - fixedRows - alerts.length);
  const peersShare = Math.max(1, Math.floor(room * (pane === 'peers' ? 1 / 2 : 1 / 3)));
  const peersHeight = Math.min(Math.max(1, peerRows.length), peersShare);
  const below = Math.max(1, room - peersHeight);
  if (columns >= wideColumns) {
    const listWidth = Math.max(leastListWidth, Math.floor(columns / 2));
    const storyWidth = columns - listWidth - 3;
    return { isWide: true, listWidth, alerts, peersHeight, tasksHeight: below, storyWidth, storyHeight: rows - 3 };
  }
  // One line of it divides the two.
  const share = Math.min(Math.max(1, taskRows.length), Math.ceil(below * tasksShare));
  const isShort = below - share - 1 < leastStory;
  const tasksHeight = isShort ? below : share;
  const storyHeight = isShort ? 0 : below - share - 1;
  return { isWide: false, listWidth: columns, alerts, peersHeight, tasksHeight, storyWidth: columns, storyHeight };
}

type LayoutInput = Pick<State, 'columns' | 'rows' | 'pane' | 'peerRows' | 'taskRows' | 'mesh'>;
