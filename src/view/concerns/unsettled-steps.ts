/**
 * The steps that have left something open which the diff does not show. Each cancels the approvals before its end, and a
 * later approval settles it. So the poller and `peer merge` must use the same list.
 */
import { DecidingEvents } from '../../protocol/deciding-events.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import type { TaskJson } from '../task-json.ts';
import { isRequested } from '../work.ts';
import { hasRunChecks } from './head.ts';

export interface UnsettledStep {
  readonly step: TaskJson;
  /** `late-note`: a person's message has arrived too late for the agent. `no-commit`: a request has changed nothing. */
  readonly cause: 'question' | 'late-note' | 'no-commit';
}

/** Whether the step is a recheck, or a `peer retry` without a message of work with an open objection. */
export const asksOnlyForTests = (step: TaskJson): boolean =>
  isRecheck(step) || (step.isRetest === true && step.status !== 'needs-answer' && listNoteTimes(step).length === 0);

/** Lists those since the last request that has led to a commit, oldest first. */
export function listUnsettledSteps(allSteps: readonly TaskJson[]): readonly UnsettledStep[] {
  const steps = allSteps.filter((step) => !asksOnlyForTests(step));
  const findCause = (step: TaskJson): UnsettledStep['cause'] | null => {
    if (step === steps.at(-1) && step.status === 'needs-answer') return 'question';
    if (isRequested(step) && !hasRunChecks(step)) return 'no-commit';
    return listLateNotes(step).length > 0 ? 'late-note' : null;
  };
  const lastFulfilled = steps.findLastIndex((step) => isRequested(step) && hasRunChecks(step));
  return steps.slice(Math.max(0, lastFulfilled)).flatMap((step) => {
    const cause = findCause(step);
    return cause === null ? [] : { step, cause };
  });
}

export const listLateNotes = ({ history }: TaskJson): readonly string[] =>
  history.flatMap(({ event, detail }) => (event === DecidingEvents.lateNote ? detail : []));

/**
 * Returns when people have sent notes to the task. The history may lose an event, so it only adds to the stored notes:
 * it also has those that came too late, and those that an older PC has dropped.
 */
export const listNoteTimes = ({ notes = [], history, attempts, createdAt }: TaskJson): readonly string[] => [
  ...notes.map(({ at }) => at ?? attempts.at(-1)?.endedAt ?? createdAt),
  ...history.flatMap(({ event, at }) => (event === DecidingEvents.note ? at : [])),
];
