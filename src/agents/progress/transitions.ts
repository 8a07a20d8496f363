/** One function for each change of stage. Each takes the progress before a step, and what the step has found. */
import { chooseVerdict } from '../../project/judge/retest.ts';
import { isChangeAtFault } from '../../project/judge/verdict.ts';
import type { Review } from '../review/review.ts';
import { findOmissions, listLeftOut, listSweptIn, registrySubject, subjectsOf } from './left-out.ts';
import type { Ending } from './next-step.ts';
import {
  type At,
  type Change,
  type Check,
  type Facts,
  type Files,
  hasHeardMore,
  type Memory,
  noProgress,
  type Progress,
  type Turn,
  type TurnRequest,
  type Work,
  workBeforeProofTurn,
} from './progress.ts';
import { asksAbout, type Clone, readTurn } from './read-turn.ts';

function listSubjects(request: TurnRequest): readonly string[] {
  if (request.reason === 'clarify') return request.discrepancies.flatMap(subjectsOf);
  return request.reason === 'repair' && request.problem?.code === 'registry-mirror' ? [registrySubject] : [];
}

/** → working. A repair or a question counts from here, so an interruption earns no further one. */
export function turnStarted(progress: Progress, request: TurnRequest, instruction: string): At<'working'> {
  // A review without remarks does not cover what a person has asked for meanwhile.
  const isReviewOutdated = progress.stage === 'reviewed' && request.reason === 'notes';
  return {
    ...progress,
    stage: 'working',
    request,
    instruction,
    repairCount: progress.repairCount + (request.reason === 'repair' ? 1 : 0),
    ...(request.reason === 'proof' && { proofTurn: 'open' }),
    askedAbout: [...progress.askedAbout, ...listSubjects(request)],
    review: isReviewOutdated ? null : progress.review,
  };
}

/** working → turn-ended */
export function turnEnded(progress: At<'working'>, turn: Turn, facts: Facts): At<'turn-ended'> {
  const { request, review } = progress;
  return {
    ...progress,
    stage: 'turn-ended',
    turn: { ...turn, isForPerson: turn.isForPerson || hasHeardMore(facts, progress) },
    heardKeys: facts.heardKeys,
    openSteps: turn.openSteps ?? progress.openSteps,
    review: review !== null && request.reason === 'remarks' ? { ...review, isAnswered: true } : review,
  };
}

/** working → turn-failed, or → turn-ended if the agent was only to clarify an answer that can stand. */
export function turnFailed(
  progress: At<'working'>,
  { reason, isFinal = false }: { readonly reason: string; readonly isFinal?: boolean },
  facts: Facts,
): Progress {
  const { request } = progress;
  if (request.reason === 'clarify' && !asksAbout(request, 'invalid-plan') && !hasHeardMore(facts, progress))
    return { ...progress, stage: 'turn-ended', turn: null };
  const problem = request.reason === 'repair' ? request.problem : undefined;
  return {
    ...progress,
    stage: 'turn-failed',
    isFinal,
    reason: problem ? `${problem.description}; after it was told: ${reason}` : reason,
  };
}

/** working → turn-failed, if the model is unavailable and the turn is not worth a wait. Otherwise returns null. */
export const turnRefused = (progress: At<'working'>, facts: Facts): Progress | null =>
  workBeforeProofTurn(progress, facts) === null || facts.hasUnheardNotes
    ? null
    : turnFailed(progress, { reason: 'the model is not available' }, facts);

/** Records what no checkpoint can hold, before a commit hook runs. */
export const inspected = (progress: At<'turn-ended'>, clone: Clone): At<'turn-ended'> => ({
  ...progress,
  omissions: findOmissions(progress, clone),
});

