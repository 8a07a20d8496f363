/**
 * One headline for each state of a result. The pull request, the terminal and the page show the same label, then what is known,
 * and then whose turn it is.
 */
import { limitList } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import type { OldFailures } from '../../../protocol/result-details.ts';
import type { ResultFacts } from '../../../protocol/result-facts.ts';
import { addsNoFailure, classifyResult, hasOldFailures } from '../../../protocol/watching/merging.ts';
import { joinWords } from '../cause-text.ts';
import { checkTitle, oldFailuresText, passText } from './check-text.ts';
import { testProblemText } from './test-problem-text.ts';

/** A verified result has no `turn`: it asks for no more than the usual review, and `--auto-merge` not even for that. */
export const headlines = {
  passed: { label: 'Verified', turn: null },
  unproven: {
    label: 'Verified',
    turn: 'No test shows that the change works, so check it yourself before you merge it.',
  },
  failed: { label: 'Not ready', turn: 'Ask the agent for a fix, or fix the branch yourself.' },
  'old-failures': { label: 'No new failures', turn: 'You decide whether to merge despite the old failures.' },
  'red-base': { label: 'Checks already fail', turn: 'Fix the old failure first, or check the change yourself.' },
  removed: { label: 'Removes tests', turn: 'You decide whether that is intended.' },
  skipped: { label: 'Tests skipped', turn: 'Run the skipped tests yourself before you merge the change.' },
  waiting: { label: 'Not tested yet', turn: 'That PC must be on to test the change.' },
  unconfirmed: { label: 'Fix not confirmed', turn: 'That PC must be on to test the change again.' },
  'no-result': { label: 'No test result', turn: 'Fix the cause, or check the change yourself before you merge it.' },
  uncovered: { label: 'Partly tested', turn: 'Check the untested part yourself before you merge the change.' },
  'no-tests': { label: 'No tests', turn: 'Check the change yourself before you merge it.' },
  unchecked: { label: 'Not checked', turn: 'Rely on CI, or check the commit yourself.' },
} as const;

export type ResultState = keyof typeof headlines;

export interface Headline {
  readonly state: ResultState;
  /** Follows the label and a colon, as in "its checks pass". */
  readonly fact: string;
}

export type HeadlineFacts = Pick<ResultFacts, 'verified' | 'testProblem' | 'checks' | 'untestedFile' | 'proof'> & {
  readonly oldFailures?: OldFailures | undefined;
  /** Set for a task with `--verify`. That command was meant to fail before the change, so its failure is not an old one. */
  readonly mustPass?: boolean | undefined;
};

export function stateOf(result: HeadlineFacts): ResultState {
  const type = classifyResult(result);
  if (type === 'passed' && result.proof === 'passes-without') return 'unproven';
  const hasPassedTests = result.untestedFile !== undefined || result.checks?.some(({ tests }) => tests);
  if (type === 'no-tests' && hasPassedTests) return 'uncovered';
  if (type !== 'red-base') return type;
  // Tests that have not started do not fail.
  if (!hasOldFailures(result)) return 'no-result';
  const { oldFailures, mustPass } = result;
  if (mustPass) return 'failed';
  const hasRunTests = oldFailures === undefined || Boolean(oldFailures.passed || oldFailures.failed);
  return addsNoFailure(result) && hasRunTests ? 'old-failures' : 'red-base';
}

const maxNamedChecks = 3;

/** As in "`npm run build` and `lint` pass". Null if no check has passed. */
export function namePassedChecks({ checks = [] }: HeadlineFacts): string | null {
  const names = checks.flatMap((check) => (check.result === 'passed' ? inlineCode(checkTitle(check), 60) : []));
  if (names.length === 0) return null;
  return `${joinWords(limitList(names, maxNamedChecks), 'and')} ${names.length === 1 ? 'passes' : 'pass'}`;
}

function describeOtherChecks(result: HeadlineFacts): string {
  const broken = result.checks?.find((check) => check.result === 'fails-on-base');
  if (broken) return `${inlineCode(checkTitle(broken), 60)} fails without the change too, and no test has run`;
  const passes = namePassedChecks(result);
  return passes === null ? 'no test has run on this change' : `${passes}, but no test has run`;
}

function describeResult(result: HeadlineFacts, state: ResultState): string {
  const { checks, oldFailures, testProblem, untestedFile } = result;
  if (state === 'passed' || state === 'unproven') return `its ${passText(checks)}`;
  if (state === 'failed') return 'its checks fail';
  // Without a count, the old failure may be that of a type check, for example.
  if (state === 'old-failures' && oldFailures?.failed) return oldFailuresText(oldFailures.failed);
  if (testProblem) return testProblemText(testProblem);
  if (untestedFile !== undefined) return `the tests pass, but none were found for ${inlineCode(untestedFile)}`;
  if (state === 'no-tests') return describeOtherChecks(result);
  return state === 'removed' ? 'fewer tests pass than before' : 'some tests pass, but they do not verify the change';
}

export function headlineOfResult(result: HeadlineFacts): Headline {
  const state = stateOf(result);
  return { state, fact: describeResult(result, state) };
}

/** Returns the label for the middle of a line. */
export const lowerLabelOf = ({ state }: Pick<Headline, 'state'>): string => headlines[state].label.toLowerCase();

/** As in "no tests: `npm run build` passes, but no test has run". */
export const headlineText = (headline: Headline): string => `${lowerLabelOf(headline)}: ${headline.fact}`;

/** Formats the sentence that opens the result on a forge. */
export function formatHeadline({ state, fact }: Headline): string {
  const text = `${headlines[state].label}: ${fact}.`;
  return state === 'failed' ? `**${text}**` : text;
}

const mergeableStates: readonly ResultState[] = ['old-failures', 'removed', 'skipped', 'uncovered', 'no-tests'];

/** A failure that no approval can accept leaves nothing to decide, as if a failed test was removed or deselected. */
export function turnOf({ state }: Pick<Headline, 'state'>, needsFix: boolean): string | null {
  if (needsFix && state === 'no-result') return 'Fix the cause first.';
  return headlines[needsFix && mergeableStates.includes(state) ? 'failed' : state].turn;
}
