import { cutTo, printable } from '../../base/console-text.ts';
import { type GroupName, grouped, headings, sharesOf } from '../../facts/groups.ts';
import { shortNote } from '../../facts/short-note.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { type Names, partsOf } from '../../facts/task-text.ts';
import { titlesOf } from '../../facts/titles.ts';
import { whyItWaits } from '../../facts/why-it-waits.ts';
import type { PeersJson } from '../../peer/control/shapes.ts';
import { notesBelow } from './describe-tasks.ts';
import { inParts, table } from './table.ts';

/** For tasks and the headings of their groups. `peer tasks` prints all. */
const room = 40;
/** Of the terminal's width, so that the note has room, too. */
const titleShare = 0.5;

/** The tasks as `peer status` prints them, in the same groups as on the live screen. `alerts` need a person too. Pure. */
export function describeGroups(
  tasks: readonly TaskJson[],
  nameOf: Names,
  nowMs: number,
  columns: number | null,
  alerts: readonly string[] = [],
): string {
  const alerted = alerts.map((text) => `  ${text}`);
  const alone = alerts.length === 0 ? [] : [`${headings.person} ${alerts.length}`, ...alerted];
  if (tasks.length === 0) return inParts(alone, ['no tasks yet: submit one with `peer submit`']);
  const titleOf = titlesOf(tasks);
  const groups = grouped(tasks, nowMs);
  const shares = sharesOf(groups, room);
  const shown = groups.flatMap((group, index) =>
    group.tasks.slice(0, shares[index]).map((task) => ({ group: group.name, task })),
  );
  const titleWidth = columns === null ? Number.POSITIVE_INFINITY : Math.floor(columns * titleShare);
  const rows = shown.map(({ group, task }) => [
    task.id.slice(0, 8),
    cutTo(printable(titleOf(task)), titleWidth),
    (columns === null && isOpen(group) ? wholeNote(task) : null) ?? shortNote(task, group, nameOf, nowMs).text,
  ]);
  // One table, so that the columns of all groups are aligned.
  const [, ...lines] = table(['', '', ''], rows, { columns }).split('\n');
  const parts = groups.map(({ name, tasks: all }, index) => [
    ...(name === 'person'
      ? [`${headings[name]} ${all.length + alerts.length}`, ...alerted]
      : [`${headings[name]} ${all.length}`]),
    ...lines.splice(0, shares[index]),
  ]);
  const open = shown.flatMap(({ group, task }) => (isOpen(group) ? [task] : []));
  const below = columns === null ? [] : notesBelow(open);
  const rest = groups.some((group, index) => group.tasks.length > (shares[index] ?? 0))
    ? [`\`peer tasks\` lists all ${tasks.length} tasks`]
    : [];
  return inParts(groups.some(({ name }) => name === 'person') ? [] : alone, ...parts, [
    ...below,
    ...helpFor(open, columns),
    ...rest,
  ]);
}

/** Whether its tasks may have a question, or a reason to wait. */
const isOpen = (group: GroupName): boolean => group === 'person' || group === 'waiting';

/** What has no room in the table of a terminal, and is below it there. */
const wholeNote = (task: TaskJson): string | null =>
  task.question === null ? whyItWaits(task) : `asks: ${partsOf(task.question).asked}`;

/** How to act on what needs a person. */
function helpFor(tasks: readonly TaskJson[], columns: number | null): readonly string[] {
  const asks = columns === null && tasks.some(({ status }) => status === 'needs-answer');
  const hasFailed = tasks.some(({ status }) => status === 'failed');
  const help = [
    ...(asks ? ['`peer answer TASK TEXT` answers a question'] : []),
    ...(hasFailed ? ['`peer retry TASK` tries a failed one again'] : []),
  ];
  return help.length === 0 ? [] : [[...help, '`peer task TASK` says more'].join('; ')];
}

/** Whether a problem stops work until a person acts. These stand under "Needs you". */
export const isAlert = ({ type }: PeersJson['problems'][number]): boolean =>
  type === 'watch' || type === 'sandbox-gone';

export const alertsOf = ({ problems }: Pick<PeersJson, 'problems'>): readonly string[] =>
  problems.filter(isAlert).map(({ text }) => printable(text));
