import { wrapToFit } from '../../base/text/width.ts';
import { listAuctionRows } from '../../view/report/auction-rows.ts';
import { fieldLines, historyLines, peerDetailLines, workFields } from './details.ts';
import { renderAllNotices } from './notices.ts';
import { type ScreenState, selectedPeer, selectedTask, selectedWork } from './state.ts';
import { type Line, type Style, span } from './terminal/text.ts';

/** Renders the full-screen views that scroll from the top: the details of a task or PC, a diff, the notices and the help. */
export function renderPageLines(state: ScreenState): readonly Line[] {
  if (state.view === 'help') return helpLines(state.columns);
  if (state.view === 'notices') return renderAllNotices(state.meshNotices, state.columns);
  if (state.view === 'diff') return diffLines(state);
  const maxLinesPerField = Number.POSITIVE_INFINITY;
  if (state.focusedPane === 'peers') {
    const row = selectedPeer(state);
    return row === null ? [] : peerDetailLines(state, row, state.columns, maxLinesPerField);
  }
  const work = selectedWork(state);
  if (work === null) return [];
  const fields = workFields(state, work);
  // Up to 100 further checks would push the next step off the screen.
  const folded = fieldLines(
    fields.flatMap((row) => row.folded ?? []),
    state.columns,
    maxLinesPerField,
  );
  const auction = fieldLines(listAuctionRows(work.current, state.nameOf), state.columns, maxLinesPerField);
  const history = historyLines(work.current, state.nameOf, state.columns);
  return [
    ...fieldLines(fields, state.columns, maxLinesPerField),
    ...(auction.length === 0 ? [] : [[], [span(' Auction', 'bold')], ...auction]),
    ...(folded.length === 0 ? [] : [[], [span(' Checks in detail', 'bold')], ...folded]),
    ...(history.length === 0 ? [] : [[], [span(' History, newest first', 'bold')], ...history]),
  ];
}

function diffLines(state: ScreenState): readonly Line[] {
  if (state.diff === null || state.diff.task !== selectedTask(state)?.id) return [[span(' …', 'dim')]];
  const [summary = '', ...lines] = state.diff.lines;
  return [
    ...wrapToFit(span(summary).text, Math.max(10, state.columns - 1)).map((part): Line => [span(` ${part}`, 'dim')]),
    ...lines.map((line): Line => [span(` ${line}`, ...diffStyles(line))]),
  ];
}

/**
 * Returns the styles for a diff line. Added lines are bold instead of green, which is hard to read on a white
 * background.
 */
function diffStyles(line: string): readonly Style[] {
  if (line.startsWith('diff ')) return ['inverse'];
  if (line.startsWith('@@')) return ['dim'];
  return line.startsWith('-') ? ['red'] : line.startsWith('+') ? ['bold'] : [];
}

const keyHelp: readonly (readonly [keys: string, what: string])[] = [
  ['↑ ↓  j k', 'move'],
  ['PgUp PgDn', 'move by a page'],
  ['g G', 'go to the top, go to the bottom'],
  ['Tab', 'switch between tasks and PCs'],
  ['Enter', 'show details of the selected task or PC'],
  ['l', "show the agent's log (← → for other attempts)"],
  ['d', "show the agent's changes"],
  ['o', 'open the pull request or issue in the browser'],
  ['n', 'show all notices about the mesh'],
  ['/', 'filter the list'],
  ['Esc', 'go back, clear the filter, or auto-select'],
  ['q', 'quit'],
];

const helpNotes = [
  'This screen is read-only. To answer, approve, retry or merge, run `peer inbox`. To stop a task, run `peer cancel` with the issue number or the task ID.',
  'To print the status once, run `peer status | cat`. For scripts, use `peer status --json`.',
];

const helpLines = (width: number): readonly Line[] => [
  ...keyHelp.map(([key, description]): Line => [span(`  ${key.padEnd(10)}`, 'bold'), span(description)]),
  ...helpNotes.flatMap((note): readonly Line[] => [
    [],
    ...wrapToFit(note, Math.max(10, Math.min(width, 80) - 3)).map((line): Line => [span(`  ${line}`)]),
  ]),
];
