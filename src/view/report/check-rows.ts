import { pluralize } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import { type CheckRow, leftToCiResults, needsApproval, type OldTestResult } from '../../protocol/checks.ts';
import type { NotableChanges } from '../../protocol/result-details.ts';
import type { OldFailures } from '../../protocol/task/old-failures.ts';
import {
  checkResultText,
  describeOldFailures,
  foldChecks,
  oldTestsTexts,
  type ProofFacts,
  proofText,
} from '../text/checks/check-text.ts';
import { listNotableChanges, proofs } from '../text/review-text.ts';
import type { Tone } from '../text/tone.ts';
import { type ReportRow, rowMakerFor } from './row.ts';

/** Both a verdict and a task's result have these facts. */
export interface CheckFacts extends ProofFacts {
  readonly checks?: readonly CheckRow[];
  readonly omittedChecks?: number;
  readonly failedTests?: { readonly count: number; readonly name: string | null } | undefined;
  readonly oldFailures?: OldFailures | undefined;
  readonly oldTests?: OldTestResult | undefined;
  readonly hasEmptyDatabase?: boolean | undefined;
  readonly notableChanges?: NotableChanges | undefined;
}

const evidence = rowMakerFor('evidence');

/** Returns the rows that the report shares with the pull request. `quote` escapes the name of a test. */
export function listCheckRows(facts: CheckFacts, quote = (name: string) => name): readonly ReportRow[] {
  const { checks = [], omittedChecks = 0, failedTests, oldFailures, oldTests, proof, hasEmptyDatabase } = facts;
  const { shown, folded, summary } = foldChecks(checks, omittedChecks);
  const omitted = evidence('check', omittedChecks > 0 && `${omittedChecks} more in the task's log`, 'quiet');
  return [
    ...shown.map(toRow),
    ...evidence('checks', summary, 'quiet').map((row) => ({ ...row, folded: [...folded.map(toRow), ...omitted] })),
    ...describeOldFailures(oldFailures).flatMap((line) => evidence('tests', line)),
    ...evidence(
      'tests',
      failedTests && !oldFailures && failedTestsText(failedTests.count, failedTests.name && quote(failedTests.name)),
      'act',
    ),
    ...evidence('old tests', oldTests && oldTestsTexts[oldTests], needsApproval(oldTests) ? 'warn' : 'plain'),
    ...evidence('proof', proofText(facts), proof === 'passes-without' ? 'warn' : 'plain'),
    ...evidence('data', hasEmptyDatabase && 'The tests began with an empty database.'),
  ];
}

/** Whether the row only backs up a verified result. Such rows are folded behind one line. */
export const isPassingDetail = ({ label, tone }: ReportRow): boolean =>
  label === 'check' ? tone === 'good' : ['checks', 'old tests', 'proof'].includes(label) && tone !== 'warn';

/** Returns what that line says about them, such as `212 tests` and `3 left to CI`. */
export function sumUpPassingDetails({ checks = [], omittedChecks, proof }: CheckFacts): readonly string[] {
  const testCount = checks.reduce((sum, { result, tests = 0 }) => sum + (result === 'passed' ? tests : 0), 0);
  return [
    testCount > 0 && pluralize(testCount, 'test'),
    proof && proof !== 'passes-without' && proofs[proof].text,
    foldChecks(checks, omittedChecks).summary,
  ].flatMap((text) => text || []);
}

/** Names the changed files whose effects passing tests say little about. */
export const listNotableRows = (changes: NotableChanges | undefined): readonly ReportRow[] =>
  listNotableChanges(changes).flatMap(({ noun, first, count }) => {
    const others = count > 1 ? ` and ${pluralize(count - 1, 'other file')}` : '';
    return evidence('changes', `${noun}, in ${inlineCode(first)}${others}`, 'note');
  });

const tones: Readonly<Record<string, Tone>> = { passed: 'good', failed: 'act' };

const toRow = (check: CheckRow): ReportRow => ({
  topic: 'evidence',
  label: 'check',
  subject: check.command,
  text: checkResultText(check),
  tone: tones[check.result] ?? (leftToCiResults.includes(check.result) ? 'quiet' : 'warn'),
});

function failedTestsText(count: number, name: string | null): string {
  if (name === null) return count === 1 ? '1 fails' : `${count} fail`;
  return count === 1 ? `1 fails: ${name}` : `${count} fail, such as ${name}`;
}
