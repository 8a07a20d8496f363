import { formatElapsed, formatLocalTime } from '../../base/console-text.ts';
import { wrap } from '../../base/width.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { listShownAttempts } from '../../view/attempts.ts';
import { taskSubjectOf } from '../../view/follow-ups.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import type { TaskJson } from '../../view/task-json.ts';
import {
  agentsText,
  hasActiveWorker,
  isCostUnknown,
  lostPeerText,
  slotsText,
  unavailableText,
} from '../../view/text/peer-text.ts';
import { priorityText } from '../../view/text/queue-text.ts';
import { type DetailRow, taskDetails } from '../../view/text/task-details.ts';
import {
  attemptText,
  displayHistory,
  failureText,
  type PeerNameLookup,
  statusWord,
  submitterText,
} from '../../view/text/task-text.ts';
import { describeUnfitPc } from '../../view/text/unfit-text.ts';
import type { PeerRow } from './rows.ts';
import { type ScreenState, selectedWork } from './state.ts';
import { type Line, type Style, span } from './terminal/text.ts';

const minLabelWidth = 10;

/** Highlights for the fields that need the user's attention, by label. */
const stylesByLabel: Readonly<Record<string, readonly Style[]>> = {
  failed: ['red'],
  limit: ['red'],
  next: ['bold'],
  problem: ['bold'],
  stalled: ['bold'],
};

/** Renders labelled fields, each wrapped to at most `maxLinesPerField` lines. */
function fieldLines(fields: readonly DetailRow[], width: number, maxLinesPerField: number): readonly Line[] {
  // Widen the label column for long labels, such as `cancelled` or a time with a date.
  const labelColumnWidth = Math.max(
    minLabelWidth,
    ...fields.map(([label, text]) => (text === null ? 0 : label.length + 2)),
  );
  return fields.flatMap(([label, text]) => {
    if (text === null) return [];
    const styledText = span(text, ...(stylesByLabel[label] ?? []));
    const lines = wrap(styledText.text, Math.max(10, width - labelColumnWidth - 1));
    // Join the excess lines onto the last allowed line, which the screen then truncates with an ellipsis. Never
    // truncate text that contains a command in backticks.
    const isTruncated = lines.length > maxLinesPerField && !text.includes('`');
    const visibleLines = isTruncated
      ? [...lines.slice(0, maxLinesPerField - 1), lines.slice(maxLinesPerField - 1).join(' ')]
      : lines;
    return visibleLines.map((line, index) => [
      span(` ${(index === 0 ? label : '').padEnd(labelColumnWidth - 1)}`, 'dim'),
      { text: line, styles: styledText.styles },
    ]);
  });
}

/** Renders a task's details, most important first, because the pane may cut off the last lines. */
export const taskDetailLines = (
  state: ScreenState,
  task: TaskJson,
  width: number,
  maxLinesPerField: number,
): readonly Line[] =>
  fieldLines(
    [
      ['task', formatTaskOrigin(task, state.nameOf, state.nowMs)],
      [statusWord(task), failureText(task)],
      ...taskDetails(task, selectedWork(state), state.nameOf, state.nowMs),
      ...listShownAttempts(task)
        .toReversed()
        .map(
          (attempt, index): DetailRow => [
            index === 0 ? 'attempt' : '',
            attemptText(attempt, task, state.nameOf, state.nowMs),
          ],
        ),
    ],
    width,
    maxLinesPerField,
  );

function formatTaskOrigin(task: TaskJson, nameOf: PeerNameLookup, nowMs: number): string {
  const { id, createdAt } = task;
  const submissionText = `from ${submitterText(task, nameOf)} ${formatElapsed(nowMs - Date.parse(createdAt))} ago`;
  return [id.slice(0, 8), taskSubjectOf(task), priorityText(task), submissionText].filter(Boolean).join(' · ');
}

/** Renders a task's history, newest first. */
export const historyLines = (task: TaskJson, width: number): readonly Line[] =>
  fieldLines(
    displayHistory(task)
      .toReversed()
      .map(({ at, event, detail }) => [formatLocalTime(at), `${event}: ${detail}`]),
    width,
    4,
  );

export function peerDetailLines(
  state: ScreenState,
  row: PeerRow,
  width: number,
  maxLinesPerField: number,
): readonly Line[] {
  if ('peer' in row) return fieldLines(peerFields(state, row.peer), width, maxLinesPerField);
  if ('refused' in row) return [[span(row.refused)]];
  const fields: readonly DetailRow[] = [
    ['now', `unexpectedly ${lostPeerText(row.lost, state.nowMs)}`],
    ['why', 'the PC was switched off, went to sleep, crashed or lost its network'],
    ['next', 'other PCs continue its tasks'],
  ];
  return fieldLines(fields, width, maxLinesPerField);
}

function peerFields({ nowMs, tasks, titleOf, nameOf }: ScreenState, peer: PeerJson): readonly DetailRow[] {
  const activeTasks = [...tasks.values()].filter((task) => task.worker === peer.peer && hasActiveWorker(task));
  return [
    ['load', slotsText(peer)],
    ['limit', unavailableText(peer, nowMs)],
    ...describeUnfitPc(peer, nameOf).map((text): DetailRow => ['problem', text]),
    ...activeTasks.map((task, index): DetailRow => [index === 0 ? 'works on' : '', titleOf(task)]),
    ['agent', agentsText(peer, nowMs)],
    ['sandbox', peer.executor === null ? null : (peer.sandbox ?? 'none: agents there can read all your files')],
    ['best at', peer.specialties.join(', ') || null],
    ['today', isCostUnknown(peer) ? null : formatUsd(peer.spentTodayUsd ?? 0)],
    ['seen', peer.connected ? 'now' : `${formatElapsed(peer.lastSeenMs)} ago`],
    ['version', `${peer.version}, ${peer.peer}`],
  ];
}
