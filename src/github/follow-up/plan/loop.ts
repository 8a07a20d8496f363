import type { WallMs } from '../../../protocol/values/ids.ts';
import { plan } from './plan.ts';
import {
  type ActionResult,
  type Answers,
  afterAction,
  afterAnswer,
  afterPoll,
  type PullAction,
  type PullCache,
  type PullSnapshot,
  type Question,
} from './state.ts';

/** The only way from a plan to GitHub and the mesh. What throws is planned again at the next poll. */
export interface PlanRunner {
  answer(question: Question): Promise<Answers[keyof Answers]>;
  perform(action: PullAction): Promise<ActionResult>;
}

/** Carries out one poll's steps, and keeps each result in `record` at once. Returns whether the pull request rests. */
export async function carryOut(
  snapshot: PullSnapshot,
  record: { memory: PullCache },
  now: WallMs,
  driver: PlanRunner,
): Promise<boolean> {
  record.memory = afterPoll(record.memory, snapshot.pull, now);
  for (;;) {
    const step = plan(snapshot, record.memory, now);
    if (step.type === 'rest' || step.type === 'wait') return step.type === 'rest';
    if (step.type === 'ask') {
      record.memory = afterAnswer(record.memory, step, await driver.answer(step), now);
      continue;
    }
    const outcome = await driver.perform(step);
    record.memory = afterAction(record.memory, step, outcome, now);
    if (outcome !== 'done') return false;
  }
}
