import { formatDateTime, formatLocalTime, sanitizeLine } from '../../base/console-text.ts';
import { workMissingEvent } from '../../protocol/checkpoint.ts';
import { DecidingEvents } from '../../protocol/deciding-events.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import { rowsOf } from '../../view/groups.ts';
import { leaderText } from '../../view/report/auction-rows.ts';
import { reportOn } from '../../view/report/report.ts';
import { messageTitles, type ReportRow, rowText, withoutRepeatedLabels } from '../../view/report/row.ts';
import {
  type Attempt,
  listShownAttempts,
  listStartedAttempts,
  ordinalOf,
  wasRefusedBeforeStart,
} from '../../view/task/attempts.ts';
import type { BidJson, TaskJson } from '../../view/task-json.ts';
import { headlineText } from '../../view/text/checks/headline.ts';
import { fixHeadlineOf } from '../../view/text/checks/verdict-text.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { toLowerLabel } from '../../view/text/merge/merge-text.ts';
import { bidText, rankOf, specialtyLabel, specialtyText } from '../../view/text/placement/auction-text.ts';
import { priorityText } from '../../view/text/placement/queue-text.ts';
import { rowLabel } from '../../view/text/status-label.ts';
import { referenceOf } from '../../view/text/task-name.ts';
import {
  costText,
  displayHistory,
  eventWord,
  failureText,
  outcomeText,
  type PeerNameLookup,
  peersText,
  statusWord,
  stepStatusWord,
  submitterText,
  triggerText,
  unchangedText,
} from '../../view/text/task-text.ts';
import { rowTitle } from '../../view/text/titles.ts';
import {
  awaitsOtherPc,
  findMergeReason,
  isMerging,
  piecesOfWork,
  type Work,
  withHeadOf,
  workWithStep,
} from '../../view/work.ts';
import { hasCheckProblem, needsAttentionWord } from './print-submission.ts';
import { formatTable, joinSections, wrapLines } from './table.ts';

/** `text` is null if the row does not apply to the task. */
type DetailRow = readonly [label: string, text: string | null];

const schedulingLabels = ['why', 'saved', 'submitted', 'started', 'priority', 'specialty', 'prefers', 'requires'];
/** The events that tell a reviewer what the agent has heard, or has lost. */
const eventsOfNote = [
  'note',
  eventWord('note-late'),
  eventWord(DecidingEvents.noteOverruled),
  eventWord('lapsed'),
  workMissingEvent,
];

/**
 * Formats the output of `peer task`: the report, and then the task's own record. `allTasks` has the other steps
 * of its work. `isVerbose` adds its key, bids, checkpoints and electors. `firstStep` must precede the next step. Pure.
 */
export function describeTask(
  step: TaskJson,
  nameOf: PeerNameLookup,
  columns: number | null = null,
  allTasks: readonly TaskJson[] = [],
  isVerbose = true,
  firstStep: string | null = null,
): string {
  const work = workWithStep(piecesOfWork(allTasks), step.id) ?? null;
  const task = withHeadOf(work, step);
  const steps = work !== null && work.steps.length > 1 ? work.steps : [];
  const report = reportOn({ work, step }, nameOf, Date.now());
  // Whoever looks at a result wants to review it, and not to learn how it was scheduled.
  const showsScheduling = isVerbose || task.result === null;
  const rows = withoutRepeatedLabels(
    (isVerbose ? report.flatMap(unfold) : report).filter(
      ({ topic, label }) => topic !== 'message' && (showsScheduling || !schedulingLabels.includes(label)),
    ),
  );
  const attempts = listShownAttempts(task);
  const needsNoPeer = work?.waitsFor === 'review' && work.pull?.mergeReason === undefined && !awaitsOtherPc(work);
  const details: readonly DetailRow[] = [
    ...rows.map((row) => withFirstStep([row.label, rowText(row)], needsNoPeer ? null : firstStep)),
    savedWorkRow(task),
    logsRow(task),
    ...submissionRows(withOwnTrigger(task, steps), nameOf, isVerbose).filter(
      ([label]) => showsScheduling || !schedulingLabels.includes(label),
    ),
    ['more', showsScheduling ? null : 'For all checks and the history, add `--verbose`.'],
  ];
  const formatTableSection = (head: readonly string[], rows: readonly (readonly string[])[]): readonly string[] =>
    rows.length === 0
      ? []
      : [formatTable(head, rows, { terminalWidth: columns, overflow: 'wrap', sparseColumn: 'COST' })];
  const wrapWithIndent = (indent: number) => (line: string) => wrapLines(sanitizeLine(line), columns, indent);
  return joinSections(
    [`${task.id.slice(0, 16)}  ${headingOf(task, work)}`, task.title].map(wrapWithIndent(0)),
    ...formatMessages(report, columns),
    formatDetails(details, columns),
    formatTableSection(['PART', 'TASK', 'STATE', 'COST'], work === null ? [] : partRows(work, nameOf)),
    formatTableSection(
      ['ATTEMPT', 'WORKER', 'OUTCOME', 'COST', ''],
      (showsScheduling || attempts.length > 1 ? attempts : []).map(
        attemptRow(task, nameOf, work?.published ? work.current : task),
      ),
    ),
    formatTableSection(['STEP', 'AT', 'STATE', 'WORKER', ''], steps.map(stepRow(task, nameOf))),
    formatTableSection(['BIDDER', 'RANK', ''], isVerbose ? task.bids.map(bidRow(nameOf, task)) : []),
    formatTableSection(
      ['ATTEMPT', 'SAVED', 'AT', 'COMMIT', ''],
      isVerbose ? task.attempts.flatMap(checkpointRows(task)) : [],
    ),
    historyWithoutReasons(task, nameOf)
      .filter(({ event }) => isVerbose || (event !== 'checkpoint' && event !== 'moved'))
      .filter(({ event }) => showsScheduling || eventsOfNote.includes(event))
      .map(({ at, event, detail }) => `${formatExactTaskTime(task, at).padEnd(12)}  ${event.padEnd(10)} ${detail}`)
      .map(wrapWithIndent(25)),
  );
}

