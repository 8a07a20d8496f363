import { formatWarning } from '../../forge/text/warning.ts';
import { needsApproval } from '../../protocol/checks.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { describeOldFailures, formatCheckTable, oldTestsTexts } from '../../view/text/checks/check-text.ts';
import type { Head } from '../../view/work.ts';

const headlines: Readonly<Record<Head['verdict'], string>> = {
  passed: 'Verified: its checks pass.',
  failed: '**Not ready: its checks fail.**',
  unverified: 'Not verified: no test shows that the change works.',
  unchecked: 'Not checked: issue-mesh has not tested this commit.',
};

/** Says for a description what every PC knows about the head commit. A recheck's summary also has the logs. */
export function describeHead({ verdict, checkedBy }: Head): string {
  if (checkedBy?.summary && isRecheck(checkedBy)) return checkedBy.summary;
  const { checks = [], omittedChecks, proof, oldTests, hasEmptyDatabase } = checkedBy?.result ?? {};
  const warning = formatWarning(needsApproval(oldTests) ? [oldTestsTexts[oldTests]] : []);
  const table = formatCheckTable(checks, omittedChecks, { proof, oldTests, hasEmptyDatabase });
  const oldFailures = describeOldFailures(checkedBy?.result?.oldFailures).map((line) => `- ${line}`);
  return [warning + headlines[verdict], oldFailures.join('\n'), table].filter(Boolean).join('\n\n');
}
