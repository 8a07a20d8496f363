/**
 * What the mesh's own results have against a merge. The poller, the report, the pull request and `peer merge` all use
 * this list. Keys and levels come from the results, and their details only add names to the texts. The list omits CI,
 * and `decideMerge` says when a warning counts as accepted.
 */
import { needsApproval } from '../../protocol/checks.ts';
import {
  addsNoFailure,
  classifyResult,
  findHoldCause,
  hasOldFailures,
  skipsOwnTests,
} from '../../protocol/watching/merging.ts';
import type { ResultWarningType } from '../merge-reason.ts';
import {
  describeEditedTests,
  describeEntryInRelease,
  describeFailure,
  describeLeftOut,
  describeObjections,
  describeOldFailures,
  describeOverruled,
  describeRemovedTests,
  describeSkippedTests,
  listNoteTexts,
  type ResultFindings,
  untestedText,
} from './concern-text.ts';
import type { Objection } from './objections.ts';

/**
 * - `failure`: no approval can accept it.
 * - `warning`: it stops an automatic merge, and `/peer merge` accepts it. Its key is also its merge reason.
 * - `note`: it stops nothing.
 */
export type Concern = { readonly text: string } & (
  | { readonly level: 'failure'; readonly key: 'tests-failed' }
  | { readonly level: 'warning'; readonly key: ResultWarningType }
  | {
      readonly level: 'note';
      readonly key: 'lint-settings' | 'uncounted-tests' | 'large-folders' | 'own-registry' | 'files-left-out';
    }
);

export interface ConcernInput {
  /** The result that has the checks of the newest commit. Null if the mesh has not checked that commit. */
  readonly head: ResultFindings | null;
  /** All results of the pull request, oldest first. */
  readonly results: readonly ResultFindings[];
  /** An earlier commit has failed, and no later result shows a fix. */
  readonly hasUnfixedFailure?: boolean;
  /** A test may have been removed because it had failed. */
  readonly mayHideFailure?: boolean;
  /** The open objections. Empty while the head waits for an author that may still give a result. */
  readonly objections?: readonly Pick<Objection, 'type'>[];
  /** The user gave the test command with `--verify`, so even an old failure cannot be accepted. */
  readonly mustPass?: boolean;
  /** The pull request is somebody else's and has no CI, so nothing but the mesh tests it. */
  readonly reliesOnMesh?: boolean;
}

/** The gravest comes first. */
export function listConcerns(input: ConcernInput): readonly Concern[] {
  const { head, results, hasUnfixedFailure, mayHideFailure, objections = [], mustPass, reliesOnMesh } = input;
  const removesTests = head?.removedTests !== undefined && !mayHideFailure;
  const isAcceptable = removesTests || (head !== null && addsNoFailure(head) && !mustPass);
  const type = classifyResult(head);
  // The author's result will also show whether an earlier failure is fixed.
  const mayWait = type === 'waiting' && head?.removedTests === undefined;
  const fails = (findHoldCause(head ?? {}) !== null || hasUnfixedFailure) && !mayWait && !isAcceptable;
  const isContested = head !== null && !fails && objections.length > 0;
  const incomplete = results.filter(({ incomplete }) => incomplete);
  // Not every task runs the old tests, so the last result that has them counts.
  const withOldTests = results.findLast(({ oldTests }) => oldTests);
  const warnings = [
    ['open-objection', isContested && describeObjections(objections)],
    ['request-ignored', describeOverruled(results)],
    ['removed-tests', removesTests && describeRemovedTests(head)],
    ['own-tests-skipped', head && skipsOwnTests(head) && describeSkippedTests(head)],
    ['work-left-out', incomplete.length > 0 && describeLeftOut(incomplete)],
    ['edited-tests', withOldTests && needsApproval(withOldTests.oldTests) && describeEditedTests(withOldTests)],
    ['old-failures', head && hasOldFailures(head) && describeOldFailures(head)],
    ['entry-in-release', head?.hasEntryInRelease && describeEntryInRelease(head)],
    ['tests-not-run', reliesOnMesh && type === 'no-result' && untestedText],
  ] as const;
  return [
    ...(fails ? [{ level: 'failure', key: 'tests-failed', text: describeFailure(head) } as const] : []),
    ...warnings.flatMap(([key, text]): Concern | [] => (text ? { level: 'warning', key, text } : [])),
    ...listNoteTexts(head, results).flatMap(([key, text]): Concern | [] => (text ? { level: 'note', key, text } : [])),
  ];
}

export const hasConcern = (concerns: readonly Concern[], key: Concern['key']): boolean =>
  concerns.some((concern) => concern.key === key);

/** Returns the warning that holds the pull request back, if `/peer merge` can accept it. */
export const findAcceptableHold = (concerns: readonly Concern[]): Concern | undefined =>
  hasConcern(concerns, 'tests-failed')
    ? undefined
    : concerns.find(({ key }) => key === 'removed-tests' || key === 'old-failures');

/** Whether that warning is about old failures, which make no draft. */
export const hasAcceptableFailures = (concerns: readonly Concern[]): boolean =>
  findAcceptableHold(concerns)?.key === 'old-failures';

const verdictKeys: readonly Concern['key'][] = [
  'tests-failed',
  'open-objection',
  'removed-tests',
  'own-tests-skipped',
  'old-failures',
  'tests-not-run',
];

/** Whether the concern says why the commit is not verified. On the forge, the verdict's headline says that. */
export const explainsVerdict = ({ key }: Concern): boolean => verdictKeys.includes(key);

/**
 * Returns the texts for the warning at the top of a pull request. Files that are left out have a section below. The headline
 * names skipped tests only if they are the reason why `head` is not verified.
 */
export function listAlertTexts(
  concerns: readonly Concern[],
  head: ResultFindings | null | undefined,
): readonly string[] {
  const isInHeadline = (concern: Concern): boolean =>
    concern.key === 'own-tests-skipped' ? classifyResult(head) === 'skipped' : explainsVerdict(concern);
  return concerns.flatMap((concern) => (isInHeadline(concern) || concern.key === 'files-left-out' ? [] : concern.text));
}
