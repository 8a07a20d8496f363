import { fullTime, localTime, printable } from '../../base/console-text.ts';
import { causeText } from '../../facts/cause-text.ts';
import { type Fact, taskFacts } from '../../facts/task-facts.ts';
import type { BidJson, TaskJson } from '../../facts/task-json.ts';
import {
  costText,
  endingText,
  type Names,
  outcomeText,
  partsOf,
  peersText,
  statusWord,
  submitterText,
  triggerText,
  whatHappened,
} from '../../facts/task-text.ts';
import { pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { inParts, table, wrapLines } from './table.ts';

/**
 * What `peer task` prints: first what happened and what to do. `others` are searched for follow-ups on its pull request.
 * `isVerbose` adds how the mesh has placed and saved it. Pure.
 */
export function describeTask(
  task: TaskJson,
  nameOf: Names,
  columns: number | null = null,
  others: readonly TaskJson[] = [],
  isVerbose = true,
): string {
  const reason = endingText(task);
  const facts = [
    ...saidFacts(task),
    ...taskFacts(task, nameOf),
    workFact(task),
    ...recordFacts(task, nameOf, isVerbose),
  ];
  const tableOf = (head: readonly string[], rows: readonly (readonly string[])[]): readonly string[] =>
    rows.length === 0 ? [] : [table(head, rows, { columns, overflow: 'wrap' })];
  const fitted = (indent: number) => (line: string) => wrapLines(printable(line), columns, indent);
  return inParts(
    [`${task.id.slice(0, 16)}  ${statusWord(task)}${reason === null ? '' : `: ${reason}`}`, task.title].map(fitted(0)),
    facts.flatMap(([label, text]) => (text === null ? [] : [`${label.padEnd(10)} ${text}`])).map(fitted(11)),
    tableOf(['ATTEMPT', 'WORKER', 'OUTCOME', 'COST', ''], task.attempts.map(attemptRow(task, nameOf))),
    tableOf(['FOLLOW-UP', 'AT', 'STATE', 'WORKER', ''], followUpRows(task, others, nameOf)),
    tableOf(['BIDDER', 'SCORE', ''], isVerbose ? task.bids.map(bidRow(nameOf)) : []),
    tableOf(['ATTEMPT', 'SAVED', 'AT', 'COMMIT', ''], isVerbose ? task.attempts.flatMap(checkpointRows(task)) : []),
    withoutReasons(task)
      .filter(({ event }) => isVerbose || (event !== 'checkpoint' && event !== 'moved'))
      .map(({ at, event, detail }) => `${exactTimeIn(task, at).padEnd(12)}  ${event.padEnd(10)} ${detail}`)
      .map(fitted(25)),
  );
}

/** The table of the attempts has their reasons. */
const withoutReasons = (task: TaskJson): TaskJson['history'] =>
  whatHappened(task).map((one) => {
    const reason = one.event === 'ended' ? task.attempts.find(({ number }) => number === one.attempt)?.reason : null;
    return reason == null ? one : { ...one, detail: one.detail.replace(`: ${reason}`, '') };
  });

/** On this PC's clock: `07:30:00`, or `Jun 08 07:30` if it was not on the day on which the task was submitted. */
function timeIn({ createdAt }: TaskJson, at: string): string {
  const [moment, start] = [new Date(at), new Date(createdAt)];
  const isSameDay = moment.toDateString() === start.toDateString();
  return isSameDay ? moment.toTimeString().slice(0, 8) : localTime(at, start.getTime());
}

/** The same with milliseconds, `07:30:00.123`: much happens at once. */
const exactTimeIn = (task: TaskJson, at: string): string =>
  timeIn(task, at).replace(/:\d\d:\d\d$/, `$&${at.slice(19, 23)}`);

/** What the agent said before its question. */
const saidFacts = ({ question, answered }: TaskJson): readonly Fact[] =>
  partsOf(question ?? answered ?? '').said.map((line, index) => [index === 0 ? 'said' : '', line]);

function workFact({ id, status, attempts, keptWork }: TaskJson): Fact {
  const isSaved = status === 'working' && attempts.some(({ checkpoints }) => checkpoints.length > 0);
  const short = id.slice(0, 8);
  const how = `\`peer diff ${short}\` shows it; \`peer checkout ${short}\` brings it into your clone`;
  return ['work', isSaved || keptWork !== null || status === 'in-review' ? how : null];
}

/** What was submitted, and who keeps it. */
function recordFacts(task: TaskJson, nameOf: Names, isVerbose: boolean): readonly Fact[] {
  const { key, round, createdAt, trigger, requires, requiresExplicit, requiresReason } = task;
  const facts: readonly Fact[] = [
    ['key', `${key}${round > 1 ? ` round ${round}` : ''}`],
    ['submitted', `${fullTime(createdAt)} by ${submitterText(task, nameOf)}`],
    ['started', trigger && `by a ${triggerText(task)}, ${fullTime(trigger.at)}`],
  ];
  if (task.pruned === true)
    return [
      ...facts,
      ['attempts', `${task.attempt}`],
      ['details', 'removed, because the task ended more than 30 days ago'],
    ];
  return [
    ...facts,
    // What was inferred from the issue is only a preference: any PC may take the task.
    [
      requiresExplicit || requires.length === 0 ? 'requires' : 'prefers',
      `${requires.join(', ') || 'nothing'} (${requiresReason})`,
    ],
    ['stored by', isVerbose ? peersText(task.electors) : null],
  ];
}

type Attempt = TaskJson['attempts'][number];

const attemptRow = (task: TaskJson, nameOf: Names) => (attempt: Attempt) => [
  String(attempt.number),
  nameOf(attempt.worker),
  outcomeText(attempt, task) ?? 'running',
  costText(attempt.costUsd),
  // The first line of the output says it.
  attempt.reason === task.reason ? '' : (attempt.reason ?? ''),
];

/** All checkpoints; the next attempt continues from the last one. */
const checkpointRows =
  (task: TaskJson) =>
  ({ number: attempt, checkpoints }: Attempt): readonly (readonly string[])[] =>
    checkpoints.map(({ number, at, commit, finished }) => [
      ...[String(attempt), String(number ?? '-'), timeIn(task, at), commit.slice(0, 10), finished ? 'finished' : ''],
    ]);

/** The oldest first. */
function followUpRows(first: TaskJson, tasks: readonly TaskJson[], nameOf: Names) {
  const { repository, result, createdAt } = first;
  const number = result?.pullRequest?.number;
  if (number === undefined) return [];
  const [owner = '', name = ''] = repository.split('/');
  const prefix = pullKeyPrefix({ owner, name }, number);
  return tasks
    .filter((task) => task.key.startsWith(prefix) && task.createdAt > createdAt)
    .toSorted((a, b) => a.createdAt.localeCompare(b.createdAt))
    .map((task) => [
      ...[
        task.id.slice(0, 8),
        timeIn(first, task.createdAt),
        task.result ? 'done' : statusWord(task),
        nameOf(task.worker),
        task.title,
      ],
    ]);
}

const bidRow =
  (nameOf: Names) =>
  ({ peer, score, parts, decline }: BidJson) =>
    decline === null
      ? [nameOf(peer), score.toFixed(2), partsText(parts)]
      : [nameOf(peer), '-', `declined: ${causeText(decline.why, decline.until, localTime)}`];

/** The same names as in docs/protocol.md. */
const partNames: Readonly<Record<string, string>> = {
  specialty: 'specialty',
  freeSlots: 'free slots',
  warm: 'warm clone',
  success: 'past success',
};

const partsText = (parts: BidJson['parts']): string =>
  Object.entries(parts)
    .map(([part, value]) => `${partNames[part] ?? part} ${value.toFixed(2)}`)
    .join(', ');
