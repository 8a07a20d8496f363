import { formatWarning, listWarningsOf, withoutWarning } from '../../forge/text/warning.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { type Concern, findAcceptableHold, hasConcern, listAlertTexts } from '../../view/concerns/concerns.ts';
import type { Head } from '../../view/concerns/head.ts';
import { formatCheckTable } from '../../view/report/check-table.ts';
import { shownResultOf } from '../../view/report/shown-result.ts';
import { formatHeadline, headlineOfResult, headlines } from '../../view/text/checks/headline.ts';
import { headlineOfHead, turnOfHead } from '../../view/text/checks/verdict-text.ts';

/** A forge may be public, so this names no PC. */
function toHeadline(head: Head, concerns: readonly Concern[]): string {
  const result = shownResultOf(head.checkedBy);
  const objection = concerns.find(({ key }) => key === 'open-objection');
  const mustPass = head.checkedBy?.hasVerifyCommand;
  const own = formatHeadline(result ? headlineOfResult({ ...result, mustPass }) : headlineOfHead(head));
  const hold = findAcceptableHold(concerns);
  return [
    objection ? `${headlines[headlineOfHead(head).state].label}. ${objection.text}` : own,
    (objection || hold?.key === 'removed-tests') && hold?.text,
    turnOfHead(head, concerns),
  ]
    .filter(Boolean)
    .join(' ');
}

/** Says for a description what every PC knows about the head commit. A recheck's summary also has the logs. */
export function describeHead(head: Head, concerns: readonly Concern[]): string {
  const { checkedBy } = head;
  // A recheck knows nothing of what earlier agents have left out, or of what other PCs have found.
  if (checkedBy?.summary && isRecheck(checkedBy) && !hasConcern(concerns, 'open-objection')) {
    const { summary } = checkedBy;
    const omission = concerns.flatMap(({ key, text }) => (key === 'work-left-out' ? text : []));
    return formatWarning([...omission, ...listWarningsOf(summary)]) + withoutWarning(summary);
  }
  const table = formatCheckTable(shownResultOf(checkedBy) ?? {}, head.verdict === 'passed');
  return [formatWarning(listAlertTexts(concerns, checkedBy?.result)) + toHeadline(head, concerns), table]
    .filter(Boolean)
    .join('\n\n');
}
