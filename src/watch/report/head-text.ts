import { inlineCode } from '../../base/lines.ts';
import { formatWarning } from '../../forge/text/warning.ts';
import { needsApproval } from '../../protocol/checks.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { describeOldFailures, formatCheckTable, oldTestsTexts, passText } from '../../view/text/checks/check-text.ts';
import type { Head } from '../../view/work.ts';

function toHeadline({ verdict, checkedBy }: Head): string {
  const { checks, untestedFile, removedTests } = checkedBy?.result ?? {};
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
  const { checks = [], omittedChecks, proof, whyNoProof, oldTests, hasEmptyDatabase } = checkedBy?.result ?? {};
  const warning = formatWarning(needsApproval(oldTests) ? [oldTestsTexts[oldTests]] : []);
  const table = formatCheckTable(checks, omittedChecks, { proof, whyNoProof, oldTests, hasEmptyDatabase });
  const oldFailures = describeOldFailures(checkedBy?.result?.oldFailures).map((line) => `- ${line}`);
  return [warning + toHeadline(head), oldFailures.join('\n'), table].filter(Boolean).join('\n\n');
}
