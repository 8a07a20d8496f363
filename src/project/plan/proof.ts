/** Whether the change's tests would have caught what it fixes. It is told to reviewers, and never counts against a change. */
import { basename } from 'node:path';
import { ecosystems, isTestFile } from '../../ecosystems/table.ts';
import { isChangeLog } from '../../git/workspace/merging/change-log.ts';
import { isDocument } from '../../git/workspace/review-order.ts';
import { compareCounts, isNoLoss } from '../../protocol/tally.ts';
import { describeFirstError } from '../failure-lines.ts';
import { isOwnFailure } from '../judge/old-tests.ts';
import { chooseStrategies, chooseStrategy, type SuiteInput } from '../judge/suite.ts';
import type { Verdict } from '../judge/verdict.ts';
import { isUnaffectedBy, jobsOf, stepIdsOf } from '../pipeline.ts';
import { findStep, isTimeout, type Results, type StepResult, stepsOf } from '../results.ts';
import { compareSteps, countsOf, leavesTestsUnrun, listCountsBefore, tallyOf } from '../tally.ts';
import { allowanceMsOf } from './allowance.ts';
import { withoutFailedInstalls } from './job-parts.ts';
import { hasAnyStep, toCount } from './jobs.ts';
import { chooseWidth, findWholeResults, hasPassedNarrowly } from './narrow-runs.ts';
import { type PlanState, type Run, toKey } from './state.ts';

/** The proof sets up a working copy and runs the tests, and failing tests often wait for a timeout. */
const proofAllowances = 3;

type Finding = Pick<Verdict, 'proof' | 'whyNoProof' | 'proofError' | 'addsTests'> & Pick<SuiteInput, 'provenSuiteIds'>;

const listKeptTestPaths = ({ changedPaths, deletedTestFiles }: PlanState): readonly string[] =>
  changedPaths.filter((path) => isTestFile(path) && !deletedTestFiles.includes(path));

const listPassedTests = (state: PlanState): readonly StepResult[] =>
  stepsOf(chooseStrategies(state), state.change).filter(({ role, type }) => role === 'test' && type === 'passed');

const addsPasses = (state: PlanState): boolean =>
  compareCounts(listCountsBefore(chooseStrategies(state), state), countsOf(listPassedTests(state))).passed === 'more';

/** A suite without a changed test would only repeat its run on the base commit. */
function withoutUnaffectedSuites(state: PlanState): PlanState {
  const paths = listKeptTestPaths(state);
  const suites = state.pipeline.suites.filter((suite) => !isUnaffectedBy(suite, paths));
  return { ...state, pipeline: { ...state.pipeline, suites } };
}

/** One such step is enough, so the proof ends there. */
export const provesChange = (step: StepResult): boolean => step.role === 'test' && isOwnFailure(step);

/** Returns what is known so far, and the runs that would tell more. `mayPass` is false once the tests have not passed. */
export function planProof(whole: PlanState, mayPass: boolean): Finding & { readonly runs?: readonly Run[] } {
  const state = withoutUnaffectedSuites(whole);
  const { basePipeline, baseEndings, changedPaths, edits } = state;
  const testIds = listPassedTests(state).map(({ id }) => id);
  const failsOnBase = testIds.some((id) => baseEndings[id] === 'failed');
  if (listKeptTestPaths(state).length === 0) {
    if (!mayPass) return {};
    // An old test that starts to pass raises the count too.
    if (!failsOnBase && addsPasses(state)) return { whyNoProof: 'inseparable' };
    return edits.mayHideTests ? {} : { proof: 'no-new-tests' };
  }
  if (!mayPass) return { whyNoProof: 'not-verified' };
  if (changedPaths.every((path) => isTestFile(path) || isDocument(path) || isChangeLog(path)))
    return { whyNoProof: 'only-tests' };
  if (failsOnBase) return { whyNoProof: 'fails-on-base' };

  const strategy = withoutFailedInstalls(chooseStrategies(state), state.change);
  const limitMs = proofAllowances * allowanceMsOf(state);
  const run = chooseWidth({ type: 'proof', key: toKey('proof', stepIdsOf(strategy)), strategy, limitMs }, state);
  if (run === null) return { whyNoProof: 'not-run' };
  const results = findWholeResults(run, state);
  if (results === undefined) return { whyNoProof: 'not-run', runs: [run] };
  const steps = stepsOf(strategy, results);
  const failed = steps.find(provesChange);
  if (failed?.type !== 'failed') return steps.some(isTimeout) ? { whyNoProof: 'too-slow' } : judgePass(results, state);

  if (mayBeSkipped(failed, state)) return { whyNoProof: 'not-confirmed' };
  // An old test may be the one that fails. A count is remembered only for tests that have passed on the same files.
  const unknownIds = testIds.filter((id) => baseEndings[id] === undefined && !(id in state.counts));
  const proofError = describeFirstError(failed.failure);
  const hasFailedTest = Boolean(failed.tests?.failed) && keepsUnrunTests(failed, state);
  const provenSuiteIds = state.pipeline.suites
    .filter((suite) => hasFailedTest && stepIdsOf(chooseStrategy(suite, state)).includes(failed.id))
    .map(({ id }) => id);
  if (unknownIds.length === 0) return { proof: 'fails-without', provenSuiteIds, ...(proofError && { proofError }) };
  const jobs = jobsOf(basePipeline, strategy).filter((job) => hasAnyStep(job, unknownIds));
  return { whyNoProof: 'not-run', runs: jobs.map((job) => toCount(job, unknownIds)) };
}

/**
 * Whether the failure on the old code may be that of a file whose tests the change's run has skipped: such a file fails as soon
 * as it imports something new. Its skipped tests are then missing from the count.
 */
const mayBeSkipped = (failed: StepResult, state: PlanState): boolean =>
  !keepsUnrunTests(failed, state) && !haveChangedTestsRun(state);

function keepsUnrunTests(step: StepResult, { change }: PlanState): boolean {
  const onChange = findStep(change, step.id);
  return !leavesTestsUnrun(onChange) || isNoLoss(compareSteps(onChange, step).unrun);
}

/** Whether the change has added tests and skips no more, or its narrow runs pass and skip none. */
function haveChangedTestsRun(state: PlanState): boolean {
  if (addsPasses(state) && tallyOf(chooseStrategies(state), state).unrun !== 'more') return true;
  const steps = listPassedTests(state);
  return steps.some(hasPassedNarrowly) && steps.every(({ narrowRun }) => !leavesTestsUnrun(narrowRun));
}

/** No test has failed on the old code. That says something only if the new tests were among those that ran. */
function judgePass(results: Results, state: PlanState): Finding {
  const { changedPaths, edits } = state;
  // A new test does not run there if only the change's manifest names it.
  const editsManifest = changedPaths.some((path) =>
    ecosystems.some(({ markerFilePattern }) => markerFilePattern.test(basename(path))),
  );
  const haveAllPassed = listPassedTests(state).every((onChange) => {
    const step = findStep(results, onChange.id);
    const hasRunAll = onChange.tests?.passed ? compareSteps(onChange, step).confirmsPasses : !editsManifest;
    return step?.type === 'passed' && hasRunAll;
  });
  if (!haveAllPassed) return { whyNoProof: 'not-run' };
  if (edits.mayHideTests) return { whyNoProof: 'inseparable' };
  // A test that adds nothing to the count may be skipped, or belong to another command, such as that of the browser tests.
  if (!haveChangedTestsRun(state)) return { whyNoProof: 'not-confirmed' };
  return { proof: 'passes-without', ...(addsPasses(state) && { addsTests: true }) };
}
