import type { WallMs } from '../../../protocol/values/ids.ts';
import { plan } from './plan.ts';
import {
  type ActionResult,
  type PullAction,
  type PullCache,
  type PullQuery,
  type PullQueryResults,
  type PullSnapshot,
  recordAction,
  recordPoll,
  recordQueryResult,
} from './state.ts';

/** Performs a plan's I/O on GitHub and the mesh. A step that throws is planned again at the next poll. */
export interface PlanRunner {
  answer(question: PullQuery): Promise<PullQueryResults[keyof PullQueryResults]>;
  perform(action: PullAction): Promise<ActionResult>;
}

/**
 * Runs the steps of one poll, and stores each result in `state.memory` immediately. Returns true if the pull request is
 * idle.
 */
export async function runPlan(
  snapshot: PullSnapshot,
  state: { memory: PullCache },
  now: WallMs,
  runner: PlanRunner,
): Promise<boolean> {
  state.memory = recordPoll(state.memory, snapshot.pull, now);
  for (;;) {
    const step = plan(snapshot, state.memory, now);
    if (step.type === 'rest' || step.type === 'wait') return step.type === 'rest';
    if (step.type === 'ask') {
      state.memory = recordQueryResult(state.memory, step, await runner.answer(step), now);
      continue;
    }
    const outcome = await runner.perform(step);
    state.memory = recordAction(state.memory, step, outcome, now);
    if (outcome !== 'done') return false;
  }
}