/** turn-ended → committed */
export function committed(progress: At<'turn-ended'>, clone: Clone, facts: Facts): At<'committed'> {
  const { answer, summary, lastWords = progress.lastWords, discrepancies } = readTurn(progress, clone, facts);
  const omissions = findOmissions(progress, clone);
  const mayBeDone = answer.type === 'done' || (answer.type === 'question' && discrepancies.length > 0);
  const leftOut = mayBeDone && clone.files.type !== 'problem' ? listLeftOut(progress, clone, omissions) : [];
  const sweptIn = mayBeDone ? listSweptIn(progress, clone) : [];
  const wasJustAsked = progress.request.reason === 'clarify' && !progress.turn?.isForPerson;
  // A list that was stale beside finished work must not count after a later turn.
  const openSteps = omissions.openItems.length === 0 ? [] : progress.openSteps;
  const points = wasJustAsked ? [] : [...discrepancies, ...leftOut, ...sweptIn];
  return {
    ...progress,
    stage: 'committed',
    files: clone.files,
    answer,
    summary,
    ...(lastWords !== undefined && { lastWords }),
    omissions,
    openSteps,
    discrepancies: points,
  };
}

/** → committed, if the files have turned out to be others, or need new checks. */
export const recommitted = (memory: Memory, files: Files): At<'committed'> => ({
  ...memory,
  stage: 'committed',
  files,
  discrepancies: [],
});

/**
 * committed → checked | turn-failed, and unjudged → checked | ready.
 * `check` is null if the base branch has the same change by now.
 */
export function checked(progress: Progress, change: Change, check: Check | null): Progress {
  if (check === null) return recommitted(progress, { type: 'unchanged' });
  const { summary, lastWords, omissions, heardKeys, work: earlier } = progress;
  const work = { change, check, summary, ...(lastWords !== undefined && { lastWords }), omissions, heardKeys };
  if (workBeforeProofTurn(progress, progress) !== null && check.verdict.type !== 'passed')
    return {
      ...progress,
      stage: 'turn-failed',
      reason: 'its edits for a better test are not verified',
      isFinal: false,
    };
  if (progress.stage !== 'unjudged')
    return {
      ...withProofTurnOver(progress),
      stage: 'checked',
      work,
      isStuck: check.content !== null && check.content === earlier?.check.content,
    };
  if (progress.isMoved && isChangeAtFault(check.verdict))
    return { ...progress, stage: 'checked', work, isStuck: false };
  if (earlier === null) return ready(progress, work);
  // W2 in docs/internals/protocol.md: the earlier verdict stays if it blames the change, or if this PC has proven no more.
  const { verdict } = earlier.check;
  const stays = isChangeAtFault(verdict) || chooseVerdict(verdict, check.verdict) === verdict;
  return ready(progress, stays ? earlier : work);
}

const withProofTurnOver = (memory: Memory): Memory => (memory.proofTurn ? { ...memory, proofTurn: 'over' } : memory);

/** checked → reviewed */
export const reviewed = (memory: Memory, work: Work, review: Review): At<'reviewed'> => ({
  ...memory,
  stage: 'reviewed',
  work,
  review: review.remarks ? { ...review, isAnswered: false } : review,
});

export const withUnfinishedPaths = (work: Work, unfinishedPaths: readonly string[]): Work => ({
  ...work,
  omissions: { ...work.omissions, unfinishedPaths },
});

/** → ready. After a failed repair, the texts go back to those of the earlier work too. */
export const ready = (memory: Memory, work: Work): At<'ready'> => ({
  ...withProofTurnOver(memory),
  stage: 'ready',
  work,
  answer: { type: 'done' },
  summary: work.summary,
  omissions: work.omissions,
});

/** → new. The agent gets the task again, with its files and with new repairs. What it has said about checked work stays. */
export function restarted(progress: Progress): At<'new'> {
  const { stage, answer, summary, work, review, checkHistory, askedAbout } = progress;
  // If the agent has passed the question about a stash on to a person, that person decides.
  const strandedWork = progress.omissions.strandedWork.filter(
    ({ location }) => answer.type !== 'question' || !askedAbout.includes(location),
  );
  const omissions = { ...progress.omissions, strandedWork, openItems: [] };
  return {
    ...noProgress,
    summary: stage === 'new' ? summary : (work?.summary ?? null),
    omissions,
    lost: omissions,
    review: review?.isAnswered === false ? null : review,
    checkHistory,
    ...(progress.proofTurn && { proofTurn: 'over' }),
  };
}

/** Returns what the next attempt finds. An answer stays, because this PC may die before it has told anybody. */
export function ended(progress: Progress, ending: Ending): Progress {
  const hasNoAnswer = ending.type === 'failure' || (ending.type === 'no-change' && ending.summary === null);
  return hasNoAnswer ? restarted(progress) : progress;
}
