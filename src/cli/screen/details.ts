import { formatElapsed, formatLocalTime } from '../../base/console-text.ts';
import { shorten, wrapToFit } from '../../base/text/width.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import { reportOn } from '../../view/report/report.ts';
import { type ReportRow, rowMakerFor, rowText, withoutRepeatedLabels } from '../../view/report/row.ts';
import { listShownAttempts } from '../../view/task/attempts.ts';
import { taskSubjectOf } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { listQuotas } from '../../view/text/models/quota-text.ts';
import {
  absentPcText,
  agentsText,
  hasActiveWorker,
  isCostUnknown,
  lostPeerText,
  payersText,
  slotsText,
  unavailableText,
} from '../../view/text/peer-text.ts';
import { priorityText } from '../../view/text/placement/queue-text.ts';
import {
  attemptText,
  displayHistory,
  failureText,
  type PeerNameLookup,
  statusWord,
  submitterText,
} from '../../view/text/task-text.ts';
import { describeUnfitPc } from '../../view/text/unfit-text.ts';
import type { Work } from '../../view/work.ts';
import type { PeerRow } from './rows.ts';
import type { ScreenState } from './state.ts';
import { type Line, span, toneStyles } from './terminal/text.ts';

const minLabelWidth = 10;

const field = rowMakerFor('state');

/** Renders labelled fields, each wrapped to at most `maxLinesPerField` lines. */
export function fieldLines(fields: readonly ReportRow[], width: number, maxLinesPerField: number): readonly Line[] {
  // Widen the label column for long labels, such as `cancelled` or a time with a date.
  const labelColumnWidth = Math.max(minLabelWidth, ...fields.map(({ label }) => label.length + 2));
  const textWidth = Math.max(10, width - labelColumnWidth - 1);
  return withoutRepeatedLabels(fields).flatMap((row) =>
    wrapField(row, textWidth, maxLinesPerField).map((text, index) => [
      span(` ${(index === 0 ? row.label : '').padEnd(labelColumnWidth - 1)}`, 'dim'),
      { text, styles: toneStyles[row.tone] },
    ]),
  );
}

function wrapField(row: ReportRow, width: number, maxLines: number): readonly string[] {
  const isMessage = row.topic === 'message';
  // A pane shows only the start of a message, which may be pages long, and has no room for blank lines.
  const paragraphs = isMessage
    ? row.text.slice(0, 2 * width * maxLines).split(Number.isFinite(maxLines) ? /\n+/ : '\n')
    : [rowText(row)];
  const lines = paragraphs.flatMap((text) => wrapToFit(span(text).text, width));
  // Never cut off a command to run, or the result behind the name of a check.
  const staysWhole = !isMessage && (row.text.includes('`') || row.subject !== undefined);
  if (lines.length <= maxLines || staysWhole) return lines;
  return [...lines.slice(0, maxLines - 1), shorten(lines.slice(maxLines - 1).join(' '), width)];
}

/** Returns the report, together with the origin and the attempts of the current task. */
export function workFields({ nameOf, nowMs }: ScreenState, work: Work): readonly ReportRow[] {
  const task = work.current;
  const failure = failureText(task);
  // A short question is the agent's whole message.
  const report = reportOn({ work }, nameOf, nowMs).filter(({ text }) => text !== failure);
  const heading = [
    ...field('task', formatTaskOrigin(task, nameOf, nowMs)),
    ...field(statusWord(task), failure, task.status === 'failed' ? 'act' : 'plain'),
  ];
  const attempts = listShownAttempts(task)
    .toReversed()
    .flatMap((attempt) => field('attempt', attemptText(attempt, task, nameOf, nowMs)));
  return task.result === null ? [...heading, ...report, ...attempts] : [...report, ...heading, ...attempts];
}

function formatTaskOrigin(task: TaskJson, nameOf: PeerNameLookup, nowMs: number): string {
  const { id, createdAt } = task;
  const submissionText = `from ${submitterText(task, nameOf)} ${formatElapsed(nowMs - Date.parse(createdAt))} ago`;
  return [shortTaskId(id), taskSubjectOf(task), priorityText(task), submissionText].filter(Boolean).join(' · ');
}

/** Renders a task's history, newest first. */
export const historyLines = (task: TaskJson, nameOf: PeerNameLookup, width: number): readonly Line[] =>
  fieldLines(
    displayHistory(task, nameOf)
      .toReversed()
      .flatMap(({ at, event, detail }) => field(formatLocalTime(at), `${event}: ${detail}`)),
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
  if ('absent' in row) return fieldLines(field('now', absentPcText), width, maxLinesPerField);
  const fields = [
    ...field('now', `unexpectedly ${lostPeerText(row.lost, state.nowMs)}`),
    ...field('why', 'the PC was switched off, went to sleep, crashed or lost its network'),
    ...field('next', 'other PCs continue its tasks', 'note'),
  ];
  return fieldLines(fields, width, maxLinesPerField);
}

function peerFields({ nowMs, tasks, titleOf, nameOf }: ScreenState, peer: PeerJson): readonly ReportRow[] {
  const activeTasks = [...tasks.values()].filter((task) => task.worker === peer.peer && hasActiveWorker(task));
  return [
    ...field('load', slotsText(peer)),
    ...field('limit', unavailableText(peer, nowMs), 'act'),
    ...describeUnfitPc(peer, nameOf).flatMap((text) => field('problem', text, 'warn')),
    ...activeTasks.flatMap((task) => field('works on', titleOf(task))),
    ...listQuotas(peer, nowMs).flatMap(({ agent, age, windows }) =>
      field('quota', `${agent}, ${age}: ${windows.map(({ name, text }) => `${name} ${text}`).join('; ')}`),
    ),
    ...field('agent', agentsText(peer, nowMs)),
    ...field('paid by', payersText(peer)),
    ...field('sandbox', peer.executor === null ? null : (peer.sandbox ?? 'none: agents there can read all your files')),
    ...field('best at', peer.specialties.join(', ') || null),
    ...field('today', isCostUnknown(peer) ? null : formatUsd(peer.spentTodayUsd ?? 0)),
    ...field('seen', peer.connected ? 'now' : `${formatElapsed(peer.lastSeenMs)} ago`),
    ...field('version', `${peer.version}, ${peer.peer}`),
  ];
}
