import { sanitizeLine } from '../../base/console-text.ts';
import { shorten, widthOf } from '../../base/text/width.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { allocateLines, groupHeadings, groupWork, type WorkRow } from '../../view/groups.ts';
import type { MeshStatus } from '../../view/notices/mesh-status.ts';
import { markBlockingAnswers } from '../../view/notices/waiting-issues.ts';
import { followUpStateOf } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { queueTexts } from '../../view/text/placement/queue-text.ts';
import { explainWait } from '../../view/text/placement/wait-reason.ts';
import { isUpForReview, joinFacts, pullNameTexts, rowLabel } from '../../view/text/status-label.ts';
import { type PeerNameLookup, splitQuestion } from '../../view/text/task-text.ts';
import { createTitleFormatter, rowTitle } from '../../view/text/titles.ts';
import { piecesOfWork, type Work } from '../../view/work.ts';
import { taskFootnotes } from './describe-tasks.ts';
import { fitFacts, maxTitleWidthOf, reviewTitleWidthOf } from './fit-facts.ts';
import { formatTable, joinSections } from './table.ts';

/** Maximum number of lines for rows and group headings. Further rows are omitted. */
const maxLines = 40;
/** Beside unfinished work, titles take at most this fraction of the terminal's width. */
const titleWidthRatio = 0.5;
/** A task's id, and two gaps between the columns. */
const idAndGapsWidth = 12;

const inboxHint = 'To go through all that waits for you, run `peer inbox`.';

interface MeshFacts extends Pick<MeshStatus, 'waitingIssues'> {
  /** The mesh's notices that appear under "Needs you" (the `person` group). */
  readonly alerts?: readonly string[];
}

/** Formats the list of `peer status`: one row for each piece of work. `terminalWidth` is null without a terminal. */
export function describeGroups(
  tasks: readonly TaskJson[],
  nameOf: PeerNameLookup,
  nowMs: number,
  terminalWidth: number | null,
  { alerts = [], ...mesh }: MeshFacts = {},
): string {
  const alertLines = alerts.map((text) => `  ${text}`);
  const alertsOnlySection = alerts.length === 0 ? [] : [`${groupHeadings.person} ${alerts.length}`, ...alertLines];
  if (tasks.length === 0) return joinSections(alertsOnlySection, ['No tasks yet. To create one, run `peer submit`.']);
  const titleOf = createTitleFormatter(tasks);
  const groups = groupWork(markBlockingAnswers(piecesOfWork(tasks), mesh), nowMs);
  const rowsPerGroup = allocateLines(groups, maxLines);
  const visibleWork = groups.flatMap((group, index) => group.rows.slice(0, rowsPerGroup[index]));
  const sharedWidth = (terminalWidth ?? Number.POSITIVE_INFINITY) - idAndGapsWidth;
  const maxTitleWidth = Math.min(
    maxTitleWidthOf(sharedWidth),
    ...visibleWork.map((row) =>
      isUpForReview(row.work)
        ? reviewTitleWidthOf(rowLabel(row, nameOf, nowMs).facts, sharedWidth)
        : Math.floor((terminalWidth ?? Number.POSITIVE_INFINITY) * titleWidthRatio),
    ),
  );
  const titles = visibleWork.map((row) => shorten(sanitizeLine(rowTitle(row, titleOf)), maxTitleWidth));
  const stateWidth = sharedWidth - Math.max(...titles.map(widthOf));
  const stateOf = (row: WorkRow): string => {
    const fullText = terminalWidth === null && isBlocked(row) ? questionOrWaitReason(row.work) : null;
    return fullText ?? joinFacts(fitFacts(row.work, rowLabel(row, nameOf, nowMs).facts, stateWidth));
  };
  const rows = visibleWork.map((row, index) => [
    row.part?.work === null ? '' : shortTaskId(row.work.current.id),
    titles[index] ?? '',
    stateOf(row),
  ]);
  // Lay out all rows as one table, so that the columns align across groups.
  const [, ...lines] = formatTable(['', '', ''], rows, { terminalWidth }).split('\n');
  const sections = groups.map(({ name, pieces }, index) => [
    ...(name === 'person'
      ? [`${groupHeadings[name]} ${pieces.length + alerts.length}`, ...alertLines]
      : [`${groupHeadings[name]} ${pieces.length}`]),
    ...lines.splice(0, rowsPerGroup[index]),
  ]);
  const blockedTasks = visibleWork.filter(isBlocked).map(({ work }) => work.current);
  const footnotes = terminalWidth === null ? [] : taskFootnotes(blockedTasks);
  const truncationHint = groups.some((group, index) => group.rows.length > (rowsPerGroup[index] ?? 0))
    ? ['To list the other tasks, run `peer tasks`.']
    : [];
  return joinSections(groups.some(({ name }) => name === 'person') ? [] : alertsOnlySection, ...sections, [
    ...footnotes,
    ...actionHints(blockedTasks, terminalWidth),
    ...(groups.some(({ name }) => name === 'person' || name === 'review') ? [inboxHint] : []),
    ...truncationHint,
  ]);
}

/** Whether the work needs the user or waits. An approved pull request stays in line while its repair waits. */
const isBlocked = ({ group, work }: WorkRow): boolean =>
  group === 'person' || group === 'waiting' || (group === 'merging' && work.waitsFor === 'pc');

/** Returns the task's question or wait reason without truncation, or null if it has neither. */
function questionOrWaitReason(work: Work): string | null {
  const { current } = work;
  const names = [...pullNameTexts(work), followUpStateOf(current)].filter(Boolean);
  if (current.question !== null) return [...names, `asks: ${splitQuestion(current.question).questionText}`].join(' · ');
  const reason = explainWait(current);
  return reason && [...names, ...queueTexts(current), reason].join(' · ');
}

/** Returns a hint about the commands for tasks that need the user. */
function actionHints(tasks: readonly TaskJson[], terminalWidth: number | null): readonly string[] {
  const showsAnswerHint = terminalWidth === null && tasks.some(({ status }) => status === 'needs-answer');
  const hasFailed = tasks.some(({ status }) => status === 'failed');
  const hints = [
    ...(showsAnswerHint ? ['To answer a question, run `peer answer TASK TEXT`.'] : []),
    ...(hasFailed ? ['To retry a failed task, run `peer retry TASK`.'] : []),
  ];
  return hints.length === 0 ? [] : [[...hints, 'For details, run `peer task TASK`.'].join(' ')];
}
