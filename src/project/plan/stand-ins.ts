/**
 * The same tests run once on a change. CI's command, such as `npm test -- --coverage`, stands in for the project's own if
 * both have passed with equal counts on the base commit. A script that is known to run the own command needs no
 * such counts. At any sign that the stand-in runs less, the own command runs too.
 */

import { areEqual, compareCounts, gainsAtLeast } from '../../protocol/tally.ts';
import { hasRunTests, isBlamed } from '../judge/step.ts';
import { hidesLostTests } from '../judge/suite.ts';
import { isChecking, type StandIn, type Suite, stepIdsOf } from '../pipeline.ts';
import { createEmptyResult, findStep, lacksInstall, stepsOf } from '../results.ts';
import { listCountsBefore, tallyOf } from '../tally.ts';
import { hasAnyStep } from './jobs.ts';
import type { PlanState } from './state.ts';

/** `open` means that a run is missing, and that no result speaks against the stand-in. */
type Standing = 'holds' | 'open' | 'refuted';
type SuiteWithStandIn = Suite & { readonly standIn: StandIn };

function judgeStandIn({ primaryStrategy, standIn }: SuiteWithStandIn, state: PlanState): Standing {
  const { basePipeline, change, start, baseEndings, knownJobs, edits } = state;
  const both = [...primaryStrategy, standIn];
  const canPassOnBase = (id: string): boolean =>
    basePipeline.jobs.some((job) => hasAnyStep(job, [id])) &&
    baseEndings[id] !== 'failed' &&
    (findStep(start, id)?.type ?? 'passed') === 'passed';
  if (edits.editsTestSettings || stepsOf(primaryStrategy, change).length > 0) return 'refuted';
  if (knownJobs[standIn.jobId]?.whyUnable || !stepIdsOf(both).every(canPassOnBase)) return 'refuted';

  const [step] = stepsOf([standIn], change);
  // A linter before the tests may have failed.
  if (step?.type === 'failed' && !hasRunTests(step) && !lacksInstall(step)) return 'refuted';
  if (standIn.isSure && step === undefined) return 'open';
  if (standIn.isSure && step !== undefined)
    return step.type === 'passed' || isBlamed(step, state) ? 'holds' : 'refuted';

  const [own, ofCi] = listCountsBefore(both, state);
  if ([own, ofCi].some((count) => count !== undefined && !count?.passed)) return 'refuted';
  if (own && ofCi && !areEqual(compareCounts([own], [ofCi]))) return 'refuted';

  if (step === undefined) return 'open';
  // Whatever the own command would say, the change fails.
  if (isBlamed(step, state)) return 'holds';
  if (step.type !== 'passed' || !step.tests?.passed) return 'refuted';
  const tally = tallyOf([standIn], state);
  // A new file that adds no test may be one that only the own command reads.
  if (ofCi && !gainsAtLeast(tally, edits.addedTestFiles.length)) return 'refuted';
  if (tally.unrun === 'more' || hidesLostTests([standIn], state)) return 'refuted';
  return own && ofCi ? 'holds' : 'open';
}

export const listStandIns = (state: PlanState, ...standings: readonly Standing[]): readonly SuiteWithStandIn[] =>
  state.pipeline.suites
    .filter((suite): suite is SuiteWithStandIn => suite.standIn !== undefined)
    .filter((suite) => standings.includes(judgeStandIn(suite, state)));

/** The own commands whose count on the base commit is still missing. */
export const listUnmeasuredIds = (state: PlanState): readonly string[] =>
  listStandIns(state, 'open')
    .filter(
      ({ primaryStrategy, standIn }) => !standIn.isSure && listCountsBefore(primaryStrategy, state).includes(undefined),
    )
    .flatMap(({ primaryStrategy }) => stepIdsOf(primaryStrategy));

/** Makes the stand-ins the primary strategies of their suites, and takes the own commands out of the pipeline. */
export function withStandIns(state: PlanState, replaced: readonly SuiteWithStandIn[]): PlanState {
  const { pipeline } = state;
  const ownIds = stepIdsOf(replaced.flatMap(({ primaryStrategy }) => primaryStrategy));
  const suites = pipeline.suites.map((suite) => {
    const standIn = replaced.find(({ id }) => id === suite.id)?.standIn;
    return standIn ? { ...suite, primaryStrategy: [standIn] } : suite;
  });
  const jobs = pipeline.jobs.flatMap((job) => {
    if (!hasAnyStep(job, ownIds)) return [job];
    const steps = job.steps.filter(({ id }) => !ownIds.includes(id));
    return steps.some(isChecking) ? [{ ...job, steps }] : [];
  });
  return { ...state, pipeline: { ...pipeline, suites, jobs } };
}

/**
 * Gives each own command the result of its stand-in. The old tests and the proof use the own command, because a coverage
 * threshold would fail on a mix of two commits.
 */
export function withOwnResults(state: PlanState, replaced: readonly SuiteWithStandIn[]): PlanState {
  const change = { ...state.change };
  for (const { primaryStrategy, standIn } of replaced) {
    for (const { jobId, stepIds } of primaryStrategy) {
      const result = change[jobId] ?? createEmptyResult(null);
      const copies = stepsOf([standIn], state.change).flatMap((step) => stepIds.map((id) => ({ ...step, id })));
      change[jobId] = { ...result, steps: [...result.steps, ...copies] };
    }
  }
  return { ...state, change };
}
