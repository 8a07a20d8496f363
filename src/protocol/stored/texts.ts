/**
 * A state has no room for a long text, but every peer stores and forwards a task's history. So the worker adds these
 * events, which no version shows:
 *
 * - `plan` with `attempt`: a part of the agent's plan or last message. The outcome has the length of a plan.
 * - `plan` with `detailsOf`: a part of the result's details, as JSON.
 * - `tests-fail` and `test-error`: the old failures.
 */

import type { OldFailures } from '../result-details.ts';
import { type ResultDetails, resultDetailsSchema } from '../result-details.ts';
import type { TaskHistory, TaskHistoryEvent } from '../summary.ts';
import { endOf, planLengthOf } from './ends.ts';

/** What belongs to the end of an attempt, and has no room in its outcome. */
export interface AttachedTexts {
  /** The agent's plan or last message. */
  readonly text?: string | undefined;
  readonly oldFailures?: OldFailures | undefined;
  readonly resultDetails?: ResultDetails | undefined;
}

type Origin = Pick<TaskHistoryEvent, 'at' | 'by' | 'attempt'>;

const [partEvent, namesEvent, errorEvent] = ['plan', 'tests-fail', 'test-error'];

export const isAttachedText = ({ event }: TaskHistoryEvent): boolean =>
  [partEvent, namesEvent, errorEvent].includes(event);

export const isAttachedTo = (event: TaskHistoryEvent, { by, attempt }: Origin): boolean =>
  isAttachedText(event) && (event.attempt ?? event.detailsOf) === attempt && event.by === by;

export function toTextEvents(texts: AttachedTexts, origin: Origin): TaskHistoryEvent[] {
  const { text = '', oldFailures, resultDetails } = texts;
  const { attempt, ...author } = origin;
  const details = resultDetails ? split(JSON.stringify(resultDetails), author) : [];
  return [
    ...split(text, origin),
    ...(oldFailures ? splitOldFailures(oldFailures, origin) : []),
    ...details.map((part) => ({ ...part, detailsOf: attempt })),
  ];
}

/** 1,000 code points have a length of at most 2,000, which is the limit of an event's text. */
const split = (text: string, origin: Origin): TaskHistoryEvent[] =>
  (text.match(/.{1,1000}/gsu) ?? []).map((detail) => ({ ...origin, event: partEvent, detail }));

const splitOldFailures = ({ names, firstError, ...tests }: OldFailures, origin: Origin): TaskHistoryEvent[] => [
  { ...origin, event: namesEvent, detail: names.join('\n'), tests },
  ...(firstError === null ? [] : [{ ...origin, event: errorEvent, detail: firstError }]),
];

/**
 * Two histories of a task may each have an attempt with the last number. The survivor's text counts. If it has none,
 * because it only found the other PC's pull request, the other PC's text does.
 */
function joinParts({ state, story }: TaskHistory): string {
  const parts = story.filter(({ event, attempt }) => event === partEvent && attempt === state.attemptsStarted);
  const author = (parts.find(({ by }) => by === state.attempts.at(-1)?.worker) ?? parts[0])?.by;
  return parts.flatMap(({ by, detail }) => (by === author ? detail : [])).join('');
}

/** Returns the plan with which the task has ended. Returns null if there is none, or if this peer lacks a part. */
export function findPlan(task: TaskHistory): string | null {
  const plan = joinParts(task);
  return plan.length === planLengthOf(task.state) ? plan : null;
}

export const lacksPlan = (task: TaskHistory): boolean => planLengthOf(task.state) !== null && findPlan(task) === null;

/** Returns the agent's last message, unless that is a plan. Null if it wrote none, or if this peer has missed it. */
export function findSummary(task: TaskHistory): string | null {
  const type = endOf(task.state)?.type;
  return ((type === 'result' || type === 'question') && joinParts(task)) || null;
}

/** Returns those of the last attempt. Null if it has sent none, or if this peer lacks a part. */
export function findResultDetails({ state, story }: TaskHistory): ResultDetails | null {
  const { number, worker } = state.attempts.at(-1) ?? {};
  const parts = story.filter(({ detailsOf, by }) => detailsOf === number && by === worker);
  if (parts.length === 0) return null;
  try {
    return resultDetailsSchema.parse(JSON.parse(parts.map(({ detail }) => detail).join('')));
  } catch {
    return null;
  }
}

/** Returns those of the last attempt. Null if it has reported none, or if this peer has missed them. */
export function findOldFailures({ state, story }: TaskHistory): OldFailures | null {
  const find = (name: string) =>
    story.find(({ event, attempt }) => event === name && attempt === state.attemptsStarted);
  const { tests, detail = '' } = find(namesEvent) ?? {};
  if (tests === undefined) return null;
  const { passed, failed, omittedNames } = tests;
  const firstError = find(errorEvent)?.detail ?? null;
  return { passed, failed, names: detail.split('\n').filter(Boolean), omittedNames, firstError };
}
