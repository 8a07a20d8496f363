import { wrap } from '../../base/width.ts';
import { type State, selectedPeer, selectedTask } from './state.ts';
import { historyLines, peerRowStory, taskStory } from './story.ts';
import { type Line, type Style, span } from './terminal/text.ts';

/** The views that fill the screen and are read from their first line: a story, a diff, and the help. */
export function pageLines(state: State): readonly Line[] {
  if (state.view === 'help') return helpLines(state.columns);
  if (state.view === 'diff') return diffLines(state);
  const most = Number.POSITIVE_INFINITY;
  if (state.pane === 'peers') {
    const row = selectedPeer(state);
    return row === null ? [] : peerRowStory(state, row, state.columns, most);
  }
  const task = selectedTask(state);
  if (task === null) return [];
  const history = historyLines(task, state.columns);
  return [
    ...taskStory(state, task, state.columns, most),
    ...(history.length === 0 ? [] : [[], [span(' What happened, the latest first', 'bold')], ...history]),
  ];
}

function diffLines(state: State): readonly Line[] {
  if (state.diff === null || state.diff.task !== selectedTask(state)?.id) return [[span(' …', 'dim')]];
  const [note = '', ...lines] = state.diff.lines;
  return [
    ...wrap(span(note).text, Math.max(10, state.columns - 1)).map((part): Line => [span(` ${part}`, 'dim')]),
    ...lines.map((line): Line => [span(` ${line}`, ...diffStyles(line))]),
  ];
}

/** Green is hard to read on white, so added lines are bold. */
function diffStyles(line: string): readonly Style[] {
  if (line.startsWith('diff ')) return ['inverse'];
  if (line.startsWith('@@')) return ['dim'];
  return line.startsWith('-') ? ['red'] : line.startsWith('+') ? ['bold'] : [];
}

const keys: readonly (readonly [keys: string, what: string])[] = [
  ['↑ ↓  j k', 'move'],
  ['PgUp PgDn', 'move by a page'],
  ['g G', 'to the first, to the last'],
  ['Tab', 'between the tasks and the PCs'],
  ['Enter', 'everything about the selected task or PC'],
  ['l', "the log of the task's agent; ← → other attempts"],
  ['d', 'what its agent has changed'],
  ['o', 'open its pull request or issue in the browser'],
  ['/', 'show only what matches'],
  ['Esc', 'back; show everything again; follow the work'],
  ['q', 'quit'],
];

const notes = [
  'This screen changes nothing. To act on a task, run `peer answer`, `peer retry`, `peer cancel` or `peer adopt` in another terminal, with the number of its issue or the first 8 characters of its id.',
  '`peer status | cat` prints the screen once, and `peer status --json` is for programs.',
];

const helpLines = (width: number): readonly Line[] => [
  ...keys.map(([key, what]): Line => [span(`  ${key.padEnd(10)}`, 'bold'), span(what)]),
  ...notes.flatMap((note): readonly Line[] => [
    [],
    ...wrap(note, Math.max(10, Math.min(width, 80) - 3)).map((line): Line => [span(`  ${line}`)]),
  ]),
];
