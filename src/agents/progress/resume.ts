/** What a checkpoint holds of an attempt's progress, and where the next attempt continues from it. */
import { listUnjudged } from '../../project/judge/retest.ts';
import { isChangeAtFault } from '../../project/judge/verdict.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { costsMoney, type NextStep } from './next-step.ts';
import type { Change, Files, Progress } from './progress.ts';
import { mayBePublished } from './read-turn.ts';
import { ready, recommitted, restarted } from './transitions.ts';

export interface SavePoint extends Pick<Checkpoint, 'finished' | 'awaits'> {
  readonly progress: Progress;
  /** The commit to save. If null, the clone is saved as it is, with its uncommitted files. */
  readonly change: Change | null;
}

/** Returns what to save before `next`, or null if the last checkpoint must stay. */
export function toSavePoint(progress: Progress, next: NextStep): SavePoint | null {
  const { stage, isMoved } = progress;
  // Half a repair must not replace moved work and its failing verdict: the next PC may be unable to see that bug.
  const hasKnownBug = isMoved && progress.work !== null && isChangeAtFault(progress.work.check.verdict);
  if (stage === 'unjudged' || (stage === 'working' && hasKnownBug)) return null;
  const needsAgent = costsMoney(next) || (next.type === 'end' && next.ending.type === 'wait-for-funds');
  return {
    progress,
    change: stage === 'committed' && next.type !== 'check' ? null : changeOf(progress),
    finished: isFinished(progress),
    ...(!isBeforeFirstAnswer(progress) && { awaits: needsAgent ? 'agent' : 'checks' }),
  };
}

export const isBeforeFirstAnswer = (progress: Progress): boolean =>
  progress.stage === 'new' || (progress.stage === 'working' && progress.request.reason === 'task');

/** Whether the next attempt would only test and publish the work. */
export const isFinished = (progress: Progress): boolean =>
  progress.stage === 'checked'
    ? progress.isMoved && !progress.isStuck && isChangeAtFault(progress.work.check.verdict)
    : progress.stage === 'ready' || progress.stage === 'unjudged';

/** Returns the commit of the clone's files, if the stage has one. */
export function changeOf(progress: Progress): Change | null {
  switch (progress.stage) {
    case 'committed':
      return progress.files.type === 'change' ? progress.files : null;
    case 'checked':
    case 'reviewed':
    case 'ready':
      return progress.work.change;
    case 'unjudged':
      return progress.change;
    default:
      return null;
  }
}

/** How the new attempt differs from the one that has saved the progress. */
export interface Resumption {
  /** `retry`: a person has started the task again. `reply`: they have also written something. */
  readonly cause: 'interruption' | 'move' | 'retry' | 'reply';
  /** The restored files, committed anew with this attempt's number. Null unless `changeOf` the progress exists. */
  readonly files: Files | null;
  /** Whether the base branch, or another repository that the checks could read, has moved since the verdict. */
  readonly isVerdictOutdated: boolean;
}

export function resume(saved: Progress, { cause, files, isVerdictOutdated }: Resumption): Progress {
  if (cause === 'reply') return restarted(saved);
  const progress = inNewClone(cause === 'retry' ? { ...saved, repairCount: 0 } : saved, files);
  const change = changeOf(progress);

  if (change !== null && isFinished(progress)) {
    const verdict = isVerdictOutdated ? undefined : progress.work?.check.verdict;
    const work = verdict && (verdict.checks.length > 0 || isChangeAtFault(verdict)) ? progress.work : null;
    const isMoved = cause === 'move';
    // The interrupted repair of moved work starts again only on a PC that can see the bug too.
    if (work === null || (isMoved && (progress.stage === 'checked' || listUnjudged(work.check.verdict).length > 0)))
      return { ...progress, stage: 'unjudged', change, work, isMoved };
    return ready({ ...progress, isMoved: false }, work);
  }

  const current = isVerdictOutdated ? withoutWork(progress) : progress;
  if (cause !== 'retry') return current;
  if (current.stage === 'turn-ended' && mayBePublished(current, { isPlanning: false })) return current;
  const hasChangeToDeliver = change !== null && progress.answer.type === 'done' && !progress.work?.check.isFutileMerge;
  if (!hasChangeToDeliver) return restarted(progress);
  return current.stage === 'checked' ? { ...current, isStuck: false } : current;
}

/** Whether the agent has delivered a change, and has been asked all that there is to ask about it. */
export const isAgentDone = (progress: Progress): boolean =>
  changeOf(progress) !== null &&
  progress.answer.type === 'done' &&
  !(progress.stage === 'committed' && progress.discrepancies.length > 0);

/** Somebody has pushed to other files, and the change has moved onto their commits. It needs new checks, but no agent. */
export function afterPush(saved: Progress, files: Files): Progress {
  const excludedPaths = changeOf(saved)?.excludedPaths ?? [];
  const memory = { ...withoutWork(saved), lost: saved.omissions, isMoved: false };
  return recommitted(memory, files.type === 'change' ? { ...files, excludedPaths } : files);
}

/** Forgets the last checked work, so that its verdict is never published. */
export function withoutWork(progress: Progress): Progress {
  if (progress.stage !== 'checked' && progress.stage !== 'reviewed' && progress.stage !== 'ready')
    return { ...progress, work: null };
  return recommitted({ ...progress, work: null }, progress.work.change);
}

/** The new clone has new commits of the same files, and none of the earlier stashes and ignored files. */
function inNewClone(saved: Progress, files: Files | null): Progress {
  const progress = { ...saved, lost: saved.omissions };
  const earlier = changeOf(saved);
  if (earlier === null || files === null) return progress;
  if (files.type !== 'change' || files.tree !== earlier.tree) return recommitted(progress, files);
  const change = { ...files, excludedPaths: earlier.excludedPaths };
  if (progress.stage === 'committed') {
    const discrepancies = progress.discrepancies.filter(({ type }) => type !== 'stranded-work');
    return { ...progress, files: change, discrepancies };
  }
  return progress.work === null ? progress : { ...progress, work: { ...progress.work, change } };
}
