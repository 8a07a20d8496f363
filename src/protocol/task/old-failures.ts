/**
 * The names and the first error of tests that fail without the change too. They travel in the task's history, so that the
 * result stays small.
 */
import type { TaskState } from '../state.ts';
import type { TaskHistoryEvent } from '../summary.ts';

/** For display only. A count is null if the output does not have it. */
export interface OldFailures {
  readonly passed: number | null;
  readonly failed: number | null;
  /** The tests that fail on both commits. `omittedNames` counts those that have no room. */
  readonly names: readonly string[];
  readonly omittedNames: number;
  readonly firstError: string | null;
}

/** Together they fit into the 2,000 characters of one event. */
export const maxOldFailureNames = 10;
export const maxOldFailureNameLength = 190;

const [namesEvent, errorEvent] = ['tests-fail', 'test-error'];

export const isOldFailuresPart = ({ event }: TaskHistoryEvent): boolean => event === namesEvent || event === errorEvent;

export const splitOldFailures = (
  { names, firstError, ...tests }: OldFailures,
  origin: Pick<TaskHistoryEvent, 'at' | 'by' | 'attempt'>,
): TaskHistoryEvent[] => [
  { ...origin, event: namesEvent, detail: names.join('\n'), tests },
  ...(firstError === null ? [] : [{ ...origin, event: errorEvent, detail: firstError }]),
];

/** Returns those of the last attempt. Null if it has reported none, or if this peer has missed them. */
export function findOldFailures(task: { state: TaskState; story: readonly TaskHistoryEvent[] }): OldFailures | null {
  const find = (name: string) =>
    task.story.find(({ event, attempt }) => event === name && attempt === task.state.attemptsStarted);
  const { tests, detail = '' } = find(namesEvent) ?? {};
  if (tests === undefined) return null;
  const { passed, failed, omittedNames } = tests;
  const firstError = find(errorEvent)?.detail ?? null;
  return { passed, failed, names: detail.split('\n').filter(Boolean), omittedNames, firstError };
}
