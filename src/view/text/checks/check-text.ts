import { limitList, pluralize } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { findCauseRow } from '../../../protocol/check-causes.ts';
import {
  type CheckResult,
  CheckResults,
  leftToCiResults,
  maxOldFailureNameLength,
  maxOldFailureNames,
  type Proof,
  type ProofObstacle,
} from '../../../protocol/checks.ts';
import type { CheckRow, OldFailures } from '../../../protocol/result-details.ts';
import { joinWords } from '../cause-text.ts';

const resultTexts: Readonly<Record<string, string>> = {
  failed: 'fails',
  removed: 'runs fewer tests than without the change',
  'not-comparable': 'fails without the change too, and cannot be compared',
  'fails-on-base': 'fails without the change too',
  'not-run': 'not run',
  'no-tests': 'ran no test',
  passed: 'passes',
  'ci-only': 'only CI can run it',
  untouched: 'not needed, because the change does not touch it',
  waiting: 'waits for the PC that has this test command',
} satisfies Record<CheckResult, string>;

export const checkTitle = ({ command, step }: CheckRow): string => (step ? `${command}: ${step}` : command);

export const checkReasonText = (row: Pick<CheckRow, 'reason' | 'missingProgram'>): string | undefined =>
  row.missingProgram === undefined ? findCauseRow(row.reason)?.brief : `${inlineCode(row.missingProgram)} is missing`;

/** Says how a check ended, in the same words wherever it is shown. */
export function checkResultText(row: Omit<CheckRow, 'command'>): string {
  const { result, reason, tests, skipped } = row;
  const text = resultTexts[result] ?? 'only a later version of issue-mesh knows the result';
  const passes = tests === undefined ? text : tests === 1 ? '1 test passes' : `${tests} tests pass`;
  const counts = skipped === undefined ? passes : `${passes}, ${skipped} skipped`;
  if (result === 'passed' && reason === 'own-tests-skipped')
    return `${counts}, and tests of this change may not have run`;
  if (result === 'passed') return reason === null ? counts : `${counts}, and some steps are left to CI`;
  if (result === 'removed' && tests !== undefined) return `${text} (${counts})`;
  const reasonText = checkReasonText(row);
  // Beside a failure, it is a fact, and may not be the cause.
  return reasonText === undefined ? text : `${text}${leftToCiResults.includes(result) ? ':' : ', and'} ${reasonText}`;
}

function describeCounts({ passed, failed }: OldFailures): string | null {
  const counts = [
    passed !== null && (passed === 1 ? '1 test passes' : `${passed} tests pass`),
    failed !== null && (failed === 1 ? '1 test fails' : `${failed} tests fail`),
  ].filter(Boolean);
  return counts.length === 0 ? null : `${counts.join(', and ')}.`;
}

export const oldFailuresText = (count: number): string =>
  `${pluralize(count, 'test')} ${count === 1 ? 'fails' : 'fail'} on the base commit too`;

/** Says which tests fail without the change too, in the same sentences wherever they are shown. */
export function describeOldFailures(facts: OldFailures | undefined): readonly string[] {
  if (facts === undefined) return [];
  const { names, omittedNames, firstError } = facts;
  const shown = names.slice(0, maxOldFailureNames).map((name) => inlineCode(name, maxOldFailureNameLength));
  const moreCount = omittedNames + names.length - shown.length;
  const list = `${shown.join(', ')}${moreCount > 0 ? `, and ${moreCount} more` : ''}`;
  const hasRunTests = facts.passed !== null || facts.failed !== null || names.length > 0;
  return [
    describeCounts(facts),
    names.length > 0 && `Failing both with and without this change: ${list}.`,
    firstError !== null && `First error: ${inlineCode(firstError, 300)}`,
    hasRunTests && 'A test runner may stop at its first failure, so some tests may not have run.',
  ].filter((line) => typeof line === 'string');
}

const proofTexts: Readonly<Record<Proof, string>> = {
  'fails-without': 'The new tests fail on the old code, and pass on the new.',
  'passes-without': 'The new or edited tests pass on the old code too, so they do not check this change.',
  'no-new-tests': 'This change adds or changes no test.',
};