/** Formats what the agents have said about the work. `peer merge` shows it above the diff. */
export const describeMessages = (work: Work, nameOf: PeerNameLookup, columns: number | null): string =>
  joinSections(...formatMessages(reportOn({ work }, nameOf, Date.now()), columns));

/** Returns a section for each of the agent's messages. Several need headings. */
function formatMessages(report: readonly ReportRow[], columns: number | null): readonly (readonly string[])[] {
  const messages = report.filter(({ topic }) => topic === 'message');
  return messages.map(({ label, text }) => [
    ...(messages.length > 1 ? [`${messageTitles[label] ?? label}:`] : []),
    ...planLines(text, columns),
  ]);
}

export const formatDetails = (details: readonly DetailRow[], columns: number | null): readonly string[] =>
  details.flatMap(([label, text]) =>
    text === null ? [] : wrapLines(sanitizeLine(`${label.padEnd(10)} ${text}`), columns, 11),
  );

/** A quiet row only counts the rows behind it. */
const unfold = (row: ReportRow): readonly ReportRow[] =>
  row.folded === undefined ? [row] : [...(row.tone === 'quiet' ? [] : [row]), ...row.folded];

const withFirstStep = ([label, text]: DetailRow, firstStep: string | null): DetailRow => [
  label,
  label === 'next' && text !== null && firstStep !== null
    ? `${firstStep.charAt(0).toUpperCase()}${firstStep.slice(1)}. ${text}`
    : text,
];

/** Once something is published, the heading is about the piece of work as it is now, whichever step was named. */
function headingOf(task: TaskJson, work: Work | null): string {
  if (!work?.published || (task.dismissed && task.result === null)) return statusHeadingOf(task, task);
  const { current, status, waitsFor, head } = work;
  if (waitsFor === 'fix') return headlineText(fixHeadlineOf(work));
  const wait = waitsFor === 'review' ? findMergeReason(work) : null;
  if (wait === null && isMerging(work)) return 'merging';
  return wait === null
    ? statusHeadingOf({ ...current, status }, head?.checkedBy ?? current)
    : toLowerLabel(rowOf(wait));
}

/** `checked` is the step with the latest verdict. */
function statusHeadingOf(task: TaskJson, checked: TaskJson): string {
  const word = statusWord(task);
  const shownWord = word === 'done' && hasCheckProblem(checked) ? needsAttentionWord : word;
  return [shownWord, failureText(task)].filter(Boolean).join(': ');
}

/** Marks the lines of a plan, so that none can pass for this program's own. */
export const planLines = (plan: string, columns: number | null): readonly string[] =>
  plan.split('\n').map((line) => wrapLines(`| ${sanitizeLine(line)}`.trimEnd(), columns, 2));

/** Returns the task's history without the reasons why attempts ended. The attempt table already shows those reasons. */
const historyWithoutReasons = (task: TaskJson, nameOf: PeerNameLookup): TaskJson['history'] =>
  displayHistory(task, nameOf).map((entry) => {
    const reason =
      entry.event === 'ended' ? task.attempts.find(({ number }) => number === entry.attempt)?.reason : null;
    return reason == null ? entry : { ...entry, detail: entry.detail.replace(`: ${reason}`, '') };
  });

/** Formats a local time: `07:30:00` on the day that the task was submitted, otherwise `Jun 08 07:30`. */
function formatTaskTime({ createdAt }: TaskJson, at: string): string {
  const eventDate = new Date(at);
  const submissionDate = new Date(createdAt);
  const isSameDay = eventDate.toDateString() === submissionDate.toDateString();
  return isSameDay ? eventDate.toTimeString().slice(0, 8) : formatLocalTime(at, submissionDate.getTime());
}

