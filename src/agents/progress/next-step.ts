/**
 * Chooses what an attempt does next. A fresh, resumed, moved or retried attempt differs only in its first progress.
 *
 *     new → working → turn-ended → committed → checked → (reviewed) → ready
 *              ↑                       │          │           │
 *              └──── another turn ─────┴──────────┴───────────┘
 *
 * A turn is one run of the agent. A note is a person's message to the running task, and every turn delivers the unheard
 * notes. Only turns and reviews cost money: committing, checking and publishing need no budget.
 */
import { isChangeAtFault } from '../../project/judge/verdict.ts';
import { joinMessages, withoutMarkers } from '../prompt/last-message.ts';
import {
  type At,
  type Change,
  type Facts,
  hasHeardMore,
  type Progress,
  type TurnRequest,
  type Work,
  workBeforeProofTurn,
} from './progress.ts';

export type NextStep =
  | { readonly type: 'start-turn'; readonly request: TurnRequest }
  | { readonly type: 'run-turn'; readonly from: At<'working'> }
  /** Treats an interrupted turn as if the agent had failed. */
  | { readonly type: 'abandon-turn'; readonly from: At<'working'>; readonly reason: string }
  | { readonly type: 'commit'; readonly from: At<'turn-ended'> }
  | { readonly type: 'check'; readonly change: Change }
  | { readonly type: 'review'; readonly work: Work }
  /**
   * Work whose checks fail becomes a draft. `notice` tells the log why it stays unrepaired.
   * `isFallback` is set if a later turn has failed, and may have left edits in the clone.
   */
  | { readonly type: 'publish'; readonly work: Work; readonly notice?: string | undefined; readonly isFallback?: true }
  | { readonly type: 'end'; readonly ending: Ending };

/** How an attempt ends without publishing a commit. */
export type Ending =
  | { readonly type: 'question'; readonly question: string; readonly message: string; readonly hasChange: boolean }
  | { readonly type: 'plan'; readonly plan: string }
  | { readonly type: 'no-change'; readonly summary: string | null }
  /** Unless the failure is final, the task gets another attempt. */
  | { readonly type: 'failure'; readonly reason: string; readonly isFinal: boolean }
  /** The poller judges the newer commit, and starts another repair if that one needs it. */
  | { readonly type: 'overtaken' }
  /** The task waits, with its progress, for a PC that can pay an agent. */
  | { readonly type: 'wait-for-funds' };

export function nextStep(progress: Progress, facts: Facts): NextStep {
  const step = stepFrom(progress, facts);
  const hasNotes = facts.hasUnheardNotes || facts.heardKeys.length > 0;
  if (facts.isOvertaken && !hasNotes && costsMoney(step)) return end({ type: 'overtaken' });
  const mustWait = facts.isUnfunded && mayHaveTurn(facts) && costsMoney(step);
  const next = mustWait ? end({ type: 'wait-for-funds' }) : step;
  const isSetback = next.type === 'end' || (next.type === 'start-turn' && next.request.reason === 'repair');
  return (isSetback && giveUpProof(progress, facts)) || next;
}

/** Verified work does not wait, ask or fail for the sake of a better test. */
function giveUpProof(progress: Progress, facts: Facts): NextStep | null {
  const work = workBeforeProofTurn(progress, facts);
  if (work === null || facts.hasUnheardNotes) return null;
  const summary = progress.stage === 'committed' ? withDoubts(work, progress) : work.summary;
  const notice = 'publishing the earlier work, because the agent has not finished a better test';
  return { type: 'publish', work: { ...work, summary }, notice, isFallback: true };
}

/** People must hear the agent's question, or why it has undone its change. Other words are about edits that stay behind. */
function withDoubts(work: Work, { answer, files, summary }: At<'committed'>): string | null {
  if (answer.type === 'question') return joinMessages(work.summary, withoutMarkers(answer.message));
  if (answer.type === 'nothing-to-do') return joinMessages(work.summary, withoutMarkers(summary ?? ''));
  return files.type === 'unchanged' ? summary : work.summary;
}

export const costsMoney = ({ type }: NextStep): boolean =>
  type === 'start-turn' || type === 'run-turn' || type === 'review';

/** Whether the task has time and budget left. `isUnfunded` is about this PC alone: its usage limit or daily budget. */
const mayHaveTurn = ({ exhaustion }: Facts): boolean => exhaustion === null;

function stepFrom(progress: Progress, facts: Facts): NextStep {
  const { exhaustion } = facts;
  switch (progress.stage) {
    case 'new':
      return exhaustion === null
        ? startTurn({ reason: 'task', rejection: progress.rejection })
        : failFinally(exhaustion);
    // A turn has just started, or was interrupted. Continuing a repair does not count as another repair.
    case 'working':
      if (exhaustion === null) return { type: 'run-turn', from: progress };
      if (progress.request.reason === 'task') return failFinally(exhaustion);
      return { type: 'abandon-turn', from: progress, reason: exhaustion };
    case 'turn-ended':
      return { type: 'commit', from: progress };
    // The agent has crashed, or has reached one of its limits.
    case 'turn-failed':
      return (
        publishEarlierWork(progress, facts, progress.reason) ?? (progress.isFinal ? failFinally : fail)(progress.reason)
      );
    case 'committed':
      return afterCommit(progress, facts);
    case 'checked':
      return afterChecks(progress, facts);
    // The agent answers the reviewer's remarks once. Its answer is checked, but not reviewed again.
    case 'reviewed':
      if (progress.review.remarks && mayHaveTurn(facts)) return startTurn({ reason: 'remarks' });
      return askForProof(progress, facts) ?? publish(progress.work, facts);
    case 'ready':
      return publish(progress.work, facts);
    // An earlier attempt has finished the work, but its verdict is missing, or its PC could not run every check.
    case 'unjudged':
      return { type: 'check', change: progress.change };
  }
}

