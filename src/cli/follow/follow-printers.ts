import { sanitizeLine } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { Head } from '../../view/concerns/head.ts';
import { reportOn } from '../../view/report/report.ts';
import { rowText } from '../../view/report/row.ts';
import { shownResultOf } from '../../view/report/shown-result.ts';
import { currentProgressOf } from '../../view/task/attempts.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { passText } from '../../view/text/checks/check-text.ts';
import { verdictText } from '../../view/text/checks/verdict-text.ts';
import { extraUsageNotice } from '../../view/text/extra-usage-text.ts';
import { usedModelText } from '../../view/text/models/model-text.ts';
import { explainWait } from '../../view/text/placement/wait-reason.ts';
import { referenceOf } from '../../view/text/task-name.ts';
import {
  answerHint,
  failureText,
  isEnded,
  type PeerNameLookup,
  resultText,
  savedWorkText,
  statusWord,
  withMissedFailovers,
} from '../../view/text/task-text.ts';
import type { Context } from '../context.ts';
import { planLines } from '../output/describe-task.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { hasCheckProblem, needsAttentionWord } from '../output/print-submission.ts';
import { canBeContinued } from '../output/start-hint.ts';
import { wrapLines } from '../output/table.ts';
import { formatTaskEvent } from './event-text.ts';

/**
 * Receives each new state of a followed task. Prints the events since the previous call, and the result once the task
 * has ended. `head` is the commit of a finished follow-up, with what earlier steps have found.
 */
export type TaskPrinter = (task: TaskJson, nameOf: PeerNameLookup, head?: Head | null) => void;

/**
 * Whether `--follow` should print this task's result and stop. False for a task that ended as a duplicate, because
 * `--follow` then switches to the original task.
 */
const isFinal = (task: TaskJson): boolean => isEnded(task) && task.duplicateOf === null;

/**
 * Returns a function that records a combination of task and value. The function returns true if the combination is new.
 */
function createFirstSeenFilter(): (task: TaskJson, value: unknown) => boolean {
  const seen = new Set<string>();
  return ({ id }, value) => {
    const sizeBefore = seen.size;
    return seen.add(id + JSON.stringify(value)).size > sizeBefore;
  };
}

export function createJsonPrinter({ out }: Context): TaskPrinter {
  const recordIfNew = createFirstSeenFilter();
  return (task) => {
    const { id, history, progress } = task;
    const progressEvents = progress === null ? [] : [{ event: 'progress', ...progress }];
    for (const event of [...history, ...progressEvents])
      if (recordIfNew(task, event)) out(JSON.stringify({ id, ...event } satisfies JsonOutput['submit --follow']));
    if (isFinal(task)) out(JSON.stringify(task));
  };
}

const maxTextLength = 200;

interface TimedLine {
  readonly at: string;
  readonly text: string;
}

const byTime = (a: TimedLine, b: TimedLine): number => Date.parse(a.at) - Date.parse(b.at);

