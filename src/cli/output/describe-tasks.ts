import { formatElapsed, pluralize, sanitizeLine } from '../../base/console-text.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { parsePullKey } from '../../protocol/values/task-key.ts';
import { addsNoFailure } from '../../protocol/watching/merging.ts';
import { countAttempts } from '../../view/task/attempts.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { lowerLabelOf, stateOf } from '../../view/text/checks/headline.ts';
import { headlineOfHead } from '../../view/text/checks/verdict-text.ts';
import { priorityText } from '../../view/text/placement/queue-text.ts';
import { adviseOnWait, describeRefusal, explainWait, formatWaitReason } from '../../view/text/placement/wait-reason.ts';
import {
  answerHint,
  hasNewerCommits,
  isEnded,
  nextRoundText,
  type PeerNameLookup,
  pullStateText,
  splitQuestion,
  statusWord,
  triggerText,
} from '../../view/text/task-text.ts';
import { createTitleFormatter } from '../../view/text/titles.ts';
import { findCheckedHead, piecesOfWork, type Work, withHeadOf } from '../../view/work.ts';
import { formatTable, joinSections, wrapLines } from './table.ts';

/** Formats the output of `peer tasks`. Pure. */
export function describeTasks(
  tasks: readonly TaskJson[],
  nameOf: PeerNameLookup,
  nowMs: number,
  terminalWidth: number | null = null,
): string {
  if (tasks.length === 0) return 'No tasks yet. To create one, run `peer submit`.';
  const titleOf = createTitleFormatter(tasks);
  const hasTriggers = tasks.some(({ trigger }) => trigger !== null);
  const workByStep = new Map(piecesOfWork(tasks).flatMap((work) => work.steps.map(({ id }) => [id, work])));
  const listed = tasks
    .filter((task) => !isRoutineStep(task, workByStep.get(task.id)))
    .map((task) => withHeadOf(workByStep.get(task.id) ?? null, task));
  const rows = listed.map((task) => [
    shortTaskId(task.id),
    formatStateCell(task, workByStep.get(task.id)),
    nameOf(task.state === 'open' ? null : task.worker),
    String(countAttempts(task)),
    formatElapsed(nowMs - Date.parse(task.createdAt)),
    sanitizeLine(titleOf(task)),
    formatResultCell(task),
    ...(hasTriggers ? [triggerText(task) ?? ''] : []),
  ]);
  const headings = [
    'TASK',
    'STATE',
    'WORKER',
    'ATTEMPT',
    'AGE',
    'TITLE',
    'RESULT',
    ...(hasTriggers ? ['STARTED BY'] : []),
  ];
  const optionalColumns = ['STARTED BY', 'ATTEMPT', 'AGE', 'WORKER'];
  const table = formatTable(headings, rows, {
    terminalWidth,
    flexibleColumn: 'TITLE',
    optionalColumns,
    ownLineColumn: 'RESULT',
  });
  const omitted = pluralize(
    tasks.length - listed.length,
    'recheck or conflict repair is',
    'rechecks and conflict repairs are',
  );
  const omission =
    listed.length < tasks.length ? [`${omitted} not shown. \`peer task TASK\` lists all steps of a task.`] : [];
  return wrapLines(joinSections([table], [...taskFootnotes(tasks), ...omission]), terminalWidth);
}

/** Each merge brings a recheck or a conflict repair for the other pull requests. Once over, they only crowd the list. */
function isRoutineStep(task: TaskJson, work: Work | undefined): boolean {
  const kind = parsePullKey(task.key)?.event.kind;
  if ((kind !== 'recheck' && kind !== 'conflict') || !isEnded(task)) return false;
  return work?.origin.id !== task.id && !work?.failures.some(({ id }) => id === task.id);
}

/**
 * Returns the STATE cell: the task's status, and whether its result passed the tests (`verified`) and was reviewed by
 * another agent (`secondLook`).
 */
function formatStateCell(task: TaskJson, work: Work | undefined): string {
  if (task.status === 'waiting') return [statusWord(task), priorityText(task)].filter(Boolean).join(', ');
  if (task.status !== 'in-review' || task.result === null) return statusWord(task);
  if (hasNewerCommits(task)) return 'done, has newer commits';
  const { verified, secondLook, pullRequest } = task.result;
  const head = findCheckedHead(work, task);
  if (head ? head.verdict === 'passed' : verified) return secondLook?.remarks === null ? 'done, not reviewed' : 'done';
  const state = head ? headlineOfHead(head).state : stateOf({ ...task.result, mustPass: task.hasVerifyCommand });
  const latest = head?.checkedBy?.result ?? task.result;
  const isHeld = latest.verified === false && (state === 'failed' || !addsNoFailure(latest));
  const isDraft = verified === false && pullRequest !== null && isHeld;
  return `${isDraft ? 'draft:' : 'done,'} ${lowerLabelOf({ state })}`;
}

function formatResultCell(task: TaskJson): string {
  const { branch, branchState = '', pullRequest, nothingToDo } = task.result ?? {};
  const resultLabel =
    pullRequest == null
      ? branch && (nothingToDo ? 'no change' : `${branch} ${branchState}`)
      : `PR #${pullRequest.number} ${pullStateText(pullRequest)}`;
  return [resultLabel?.trim(), nextRoundText(task)].filter(Boolean).join(', ');
}

const maxListedIds = 3;

/** Returns the notes below a task table: each open question and each wait reason. The table has no room for them. */
export const taskFootnotes = (tasks: readonly TaskJson[]): readonly string[] => [
  ...tasks.flatMap((task) =>
    task.question === null
      ? []
      : [`${labelOf(task)} asks: ${sanitizeLine(splitQuestion(task.question).questionText)}`, `  ${answerHint(task)}`],
  ),
  ...waitReasonLines(tasks),
];

/** Returns a line that fits every task with the same reason and the same advice. */
function toSharedReason(task: TaskJson): string | null {
  if (task.waiting === null) return null;
  const reason = `${statusWord(task)}: ${describeRefusal(task) ?? formatWaitReason(task.waiting)}`;
  const advice = adviseOnWait(task, 'TASK');
  return advice === null ? reason : `${reason}. ${advice}`;
}

function waitReasonLines(tasks: readonly TaskJson[]): readonly string[] {
  const tasksByReason = Map.groupBy(tasks, toSharedReason);
  tasksByReason.delete(null);
  return [...tasksByReason].map(([reason, waitingTasks]) => {
    const [first] = waitingTasks;
    if (first !== undefined && waitingTasks.length === 1)
      return `${labelOf(first)} ${statusWord(first)}: ${explainWait(first)}`;
    const ids =
      waitingTasks.length <= maxListedIds ? waitingTasks.map(labelOf).join(', ') : `${waitingTasks.length} tasks`;
    return `${ids} ${reason}`;
  });
}

const labelOf = ({ id, reference }: TaskJson): string => reference?.replace(/^\d+$/, '#$&') ?? shortTaskId(id);
