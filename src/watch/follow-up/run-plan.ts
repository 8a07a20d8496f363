import type { WallMs } from '../../protocol/values/ids.ts';
import { decideMerge, type MergeDecision } from './plan/merge/decide.ts';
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
  waitStep,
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
 * Plans and runs the steps of one poll. Stores each result in `state.cache` immediately. Returns the decision on
 * the merge, and whether the pull request is idle: no step is needed until the pull request changes.
 */
export async function runPlan(
  snapshot: PullSnapshot,
  state: { cache: PullCache },
  now: WallMs,
  runner: PlanRunner,
): Promise<{ readonly isIdle: boolean; readonly decision: MergeDecision }> {
  state.cache = recordPoll(state.cache, snapshot.pull, now);
  let outcome: ActionResult = 'done';
  for (;;) {
    const input = { ...snapshot, cache: state.cache, now };
    const decision = decideMerge(input);
    const step = outcome === 'done' ? planPullStep(input, decision) : waitStep;
    if (step.type === 'rest' || step.type === 'wait') return { isIdle: step.type === 'rest', decision };
    if (step.type === 'ask') {
      state.cache = recordQueryResult(state.cache, step, await runner.runQuery(step), now);
      continue;
    }
    outcome = await runner.perform(step);
    state.cache = recordAction(state.cache, step, outcome, now);
  }
}
