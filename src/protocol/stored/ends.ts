/**
 * How a task can end. Released versions store only three terminal phases: `done`, `cancelled`, and `failed` for every
 * end whose saved work stays. This module decodes the stored reasons into `TaskEnd`, for code that must know why a task has
 * ended. Other code reads the phase itself. Stamps, ranks and retention must, because every version has to agree on them.
 */

import type { TaskResult, TaskState, TerminalPhase } from '../state.ts';
import type { TaskId } from '../values/ids.ts';
import { unknownEndReason } from '../values/names.ts';

/** If an end `isResumable`, the saved work stays, and the next round continues it. */
export type TaskEnd =
  /** The agent has finished. It has published its work, or has found nothing to do. */
  | { readonly type: 'result'; readonly result: TaskResult; readonly isResumable: false }
  /** The agent waits for an answer, or for the approval of its plan. The reply starts the next round. */
  | { readonly type: 'question' | 'plan'; readonly question: string; readonly isResumable: true }
  /** The attempts have failed, or a limit is reached. Also any end that only a newer version knows. */
  | { readonly type: 'failure'; readonly reason: string; readonly isResumable: true }
  /** Any other cancellation: a person has stopped the work or closed the issue, or the mesh no longer needs the task. */
  | { readonly type: 'cancel'; readonly reason: string; readonly isResumable: false }
  /** Another task does the same work. */
  | { readonly type: 'duplicate'; readonly of: TaskId; readonly isResumable: false }
  /** A person continues the work in their own clone. It is resumable if an agent was stopped for that. */
  | { readonly type: 'takeover'; readonly reason: string; readonly isResumable: boolean }
  /** The mesh has ended the task, for one of the `storedReasons`. It is resumable if there was work to keep. */
  | { readonly type: MeshCancel; readonly reason: string; readonly isResumable: boolean };

/**
 * These sentences are stored, so they must never change. The same holds for `planQuestion` and `takeoverPrefix`. Add
 * none: a new end gets a field with a typed cause.
 */
const storedReasons = {
  /** The only comment that asked for the task was deleted. */
  withdrawal: 'its request was deleted',
  /** A request was edited before its follow-up had started, so a new follow-up replaces the task. */
  'request-edited': 'a request in it was edited',
  /** The task was a follow-up, and nobody needs to act on it any more. */
  'pull-ended': 'its pull request was merged or closed',
  /** The task carried a person's decision about a plan in parts, and the poller has written that onto the parent issue. */
  'order-recorded': 'its parts are issues of their own',
  /** The task was a part, and starts again when its parent is resumed. */
  'parent-stopped': 'its parent issue is stopped',
  /** The task is submitted again, with a plan first. */
  'plan-skipped': 'an older PC started it without a plan',
  /** The task was waiting, and its next round continues with the model that a person has chosen. */
  'model-changed': 'a person has chosen another model',
} as const;
export type MeshCancel = keyof typeof storedReasons;

/** Returns the reason with which `endOf` recognizes this type of end. */
export const reasonFor = (type: MeshCancel): string => storedReasons[type];

export const planQuestion = 'Do you approve my plan?';
export const isPlanQuestion = (question: string): boolean => question === planQuestion;
const takeoverPrefix = 'a person continues the work on ';

export const formatTakeoverReason = (pcName: string): string => `${takeoverPrefix}${pcName}`;

/** Returns what makes a question a plan in an attempt's outcome. */
export const markPlan = (plan: string): { readonly planLength: number } => ({ planLength: plan.length });

/** Returns the length of the plan with which the task has ended, or null if it has presented none. */
export function planLengthOf({ attempts }: TaskState): number | null {
  const outcome = attempts.at(-1)?.outcome;
  return (outcome?.type === 'failed' && outcome.planLength) || null;
}

/** Returns null while the task has not ended. */
export function endOf(state: TaskState): TaskEnd | null {
  const { phase, endedAt } = state;
  if (phase.name === 'newer') return endedAt === null ? null : decodeEnd({ name: 'failed', reason: unknownEndReason });
  const hasEnded = phase.name === 'done' || phase.name === 'failed' || phase.name === 'cancelled';
  return hasEnded ? decodeEnd(phase, planLengthOf(state) !== null) : null;
}

/** A tombstone has only the phase, so there the question alone tells a plan. */
export function decodeEnd(phase: TerminalPhase, hasPlan?: boolean): TaskEnd {
  if (phase.name === 'done') return { type: 'result', result: phase.result, isResumable: false };
  if (phase.name === 'cancelled' && phase.duplicateOf !== null)
    return { type: 'duplicate', of: phase.duplicateOf, isResumable: false };
  if (phase.name === 'failed' && phase.question !== undefined) {
    const { question } = phase;
    return { type: (hasPlan ?? isPlanQuestion(question)) ? 'plan' : 'question', question, isResumable: true };
  }
  const { reason } = phase;
  const isResumable = phase.name === 'failed';
  const type = (Object.keys(storedReasons) as MeshCancel[]).find((key) => storedReasons[key] === reason);
  if (type !== undefined) return { type, reason, isResumable };
  if (reason.startsWith(takeoverPrefix)) return { type: 'takeover', reason, isResumable };
  return isResumable ? { type: 'failure', reason, isResumable } : { type: 'cancel', reason, isResumable };
}

export const isResumable = (state: TaskState): boolean => endOf(state)?.isResumable === true;

/** Returns what the agent has asked. For a plan, that is whether the person approves it. */
export function questionOf(state: TaskState): string | null {
  const end = endOf(state);
  return end?.type === 'question' || end?.type === 'plan' ? end.question : null;
}

/** Returns why resumable work has stopped before its agent had finished or asked. */
export function interruptionOf(state: TaskState): string | undefined {
  const end = endOf(state);
  return end?.isResumable && 'reason' in end ? end.reason : undefined;
}
