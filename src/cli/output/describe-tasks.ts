import { ago, printable } from '../../base/console-text.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import {
  answerText,
  laterText,
  type Names,
  partsOf,
  pullFate,
  statusWord,
  triggerText,
} from '../../facts/task-text.ts';
import { titlesOf } from '../../facts/titles.ts';
import { waitText, whyItWaits } from '../../facts/why-it-waits.ts';
import { inParts, table, wrapLines } from './table.ts';

/** What `peer tasks` prints. Pure. */
export function describeTasks(
  tasks: readonly TaskJson[],
  nameOf: Names,
  nowMs: number,
  columns: number | null = null,
): string {
  if (tasks.length === 0) return 'no tasks yet: submit one with `peer submit`';
  const titleOf = titlesOf(tasks);
  const hasTriggers = tasks.some(({ trigger }) => trigger !== null);
  const rows = tasks.map((task) => [
    task.id.slice(0, 8),
    endWord(task),
    nameOf(task.state === 'open' ? null : task.worker),
    String(task.attempt),
    ago(nowMs - Date.parse(task.createdAt)),
    printable(titleOf(task)),
    outcomeText(task),
    ...(hasTriggers ? [triggerText(task) ?? ''] : []),
  ]);
  const head = ['TASK', 'STATE', 'WORKER', 'ATTEMPT', 'AGE', 'TITLE', 'RESULT', ...(hasTriggers ? ['STARTED BY'] : [])];
  const optional = ['STARTED BY', 'ATTEMPT', 'AGE', 'WORKER'];
  const list = table(head, rows, { columns, flexible: 'TITLE', optional, below: 'RESULT' });
  return wrapLines(inParts([list], notesBelow(tasks)), columns);
}

/** The task's state, and whether its result was tested. */
function endWord(task: TaskJson): string {
  if (task.status !== 'in-review' || task.result === null) return statusWord(task);
  const { verified, secondLook } = task.result;
  if (verified === null) return 'done, not tested';
  return verified ? (secondLook?.remarks === null ? 'done, not reviewed' : 'done') : 'draft: tests fail';
}

function outcomeText(task: TaskJson): string {
  const { branch, branchState = '', pullRequest: pull } = task.result ?? {};
  const made = pull == null ? branch && `${branch} ${branchState}` : `PR #${pull.number} ${pullFate(pull)}`;
  return [made?.trim(), laterText(task)].filter(Boolean).join(', ');
}

const mostNamed = 3;

/** Below a table that has no room for them: each question, and each reason that tasks wait. */
export const notesBelow = (tasks: readonly TaskJson[]): readonly string[] => [
  ...tasks.flatMap((task) =>
    task.question === null
      ? []
      : [`${idOf(task)} asks: ${printable(partsOf(task.question).asked)}; ${answerText(task)}`],
  ),
  ...waitingNotes(tasks),
];

function waitingNotes(tasks: readonly TaskJson[]): readonly string[] {
  const reasons = Map.groupBy(tasks, (task) => task.waiting && `${statusWord(task)}: ${waitText(task.waiting)}`);
  reasons.delete(null);
  return [...reasons].map(([reason, all]) => {
    const [first] = all;
    if (first !== undefined && all.length === 1) return `${idOf(first)} ${statusWord(first)}: ${whyItWaits(first)}`;
    return `${all.length <= mostNamed ? all.map(idOf).join(', ') : `${all.length} tasks`} ${reason}`;
  });
}

const idOf = ({ id }: TaskJson): string => id.slice(0, 8);
