/**
 * The sentences of the concerns, in Markdown that is safe to post. Correct changes earn most of them too, so each states
 * a fact and accuses nobody. Each must be true without the details, which a PC may lack.
 */
import { pluralize } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import type { NameList, OmissionKind } from '../../protocol/result-details.ts';
import type { ResultFacts } from '../../protocol/result-facts.ts';
import { addsNoFailure, classifyResult, findHoldCause } from '../../protocol/watching/merging.ts';
import type { TaskJson } from '../task-json.ts';
import type { Objection } from './objections.ts';

type Result = NonNullable<TaskJson['result']>;
/** What concerns are made from. A worker has the same before its result exists. */
export type ResultFindings = ResultFacts & Pick<Result, 'oldFailures' | 'overruled' | 'details'>;

const toCode = (name: string): string => inlineCode(name, 120);

const formatNames = ({ names, count }: NameList): string =>
  `${names.map(toCode).join(', ')}${count > names.length ? ` and ${count - names.length} more` : ''}`;

export function describeFailure(head: ResultFindings | null): string {
  const cause = findHoldCause(head ?? {});
  if (cause === null || cause === 'author')
    return 'The checks failed on an earlier commit, and no later result shows a fix.';
  return {
    change: 'The checks fail.',
    base: 'The checks fail both with and without this change.',
    removed: 'Fewer tests pass than before, and the missing tests may hide a failure.',
  }[cause];
}

const openRejectionText =
  'The checks have failed on one PC, and have not passed there since. A pass on another PC does not show a fix, because that PC may run fewer tests.';

const openWaitText = 'The test command that the pull request has waited for has given no result.';

/** A forge may be public, so the text names no PC. */
export const describeObjections = (objections: readonly Pick<Objection, 'type'>[]): string =>
  joinOnce(objections.map(({ type }) => (type === 'rejection' ? openRejectionText : openWaitText)));

export function describeRemovedTests({ details }: ResultFindings): string {
  const { before, after } = details?.passingTests ?? {};
  if (after === undefined) return 'The change removes or skips tests. The tests that still run pass.';
  return `The change removes or skips tests: ${pluralize(after, 'test')} ${after === 1 ? 'passes' : 'pass'}, instead of ${before}.`;
}

export function describeOldFailures(head: ResultFindings): string {
  const { names = [], omittedNames = 0 } = head.oldFailures ?? {};
  const count = names.length + omittedNames;
  const subject = count === 1 ? 'One test fails' : 'Tests fail';
  const list = names.length > 0 ? `: ${formatNames({ names, count })}` : '';
  const outlook = addsNoFailure(head) ? 'The change adds no failure.' : 'The change may add new failures.';
  return `${subject} both with and without this change${list}. ${outlook}`;
}

export function describeEditedTests({ oldTests, details }: ResultFindings): string {
  const { editedTestFiles: files, failingOldTests: tests, lostOldTests: lost } = details ?? {};
  if (lost !== undefined)
    return `${pluralize(lost, 'old test')} no longer ${lost === 1 ? 'runs' : 'run'} on the new code, although no fewer tests pass in total.`;
  const edit = `Existing tests have changed${files ? ` in ${formatNames(files)}` : ''}.`;
  if (oldTests === 'fail')
    return `${edit} Their old versions do not pass on the new code${tests ? `: ${formatNames(tests)}` : ''}.`;
  // A change of the sources alone can keep tests from running.
  return files
    ? `${edit} The mesh could not tell whether their old versions still pass.`
    : 'The mesh could not tell whether all old tests still run and pass.';
}

export function describeEntryInRelease({ details }: ResultFindings): string {
  const entry = details?.entryInRelease;
  const place = entry ? `: ${toCode(entry.heading)} in ${toCode(entry.path)}` : '';
  return `The merge puts a new change log entry under a released version${place}.`;
}

/** A message from a terminal is not quoted, because the forge has more readers. */
export function describeOverruled(results: readonly ResultFindings[]): string {
  const noteCount = results.reduce((sum, { overruled }) => sum + (overruled?.notes.length ?? 0), 0);
  return [
    results.some(({ overruled }) => overruled?.cancel) &&
      'The task was cancelled on one PC, but another PC did not learn of that in time, and finished the work.',
    noteCount > 0 &&
      `The agent did not receive ${pluralize(noteCount, 'message')} from a PC that was out of reach. \`peer task\` shows the text.`,
  ]
    .filter(Boolean)
    .join(' ');
}

export function describeSkippedTests(head: ResultFindings): string {
  const count = head.details?.unrunTests;
  // It speaks of runs, because one with `--bail` stops at a failure, and does not count the later skips.
  const fact = count
    ? `The run with this change skips or deselects ${pluralize(count, 'more test')} than the run without it`
    : 'Tests of this change were skipped';
  return classifyResult(head) === 'skipped' ? `${fact}, and the change adds no passing test.` : `${fact}.`;
}

export const untestedText = 'The mesh could not run the tests, and no CI has tested the change.';

const omissionTexts: Readonly<Record<OmissionKind, (names: string) => string>> = {
  // A later commit may add what is missing, so these say only what has happened.
  workflows: (names) =>
    `The agent’s change to ${names} was withheld, because workflows need \`--allow-workflows\`. To add that change, apply its patch with \`git apply\`.`,
  strandedWork: (names) => `The agent left work outside its commit (${names}).`,
  openItems: (names) => `The agent stopped before the end of ${names}.`,
  unansweredReview: (names) => `The agent did not answer the remarks of the review by ${names}.`,
  ignoredPaths: (names) => `Not included: ${names}, which git ignores.`,
  unfinishedPaths: (names) => `Not included: the last edits to ${names}, which the agent did not finish.`,
};

const listOmissions = ({ details }: ResultFindings, kinds: readonly OmissionKind[]): readonly string[] =>
  kinds.flatMap((kind) => {
    const names = details?.omissions?.[kind];
    return names === undefined ? [] : omissionTexts[kind](formatNames(names));
  });

const joinOnce = (sentences: readonly string[]): string => [...new Set(sentences)].join(' ');

export const describeLeftOut = (results: readonly ResultFindings[]): string =>
  joinOnce(
    results.flatMap((result) => {
      const sentences = listOmissions(result, ['workflows', 'strandedWork', 'openItems', 'unansweredReview']);
      return sentences.length > 0 ? sentences : 'An agent left some of its work out. Its report says what is missing.';
    }),
  );

/** Only the details know of these. A later agent may add the files, so only the last agent's omissions count. */
export function listNoteTexts(head: ResultFindings | null, results: readonly ResultFindings[]) {
  const { lintSettings, uncountedTestFiles: uncounted, largeFolders, registryFiles } = head?.details ?? {};
  const last = results.findLast(({ details }) => details?.omissions);
  return [
    ['lint-settings', lintSettings && `This change edits lint settings in ${formatNames(lintSettings)}.`],
    [
      'uncounted-tests',
      uncounted &&
        `The number of passing tests has grown too little for these new test files, so the test command may not run them: ${formatNames(uncounted)}.`,
    ],
    [
      'large-folders',
      largeFolders &&
        `This change adds ${largeFolders.count === 1 ? 'a folder' : 'folders'} of more than 100 files: ${formatNames(largeFolders)}.`,
    ],
    [
      'own-registry',
      registryFiles && `This change names a package registry of the PC that made it: ${formatNames(registryFiles)}.`,
    ],
    ['files-left-out', last && joinOnce(listOmissions(last, ['ignoredPaths', 'unfinishedPaths']))],
  ] as const;
}
