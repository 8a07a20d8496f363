import { inlineCode } from '../../base/lines.ts';
import { formatWarning, listWarningsOf, withoutWarning } from '../../forge/text/warning.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { type Concern, findAcceptableHold, hasConcern, listAlertTexts } from '../../view/concerns/concerns.ts';
import type { Head } from '../../view/concerns/head.ts';
import { formatCheckTable } from '../../view/report/check-table.ts';
import { shownResultOf } from '../../view/report/shown-result.ts';
import { noNewFailuresText, passText } from '../../view/text/checks/check-text.ts';
import { testProblemText } from '../../view/text/checks/test-problem-text.ts';

function toHeadline({ verdict, checkedBy, wait }: Head, concerns: readonly Concern[]): string {
  const { checks, untestedFile, testProblem } = shownResultOf(checkedBy) ?? {};
  const hold = findAcceptableHold(concerns);
  const objection = concerns.find(({ key }) => key === 'open-objection');
  if (objection) return ['Not verified yet.', objection.text, hold?.text].filter(Boolean).join(' ');
  if (hold && wait && testProblem) return `Not verified: ${testProblemText(testProblem)}. ${hold.text}`;
  if (hold?.key === 'old-failures') return `Not verified: ${noNewFailuresText(checkedBy?.result?.oldFailures)}.`;
  if (hold) return `Not verified. ${hold.text}`;
  if (testProblem) return `Not verified: ${testProblemText(testProblem)}.`;
  if (untestedFile) return `Not verified: the tests pass, but none were found for ${inlineCode(untestedFile)}.`;
  return {
    passed: `Verified: its ${passText(checks)}.`,
    failed: '**Not ready: its checks fail.**',
    unverified: 'Not verified: no test shows that the change works.',
    unchecked: 'Not checked: issue-mesh has not tested this commit.',
  }[verdict];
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
