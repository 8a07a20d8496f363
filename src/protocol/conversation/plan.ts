/**
 * A plan is a question with more room. A state has no room for a long text, but every peer stores and
 * forwards a task's history. So the worker adds the plan to the history in parts, and its outcome has the length.
 * Any other last message of an agent travels in the same parts, which every released version keeps out of sight.
 */

import type { TaskState } from '../state.ts';
import type { TaskHistoryEvent } from '../summary.ts';
import { isOldFailuresPart } from '../task/old-failures.ts';
import { endOf, planLengthOf } from '../task-end.ts';

/** Any other answer corrects the plan, even one that agrees with it. */
export const isApproval = (answer: string): boolean => /^approve[.!]?$/i.test(answer);

export const isPlanPart = ({ event }: TaskHistoryEvent): boolean => event === 'plan';

/** Whether the event only carries a text that belongs to an outcome, and is not shown in the history. */
export const isAttachedText = (event: TaskHistoryEvent): boolean => isPlanPart(event) || isOldFailuresPart(event);

/** 1,000 code points have a length of at most 2,000, which is the limit of an event's text. */
export const splitPlan = (plan: string, origin: Pick<TaskHistoryEvent, 'at' | 'by' | 'attempt'>): TaskHistoryEvent[] =>
  (plan.match(/.{1,1000}/gsu) ?? []).map((detail) => ({ ...origin, event: 'plan', detail }));

interface Told {
  readonly state: TaskState;
  readonly story: readonly TaskHistoryEvent[];
}

/**
 * Two histories of a task may each have an attempt with the last number. The survivor's text counts. If it has none,
 * because it only found the other PC's pull request, the other PC's text does.
 */
function joinParts({ state, story }: Told): string {
  const parts = story.filter((event) => isPlanPart(event) && event.attempt === state.attemptsStarted);
  const author = (parts.find(({ by }) => by === state.attempts.at(-1)?.worker) ?? parts[0])?.by;
  return parts.flatMap(({ by, detail }) => (by === author ? detail : [])).join('');
}

/** Returns the plan with which the task has ended. Returns null if there is none, or if this peer lacks a part. */
export function findPlan(task: Told): string | null {
  const plan = joinParts(task);
  return plan.length === planLengthOf(task.state) ? plan : null;
}

/** Returns the agent's last message, unless that is a plan. Null if it wrote none, or if this peer has missed it. */
export function findSummary(task: Told): string | null {
  const type = endOf(task.state)?.type;
  return ((type === 'result' || type === 'question') && joinParts(task)) || null;
}