/** Like `formatTaskTime`, with milliseconds (`07:30:00.123`), because many events fall within one second. */
const formatExactTaskTime = (task: TaskJson, at: string): string =>
  formatTaskTime(task, at).replace(/:\d\d:\d\d$/, `$&${at.slice(19, 23)}`);

/** Returns a row that tells the user how to view or check out the task's saved work. */
function savedWorkRow(task: TaskJson): DetailRow {
  const { status, attempts, keptWork } = task;
  const hasSavedChanges = keptWork !== null && task.plan === undefined && unchangedText(task) === null;
  const isWorkingWithCheckpoint = status === 'working' && attempts.some(({ checkpoints }) => checkpoints.length > 0);
  const name = referenceOf(task);
  const hint = `To see the changes, run \`peer diff ${name}\`. To get them into your clone, run \`peer checkout ${name}\`.`;
  return ['work', isWorkingWithCheckpoint || hasSavedChanges || status === 'in-review' ? hint : null];
}

/** `--attempt` takes the protocol's numbers, which also count the assignments that a PC refused. */
function logsRow(task: TaskJson): DetailRow {
  const numbers = listStartedAttempts(task).map(({ number }) => number);
  const hints = (numbers.length > 1 ? numbers : [])
    .filter((number) => ordinalOf(task, number) !== number)
    .map(
      (number) => `For attempt ${ordinalOf(task, number)}, run \`peer logs ${referenceOf(task)} --attempt ${number}\`.`,
    );
  return [
    'logs',
    hints.length === 0 ? null : `\`--attempt\` also counts attempts that did not start. ${hints.join(' ')}`,
  ];
}

/** A request from a terminal or the web page inherits the trigger of the step before it. */
function withOwnTrigger(task: TaskJson, steps: readonly TaskJson[]): TaskJson {
  const first = steps.find(({ trigger }) => trigger?.at === task.trigger?.at);
  return first === undefined || first.id === task.id ? task : { ...task, trigger: null };
}

function submissionRows(task: TaskJson, nameOf: PeerNameLookup, isVerbose: boolean): readonly DetailRow[] {
  const { key, round, createdAt, trigger } = task;
  const details: readonly DetailRow[] = [
    ['issue', parseIssueKey(key) && task.issueUrl],
    ['key', isVerbose ? `${key}${round > 1 ? ` round ${round}` : ''}` : null],
    ['submitted', `${formatDateTime(createdAt)} by ${submitterText(task, nameOf)}`],
    ['started', trigger && `by a ${triggerText(task)}, ${formatDateTime(trigger.at)}`],
  ];
  if (task.pruned === true)
    return [...details, ['attempts', `${task.attempt}`], ['details', 'removed, because the task is old']];
  return [
    ...details,
    ['priority', priorityText(task) && task.priority],
    [specialtyLabel(task), task.order ? null : specialtyText(task)],
    ['leader', isVerbose ? leaderText(task, nameOf) : null],
    ['stored by', isVerbose ? peersText(task.electors) : null],
  ];
}

function partRows(parent: Work, nameOf: PeerNameLookup): readonly (readonly string[])[] {
  const nowMs = Date.now();
  return rowsOf(parent, nowMs).flatMap((row) => {
    if (row.part === undefined) return [];
    const { work } = row.part;
    const title = rowTitle(row, () => '').slice(2);
    return [
      [
        title,
        work ? shortTaskId(work.current.id) : '-',
        rowLabel(row, nameOf, nowMs).text,
        costText(work?.costUsd ?? null),
      ],
    ];
  });
}

const attemptRow = (task: TaskJson, nameOf: PeerNameLookup, headed: TaskJson) => (attempt: Attempt) => [
  wasRefusedBeforeStart(attempt) ? '-' : String(ordinalOf(task, attempt.number)),
  nameOf(attempt.worker),
  outcomeText(attempt, task) ?? 'running',
  costText(attempt.costUsd),
  // Omit the reason if it is also the task's failure reason, which the heading shows.
  attempt.reason === headed.reason ? '' : (attempt.reason ?? ''),
];

/** Returns a row for each checkpoint of an attempt. The next attempt continues from the last checkpoint. */
const checkpointRows =
  (task: TaskJson) =>
  ({ number: attempt, checkpoints }: Attempt): readonly (readonly string[])[] =>
    checkpoints.map(({ number, at, commit, finished }) => [
      String(ordinalOf(task, attempt)),
      String(number ?? '-'),
      formatTaskTime(task, at),
      commit.slice(0, 10),
      finished ? 'finished' : '',
    ]);

const stepRow = (shownTask: TaskJson, nameOf: PeerNameLookup) => (step: TaskJson) => [
  shortTaskId(step.id),
  formatTaskTime(shownTask, step.createdAt),
  stepStatusWord(step),
  nameOf(step.worker),
  step.title,
];

const bidRow =
  (nameOf: PeerNameLookup, { bids, requires }: TaskJson) =>
  (bid: BidJson) => [nameOf(bid.peer), `${rankOf(bid, bids) ?? '-'}`, bidText(bid, requires)];