export function createTextPrinter(context: Context): TaskPrinter {
  const recordIfNew = createFirstSeenFilter();
  let followedId = '';
  let lastStatusText = '';
  let lastPrintedMs = 0;

  /**
   * Returns a status line with the agent's progress or the reason why the task is waiting. Returns no line if the
   * status is unchanged.
   */
  const takeNewStatusLines = (task: TaskJson, nameOf: PeerNameLookup): readonly TimedLine[] => {
    const { worker } = task;
    const progress = currentProgressOf(task);
    const waitReason = explainWait(task);
    const statusText = waitReason ?? (progress === null ? '' : `${nameOf(worker)}: ${progress.text}`);
    if (statusText === '' || statusText === lastStatusText || isEnded(task)) return [];
    lastStatusText = statusText;
    const at = new Date().toISOString();
    return [
      waitReason === null
        ? { at: progress?.at ?? at, text: statusText }
        : { at, text: `${statusWord(task)}: ${waitReason}` },
    ];
  };

  return (task, nameOf, head = null) => {
    if (followedId !== task.id) {
      if (followedId !== '')
        context.out(`this task is a duplicate of task ${shortTaskId(task.id)}; following that task instead`);
      followedId = task.id;
      lastPrintedMs = 0;
    }
    const newEventLines = withMissedFailovers(task, nameOf).flatMap((entry): readonly TimedLine[] => {
      const text =
        recordIfNew(task, entry) && !isCurrentStall(entry, task) ? formatTaskEvent(entry, task, nameOf) : null;
      // Skip repeated texts: a task saves a checkpoint every minute, but one line is enough.
      const isRepeat = text !== null && !recordIfNew(task, text);
      return text === null || isRepeat ? [] : [{ at: entry.at, text: truncateWithHint(text, task) }];
    });
    const newAgentLines = listAgentLines(task).filter(({ text }) => recordIfNew(task, text));
    for (const { at, text } of [...newEventLines, ...newAgentLines, ...takeNewStatusLines(task, nameOf)].sort(byTime)) {
      // Keep the printed times monotonic, despite clock skew and late events.
      lastPrintedMs = Math.max(lastPrintedMs, Math.min(Date.parse(at), Date.now()));
      const time = new Date(lastPrintedMs).toTimeString().slice(0, 8);
      print(context, `${time}  ${text}`, time.length + 2);
    }
    if (!isFinal(task)) return;
    // The lines above have told the task's state as it changed.
    for (const row of reportOn({ work: null, step: withOneMessage(task) }, nameOf, Date.now())) {
      if (row.topic === 'message') context.out(planLines(row.text, context.columns).join('\n'));
      if (row.topic === 'evidence') print(context, `${row.label}: ${rowText(row)}`, 2);
    }
    for (const line of formatResultLines({ ...task, result: shownResultOf(task) }, head)) print(context, line, 2);
    // `peer run` prints this step itself, after the commands that start a peer.
    if (context.isPeerTemporary && canBeContinued(task)) return;
    const nextStepHint = task.question === null ? savedWorkText(task, nameOf) : answerHint(task);
    if (nextStepHint !== null) print(context, nextStepHint, 2);
  };
}

/**
 * Without a pull request, the summary is the agent's description and then its last message, which usually says the
 * same. `peer task` shows both.
 */
function withOneMessage(task: TaskJson): TaskJson {
  const description = task.result?.pullRequest === null ? shownResultOf(task)?.description : undefined;
  return description === undefined ? task : { ...task, summary: description };
}

/** Says which models work on the task, and whether a subscription is billed for them. */
const listAgentLines = ({ attempts, model: asked }: TaskJson): readonly TimedLine[] =>
  attempts.flatMap(({ startedAt: at, model, extraUsage }) => [
    ...(model === undefined ? [] : [{ at, text: `model: ${usedModelText(asked, model)}` }]),
    ...(extraUsage ? [{ at, text: extraUsageNotice }] : []),
  ]);

function formatResultLines(task: TaskJson, head: Head | null): readonly string[] {
  const reason = failureText(task);
  const passedText = head?.objections.length ? verdictText(head) : `verified: its ${passText(task.result?.checks)}`;
  return [
    // The next line of progress often replaces the verdict before it is sent.
    ...(task.result?.verified === true ? [passedText] : []),
    `${hasCheckProblem(task) ? needsAttentionWord : statusWord(task)}: ${reason === null ? resultText(task) : truncateWithHint(reason, task)}`,
  ];
}

const print = ({ columns, out }: Context, line: string, indent: number): void =>
  out(wrapLines(sanitizeLine(line), columns, indent));

type HistoryEntry = TaskJson['history'][number];

/**
 * Whether the entry is the `stalled` event for the task's current wait. The status line already shows that reason, so
 * the event is not printed.
 */
const isCurrentStall = (entry: HistoryEntry, { history, waiting }: TaskJson): boolean =>
  waiting !== null && entry.event === 'stalled' && entry === history.at(-1);

const truncateWithHint = (text: string, task: TaskJson): string =>
  text.length <= maxTextLength
    ? text
    : `${clip(text, maxTextLength)} (for the full text, run \`peer task ${referenceOf(task)}\`)`;
