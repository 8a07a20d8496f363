import { inlineCode } from '../../base/lines.ts';
import { formatWarning } from '../../forge/text/warning.ts';
import { needsApproval } from '../../protocol/checks.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import type { Head } from '../../view/head.ts';
import { formatCheckTable } from '../../view/report/check-table.ts';
import { shownResultOf } from '../../view/report/shown-result.ts';
import { entryInReleaseText, oldTestsTexts, passText } from '../../view/text/checks/check-text.ts';

function toHeadline({ verdict, checkedBy }: Head): string {
  const { checks, untestedFile, removedTests } = shownResultOf(checkedBy) ?? {};
  if (removedTests) return 'Not verified: the change removes or skips tests. The tests that still run pass.';
  if (untestedFile) return `Not verified: the tests pass, but none were found for ${inlineCode(untestedFile)}.`;
  return {
    passed: `Verified: its ${passText(checks)}.`,
    failed: '**Not ready: its checks fail.**',
    unverified: 'Not verified: no test shows that the change works.',
    unchecked: 'Not checked: issue-mesh has not tested this commit.',
  }[verdict];
}

/** Says for a description what every PC knows about the head commit. A recheck's summary also has the logs. */
export function describeHead(head: Head): string {
  const { checkedBy } = head;
  if (checkedBy?.summary && isRecheck(checkedBy)) return checkedBy.summary;
  const result = shownResultOf(checkedBy);
  const oldTests = result?.oldTests;
  const warning = formatWarning([
    ...(result?.hasEntryInRelease ? [entryInReleaseText] : []),
    ...(needsApproval(oldTests) ? [oldTestsTexts[oldTests]] : []),
  ]);
  return [warning + toHeadline(head), formatCheckTable(result ?? {}, head.verdict === 'passed')]
    .filter(Boolean)
    .join('\n\n');
}
