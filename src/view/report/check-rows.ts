import { pluralize } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import { leftToCiResults, type OldTestResult } from '../../protocol/checks.ts';
import type { CheckRow, NotableChanges, OldFailures } from '../../protocol/result-details.ts';
import {
  checkReasonText,
  checkResultText,
  checkTitle,
  describeOldFailures,
  foldChecks,
  oldTestsPassText,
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
  readonly testProblem?: { readonly subject: string } | undefined;
  readonly failedTests?: { readonly count: number; readonly name: string | null } | undefined;
  readonly oldFailures?: OldFailures | undefined;
  readonly oldTests?: OldTestResult | undefined;
  readonly haveAllOldTestsRun?: boolean;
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
    ...evidence('checks', summary && (nameUnrunChecks(facts) ?? summary), 'quiet').map((row) => ({
      ...row,
      folded: [...folded.map(toRow), ...omitted],
    })),
    ...describeOldFailures(oldFailures).flatMap((line) => evidence('tests', line)),
    ...evidence(
      'tests',
      failedTests && !oldFailures && failedTestsText(failedTests.count, failedTests.name && quote(failedTests.name)),
      'act',
    ),
    ...evidence('old tests', oldTests === 'pass' && oldTestsPassText(facts.haveAllOldTestsRun)),
    ...evidence('proof', proofText(facts), proof === 'passes-without' ? 'warn' : 'plain'),
    ...evidence('data', hasEmptyDatabase && 'The tests began with an empty database.'),
  ];
}

const maxNamedChecks = 5;

/** As in "left to CI: `deploy` · 2 more". A check that the change does not touch is no gap, and is only counted. */
export function nameUnrunChecks({ checks = [], omittedChecks = 0 }: CheckFacts): string | null {
  const { folded } = foldChecks(checks, omittedChecks);
  const unrun = folded.filter(({ result }) => result === 'not-run' || result === 'ci-only');
  if (unrun.length === 0) return null;
  const names = unrun.slice(0, maxNamedChecks).map((check) => {
    const cause = check.result === 'not-run' && checkReasonText(check);
    return `${inlineCode(checkTitle(check), 60)}${cause ? ` (${cause})` : ''}`;
  });
  const untouchedCount = folded.filter(({ result }) => result === 'untouched').length;
  const moreCount = folded.length + omittedChecks - names.length - untouchedCount;
  const word = unrun.every(({ result }) => result === 'ci-only') ? 'left to CI' : 'not run';
  const parts = [
    `${word}: ${names.join(', ')}`,
    moreCount > 0 && `${moreCount} more`,
    untouchedCount > 0 && `${untouchedCount} unaffected by the change`,
  ];
  return parts.filter(Boolean).join(' · ');
}

/** Whether the row only backs up or repeats what the verdict says. Such rows are folded behind one line. */
export function isDetail({ label, subject, tone }: ReportRow, facts: CheckFacts, isVerified: boolean): boolean {
  if (label === 'old tests') return true;
  if (label === 'proof') return isVerified ? tone !== 'warn' : facts.whyNoProof === 'not-verified';
  if (label !== 'check') return false;
  if (isVerified) return tone === 'good';
  const isProblem = ({ command, result }: CheckRow): boolean =>
    command === subject && (result === 'removed' || result === 'fails-on-base');
  return subject === facts.testProblem?.subject && facts.checks?.some(isProblem) === true;
}

/** Returns what that line says about a verified result, such as `212 tests`. */
export function sumUpPassingDetails({ checks = [], proof }: CheckFacts): readonly string[] {
  const counts = checks.flatMap(({ result, tests }) => (result === 'passed' && tests) || []);
  // Two commands may run the same tests, so their sum could be false.
  const tests = `${counts.length > 1 ? 'at least ' : ''}${pluralize(Math.max(...counts), 'test')}`;
  return [counts.length > 0 && tests, proof && proof !== 'passes-without' && proofs[proof].text].flatMap(
    (text) => text || [],
  );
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
  subject: checkTitle(check),
  text: checkResultText(check),
  tone: tones[check.result] ?? (leftToCiResults.includes(check.result) ? 'quiet' : 'warn'),
});

function failedTestsText(count: number, name: string | null): string {
  if (name === null) return count === 1 ? '1 fails' : `${count} fail`;
  return count === 1 ? `1 fails: ${name}` : `${count} fail, such as ${name}`;
}