/** The agent's message has been read, and its files have been committed if possible. */
function afterCommit(progress: At<'committed'>, facts: Facts): NextStep {
  const { answer, files, discrepancies, summary } = progress;
  if (mayHaveTurn(facts)) {
    if (facts.hasUnheardNotes) return startTurn({ reason: 'notes' });
    // The message and the clone disagree, for example because of a stash or a running command. Each point is listed once.
    if (discrepancies.length > 0) return startTurn({ reason: 'clarify', discrepancies });
  }

  // Moving finished work to another PC must not cost its pull request, unless a note has changed the task since.
  const bringsNoChange = answer.type !== 'done' || files.type === 'unchanged';
  if (bringsNoChange && progress.isMoved && progress.work !== null && !hasHeardMore(facts, progress.work)) {
    const words = answer.type === 'question' ? withoutMarkers(answer.message) : null;
    return publish({ ...progress.work, summary: joinMessages(progress.work.summary, words) }, facts);
  }

  if (answer.type === 'question') return end({ ...answer, hasChange: files.type !== 'unchanged' });
  if (answer.type === 'plan') {
    if (answer.mistake !== null) return failFinally(answer.mistake);
    return answer.shown === '' ? fail('the agent presented no plan') : end({ type: 'plan', plan: answer.shown });
  }
  if (answer.type === 'nothing-to-do' || files.type === 'unchanged') return end({ type: 'no-change', summary });
  if (files.type === 'change') return { type: 'check', change: files };

  // The files cannot be committed, for example because they contain a secret.
  const hasRepairsLeft = progress.repairCount < facts.maxRepairs;
  if (hasRepairsLeft && mayHaveTurn(facts)) return startTurn({ reason: 'repair', problem: files });
  // If the agent has ignored every request, another attempt would cost as much and probably do the same.
  const isFinal = !hasRepairsLeft && progress.repairCount > 0;
  return (
    publishEarlierWork(progress, facts, files.description) ??
    end({ type: 'failure', reason: files.description, isFinal })
  );
}

function afterChecks(progress: At<'checked'>, facts: Facts): NextStep {
  const { work, review, repairCount, isStuck, isMoved } = progress;
  // A check that also fails without the change is not the change's fault.
  const needsRepair = work.check.merge === 'conflict' || isChangeAtFault(work.check.verdict);
  if (!needsRepair) {
    const mayAsk = mayHaveTurn(facts) && repairCount < facts.maxRepairs && !isStuck && !isMoved;
    if (work.check.verdict.asksAboutSkips && mayAsk) return startTurn({ reason: 'repair' });
    // Without budget, the review step only records that nobody has reviewed the work.
    const needsReview = facts.wantsReview && review === null && !isMoved && !facts.hasUnheardNotes;
    return needsReview ? { type: 'review', work } : (askForProof(progress, facts) ?? publish(work, facts));
  }

  if (!mayHaveTurn(facts) || (isMoved && facts.isUnfunded))
    return publish(work, facts, 'not asking the agent for a fix, because its time or budget is used up');
  // The note may explain the fix, so it earns a repair beyond the limits below.
  if (facts.hasUnheardNotes) return startTurn({ reason: 'repair' });
  if (repairCount >= facts.maxRepairs) return publish(work, facts);
  if (isStuck)
    return publish(work, facts, 'not asking the agent for another fix, because its last run changed nothing');
  return startTurn({ reason: 'repair' });
}

/** It comes after the review, so that the earlier work is ready to be published if this turn comes to nothing. */
function askForProof(
  { work, proofTurn, repairCount, isMoved }: At<'checked' | 'reviewed'>,
  facts: Facts,
): NextStep | null {
  const { type, proof, addsTests } = work.check.verdict;
  const hasFailedProof = type === 'passed' && proof === 'passes-without' && addsTests === true;
  const isFirstTry = proofTurn === undefined && repairCount === 0 && !isMoved;
  const canRunNow = mayHaveTurn(facts) && !facts.isUnfunded && !facts.hasUnheardNotes;
  return facts.wantsProof && hasFailedProof && isFirstTry && canRunNow ? startTurn({ reason: 'proof' }) : null;
}

/** A note may call the work off, so nothing is published while one is unheard. */
function publish(work: Work, facts: Facts, notice?: string): NextStep {
  if (facts.hasUnheardNotes) {
    if (mayHaveTurn(facts)) return startTurn({ reason: 'notes' });
    return failFinally("nothing is published, because the agent had no time or budget left for a person's message");
  }
  // Pushing a mere merge that still fails would only stop a bot from updating its branch.
  if (work.check.isFutileMerge) return end({ type: 'no-change', summary: work.summary });
  return { type: 'publish', work, notice };
}

/** Falls back to the last checked work. Returns null if there is none, or if the agent has received a note since. */
function publishEarlierWork({ work }: Progress, facts: Facts, reason: string): NextStep | null {
  if (work === null || hasHeardMore(facts, work)) return null;
  const step = publish(work, facts, `the agent did not fix the problem: ${reason}`);
  return step.type === 'publish' ? { ...step, isFallback: true } : step;
}

const startTurn = (request: TurnRequest): NextStep => ({ type: 'start-turn', request });
const end = (ending: Ending): NextStep => ({ type: 'end', ending });
const fail = (reason: string): NextStep => end({ type: 'failure', reason, isFinal: false });
const failFinally = (reason: string): NextStep => end({ type: 'failure', reason, isFinal: true });
