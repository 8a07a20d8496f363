import { formatLocalTime, sanitizeLine } from '../../base/console-text.ts';
import type { Explanation, Reason } from '../../view/reason.ts';
import { describeReason, formatCommand } from '../../view/text/reason-text.ts';
import { wrapLines } from './table.ts';

/** The description of a task already says these, with more detail. */
const shownByTask: readonly Reason['type'][] = [
  'working',
  'needs-person',
  'has-pull',
  'finished',
  'parent',
  'followed',
  'pull-ended',
];

/** Formats what `peer task` says about an issue or a pull request. With `hasTask`, it follows that task's description. */
export function describeExplanation(explanation: Explanation, hasTask: boolean, columns: number | null): string {
  const { repository, number, title, labels, reason, refused } = explanation;
  // An issue that is open after its last task, such as a reopened one, may look as if work would follow.
  const isLeftOpen = reason.type === 'finished' && explanation.isOpen;
  const { why, next } =
    hasTask && shownByTask.includes(reason.type) && !isLeftOpen
      ? { why: null, next: null }
      : describeReason(explanation, formatLocalTime);
  const rows = [
    ['labels', labels.join(', ') || 'none'],
    ...refused.map((command) => ['refused', `${formatCommand(command, formatLocalTime)}: ${command.refusal}`]),
    ['why', why],
    ['next', next],
  ];
  const lines = rows.flatMap(([label, text]) =>
    text ? wrapLines(sanitizeLine(`${label?.padEnd(10)} ${text}`), columns, 11) : [],
  );
  const heading = hasTask ? `${repository}#${number}` : `${repository}#${number} has no task: ${title}`;
  return [wrapLines(sanitizeLine(heading), columns, 0), ...lines].join('\n');
}
