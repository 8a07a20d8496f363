import type { WallMs } from '../../protocol/values/ids.ts';
import { planPullStep } from './plan/plan.ts';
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
} from './plan/state.ts';

/**
 * Runs the planner's queries and actions against the forge and the mesh. A step that throws is planned again at the
 * next poll.
 */
export interface PlanRunner {
  runQuery(query: PullQuery): Promise<PullQueryResults[keyof PullQueryResults]>;
  perform(action: PullAction): Promise<ActionResult>;
}

/**
 * Plans and runs the steps of one poll. Stores each result in `state.cache` immediately. Returns true if the pull
 * request is idle: no step is needed until the pull request changes.
 */
export async function runPlan(
  snapshot: PullSnapshot,
  state: { cache: PullCache },
  now: WallMs,
  runner: PlanRunner,
): Promise<boolean> {
  state.cache = recordPoll(state.cache, snapshot.pull, now);
  for (;;) {
    const step = planPullStep(snapshot, state.cache, now);
    if (step.type === 'rest' || step.type === 'wait') return step.type === 'rest';
    if (step.type === 'ask') {
      state.cache = recordQueryResult(state.cache, step, await runner.runQuery(step), now);
      continue;
    }
    const outcome = await runner.perform(step);
    state.cache = recordAction(state.cache, step, outcome, now);
    if (outcome !== 'done') return false;
  }
}
