/** Performs the steps that `progress/next-step.ts` chooses, and saves the progress. It decides nothing. */
import type { AttemptResult } from '../attempt-result.ts';
import type { ExecutorOutcome } from '../executors/executor.ts';
import { type Ending, type NextStep, nextStep } from '../progress/next-step.ts';
import type { At, Change, Check, Facts, Files, Progress, Turn, TurnRequest, Work } from '../progress/progress.ts';
import type { Clone } from '../progress/read-turn.ts';
import { type SavePoint, toSavePoint } from '../progress/resume.ts';
import {
  checked,
  committed,
  ended,
  inspected,
  ready,
  recommitted,
  restarted,
  reviewed,
  turnEnded,
  turnFailed,
  turnRefused,
  turnStarted,
  withUnfinishedPaths,
} from '../progress/transitions.ts';
import type { Review } from '../review/review.ts';
import type { CheckHistory } from '../testing/check-history.ts';

type Quota = Extract<ExecutorOutcome, { type: 'quota' }>;
export type TurnOutcome =
  { readonly type: 'ended'; readonly turn: Turn } | Extract<ExecutorOutcome, { type: 'failed' }> | Quota;

/** Checking is instant in a repository without checks. Otherwise that step calls this first. */
export type SaveFirst = () => Promise<void>;

/** All that an attempt does to the world. A step rejects if the attempt is stopped. */
export interface AttemptPorts {
  readFacts(): Facts;
  /** Never rejects: the attempt goes on without the checkpoint. */
  save(point: SavePoint): Promise<void>;
  /** Prepares the clone, and returns the instruction for the agent. */
  prepareTurn(progress: Progress, request: TurnRequest): Promise<string>;
  /** Saves `point` from time to time, with the files that the agent has by then. */
  runTurn(progress: At<'working'>, point: SavePoint | null): Promise<TurnOutcome>;
  commit(
    progress: At<'turn-ended'>,
    saveBeforeHook: (clone: Clone) => Promise<void>,
  ): Promise<{ clone: Clone; checkHistory: CheckHistory }>;
  /** Returns `mergedFiles` if the peer has resolved a conflict by itself. Those files are checked next. */
  check(
    progress: Progress,
    change: Change,
    saveFirst: SaveFirst,
  ): Promise<{ check: Check | null; checkHistory: CheckHistory } | { mergedFiles: Files }>;
  review(work: Work): Promise<Review>;
  /** Accepts no further note, saves the clone's edits since `work` for a retry, and returns their paths. */
  setAside(work: Work): Promise<readonly string[]>;
  /** Accepts no further note, and returns the commit with the trailers for its verdict and review. */
  seal(work: Work, review: Review | null, notice?: string): Promise<Change>;
  publish(progress: At<'ready'>): Promise<AttemptResult | { readonly type: 'rejected'; readonly rejection: string }>;
  end(ending: Ending | Quota): Promise<AttemptResult>;
}

export async function drive(first: Progress, ports: AttemptPorts): Promise<AttemptResult> {
  let progress = first;
  const savePoint = () => toSavePoint(progress, nextStep(progress, ports.readFacts()));
  const save = async (): Promise<void> => {
    const point = savePoint();
    if (point !== null) await ports.save(point);
  };

  async function perform(step: NextStep): Promise<Progress | AttemptResult> {
    switch (step.type) {
      case 'start-turn':
        await save();
        return turnStarted(progress, step.request, await ports.prepareTurn(progress, step.request));
      case 'run-turn': {
        const outcome = await ports.runTurn(step.from, savePoint());
        if (outcome.type === 'ended') return turnEnded(step.from, outcome.turn, ports.readFacts());
        if (outcome.type === 'failed') return turnFailed(step.from, outcome, ports.readFacts());
        const givenUp = turnRefused(step.from, ports.readFacts());
        if (givenUp !== null) return givenUp;
        await save();
        return ports.end(outcome);
      }
      case 'abandon-turn':
        return turnFailed(step.from, step, ports.readFacts());
      case 'commit': {
        const { clone, checkHistory } = await ports.commit(step.from, (beforeHook) => {
          progress = inspected(step.from, beforeHook);
          return save();
        });
        return committed({ ...step.from, checkHistory }, clone, ports.readFacts());
      }
      case 'check': {
        const outcome = await ports.check(progress, step.change, save);
        if ('mergedFiles' in outcome) return recommitted(progress, outcome.mergedFiles);
        return checked({ ...progress, checkHistory: outcome.checkHistory }, step.change, outcome.check);
      }
      case 'review':
        await save();
        return reviewed(progress, step.work, await ports.review(step.work));
      case 'publish': {
        const work = step.isFallback ? withUnfinishedPaths(step.work, await ports.setAside(step.work)) : step.work;
        const change = await ports.seal(work, progress.review, step.notice);
        progress = ready(progress, { ...work, change });
        await save();
        const result = await ports.publish(progress);
        return result.type === 'rejected' ? { ...restarted(progress), rejection: result.rejection } : result;
      }
      case 'end':
        progress = ended(progress, step.ending);
        await save();
        return ports.end(step.ending);
    }
  }

  try {
    for (;;) {
      const outcome = await perform(nextStep(progress, ports.readFacts()));
      if (!('stage' in outcome)) return outcome;
      progress = outcome;
    }
  } catch (error) {
    await save();
    throw error;
  }
}