const proofObstacleTexts: Readonly<Record<ProofObstacle, string>> = {
  'not-verified': 'the tests have not verified the change',
  'only-tests': 'the change contains only tests or documents',
  inseparable: 'the peer cannot separate the tests from the other changed files',
  'fails-on-base': 'the old tests already fail there',
  'too-slow': 'they timed out there',
  'not-run': 'the test command did not run them there',
  'not-confirmed': 'the test counts do not show that they have run',
};

export interface ProofFacts {
  readonly proof?: Proof | null | undefined;
  readonly whyNoProof?: ProofObstacle | undefined;
  readonly proofError?: string | undefined;
}

/** Says what the new tests do on the old code, or why that is not known. */
export function proofText({ proof, whyNoProof, proofError }: ProofFacts): string | null {
  if (proof === 'fails-without' && proofError) return `${proofTexts[proof]} First error: ${inlineCode(proofError)}`;
  if (proof) return proofTexts[proof];
  if (whyNoProof === undefined) return null;
  return `It is not known whether the new tests fail on the old code, because ${proofObstacleTexts[whyNoProof]}.`;
}

const maxNamedPrograms = 3;

type PassFacts = readonly Pick<CheckRow, 'result' | 'reason' | 'missingProgram' | 'skipped'>[];

/** Ends the headline of a verified result, as in ", with 40 tests skipped". Empty if no test was skipped. */
export function skippedTestsSuffix(checks: PassFacts): string {
  const counts = checks.flatMap(({ result, skipped }) => (result === 'passed' && skipped) || []);
  if (counts.length === 0) return '';
  // Two commands may skip the same tests, so their sum could be false.
  return `, with ${counts.length > 1 ? 'at least ' : ''}${pluralize(Math.max(...counts), 'test')} skipped`;
}

/** What a verified result may claim. */
export const passText = (checks: PassFacts = []): string => describePasses(checks) + skippedTestsSuffix(checks);

/** A job that already fails on the base commit, or lacks a program, has not passed. */
function describePasses(checks: PassFacts): string {
  const unrun = checks.filter(({ result, reason }) => result === 'not-run' && reason === 'missing-program');
  if (unrun.length === 0) {
    if (checks.some(({ result }) => result === 'not-run')) return 'tests pass, but not every check has run';
    const failsOnBoth = checks.some(({ result }) => result === 'fails-on-base' || result === 'not-comparable');
    return failsOnBoth ? 'tests pass, and no other check shows a new failure' : 'checks pass';
  }
  const names = new Set(unrun.flatMap(({ missingProgram }) => (missingProgram ? inlineCode(missingProgram) : [])));
  const programs = joinWords(limitList([...names], maxNamedPrograms), 'and') || 'a program';
  return `tests pass, but ${unrun.length === 1 ? 'another check lacks' : 'other checks lack'} ${programs}`;
}

/** A narrow run says nothing about the other files. A stored result does not tell which run it has had. */
export const oldTestsPassText = (haveAllRun = false): string =>
  `The change breaks no old test${haveAllRun ? '' : ' in the edited files'}.`;

const maxShownRows = 9;

/** The worst result comes first, so that no failure is folded away behind a lesser problem. */
const rankOf = ({ result }: CheckRow): number => {
  const rank = (CheckResults as readonly string[]).indexOf(result);
  return result === 'passed' ? CheckResults.length + 1 : rank < 0 ? CheckResults.length : rank;
};

/**
 * Splits the checks of a result into the rows that people see at once, and those behind one folded line. `summary` is
 * the text of that line, or null if there is none. Together they are ten rows at most.
 */
export function foldChecks(checks: readonly CheckRow[], omittedCount = 0) {
  const ran = checks.filter(({ result, reason }) => !leftToCiResults.includes(result) || findCauseRow(reason)?.isShown);
  const shown = ran.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, maxShownRows);
  const folded = checks.filter((check) => !shown.includes(check));
  const count = folded.length + omittedCount;
  // A result that is too large loses what is left to CI first.
  const hasNoneRun = ran.length === shown.length && (omittedCount === 0 || folded.length > 0);
  // Only a workflow has `ci-only` rows. With any other, the repository may have no CI.
  const areAll = (wanted: string): boolean => folded.every(({ result }) => result === wanted);
  const word = areAll('ci-only') ? 'left to CI' : areAll('untouched') ? 'unaffected by the change' : 'not run';
  return { shown, folded, summary: count === 0 ? null : `${count} ${hasNoneRun ? word : 'more'}` };
}
