import { formatElapsed, sanitizeLine } from '../../base/console-text.ts';
import type { TaskJson } from '../../view/task-json.ts';
import {
  answerHint,
  nextRoundText,
  type PeerNameLookup,
  pullStateText,
  splitQuestion,
  statusWord,
  triggerText,
} from '../../view/task-text.ts';
import { createTitleFormatter } from '../../view/titles.ts';
import { explainWait, waitText } from '../../view/wait-reason.ts';
import { formatTable, joinSections, wrapLines } from './table.ts';

/** Formats the output of `peer tasks`. Pure. */
export function describeTasks(
  tasks: readonly TaskJson[],
  nameOf: PeerNameLookup,
  nowMs: number,
  columns: number | null = null,
): string {
  if (tasks.length === 0) return 'no tasks yet: submit one with `peer submit`';
  const titleOf = createTitleFormatter(tasks);
  const hasTriggers = tasks.some(({ trigger }) => trigger !== null);
  const rows = tasks.map((task) => [
    task.id.slice(0, 8),
    stateLabel(task),
    nameOf(task.state === 'open' ? null : task.worker),
    String(task.attempt),
    formatElapsed(nowMs - Date.parse(task.createdAt)),
    sanitizeLine(titleOf(task)),
    outcomeText(task),
    ...(hasTriggers ? [triggerText(task) ?? ''] : []),
  ]);
  const head = ['TASK', 'STATE', 'WORKER', 'ATTEMPT', 'AGE', 'TITLE', 'RESULT', ...(hasTriggers ? ['STARTED BY'] : [])];
  const optional = ['STARTED BY', 'ATTEMPT', 'AGE', 'WORKER'];
  const list = formatTable(head, rows, { columns, flexible: 'TITLE', optional, below: 'RESULT' });
  return wrapLines(joinSections([list], taskFootnotes(tasks)), columns);
}

/** Returns the STATE cell: the task's status, and whether its result was tested and reviewed. */
function stateLabel(task: TaskJson): string {
  if (task.status !== 'in-review' || task.result === null) return statusWord(task);
  const { verified, secondLook } = task.result;
  if (verified === null) return 'done, not tested';
  return verified ? (secondLook?.remarks === null ? 'done, not reviewed' : 'done') : 'draft: tests fail';
}

function outcomeText(task: TaskJson): string {
  const { branch, branchState = '', pullRequest: pull } = task.result ?? {};
  const resultLabel = pull == null ? branch && `${branch} ${branchState}` : `PR #${pull.number} ${pullStateText(pull)}`;
  return [resultLabel?.trim(), nextRoundText(task)].filter(Boolean).join(', ');
}

const maxListedIds = 3;

/** Returns the notes below a task table: each open question and each wait reason. The table has no room for them. */
export const taskFootnotes = (tasks: readonly TaskJson[]): readonly string[] => [
  ...tasks.flatMap((task) =>
    task.question === null
      ? []
      : [`${shortIdOf(task)} asks: ${sanitizeLine(splitQuestion(task.question).asked)}; ${answerHint(task)}`],
  ),
  ...waitingNotes(tasks),
];

function waitingNotes(tasks: readonly TaskJson[]): readonly string[] {
  const tasksByReason = Map.groupBy(tasks, (task) => task.waiting && `${statusWord(task)}: ${waitText(task.waiting)}`);
  tasksByReason.delete(null);
  return [...tasksByReason].map(([reason, waitingTasks]) => {
    const [first] = waitingTasks;
    if (first !== undefined && waitingTasks.length === 1)
      return `${shortIdOf(first)} ${statusWord(first)}: ${explainWait(first)}`;
    return `${waitingTasks.length <= maxListedIds ? waitingTasks.map(shortIdOf).join(', ') : `${waitingTasks.length} tasks`} ${reason}`;
  });
}

const shortIdOf = ({ id }: TaskJson): string => id.slice(0, 8);
