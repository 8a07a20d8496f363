/**
 * A plan is a question with more room. Older peers reject a state with a long text, but every version stores and
 * forwards a task's history. So the worker adds the plan to the history in parts, and its outcome has the length.
 */
import type { TaskState } from './state.ts';
import type { TaskHistoryEvent } from './summary.ts';

export const planQuestion = 'Do you approve my plan?';

/** Any other answer corrects the plan, even one that agrees with it. */
export const isApproval = (answer: string): boolean => /^approve[.!]?$/i.test(answer);

export const isPlanPart = ({ event }: TaskHistoryEvent): boolean => event === 'plan';

/** 1,000 code points have a length of at most 2,000, which is the limit of an event's text. */
export const splitPlan = (plan: string, origin: Pick<TaskHistoryEvent, 'at' | 'by' | 'attempt'>): TaskHistoryEvent[] =>
  (plan.match(/.{1,1000}/gsu) ?? []).map((detail) => ({ ...origin, event: 'plan', detail }));

/** Returns the length of the plan with which the task has ended, or null if it has presented none. */
export function planLengthOf({ attempts }: TaskState): number | null {
  const outcome = attempts.at(-1)?.outcome;
  return (outcome?.type === 'failed' && outcome.planLength) || null;
}

/** Returns the plan with which the task has ended. Returns null if there is none, or if this peer lacks a part. */
export function findPlan({ state, story }: { state: TaskState; story: readonly TaskHistoryEvent[] }): string | null {
  const parts = story.filter((event) => isPlanPart(event) && event.attempt === state.attemptsStarted);
  const plan = parts.map(({ detail }) => detail).join('');
  return plan.length === planLengthOf(state) ? plan : null;
}
