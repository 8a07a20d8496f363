/** Turns the tasks of an issue into its rounds. This file is pure. */

import { isDuplicate } from '../../protocol/state.ts';
import { decodeEnd, endOf, isResumable } from '../../protocol/stored/ends.ts';
import { conversationOf } from '../../protocol/stored/requires.ts';
import { existingBranchOf, isPlanning } from '../../protocol/task/source.ts';
import { type TaskId, type TaskKey, type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { hasPlanLabel } from '../../protocol/watching/labels.ts';
import { listReceivedPosts } from './agent-task.ts';
import { findAnsweredTask, requesterOf } from './answered-task.ts';
import type { KnownRound, KnownTask, TaskLookup } from './known-task.ts';
import type { IssueRound } from './rounds.ts';

/** Whether the task is to present a plan, or has presented one unasked. */
export const isAboutPlan = ({ task: { body }, state }: KnownTask): boolean =>
  body.order === undefined && (isPlanning(body) || endOf(state)?.type === 'plan');

/** Whether new work on an issue begins with a plan. After a plan, a comment that starts again is not an approval. */
export const needsPlan = (
  labels: readonly string[],
  watchLabel: string,
  isComment: boolean,
  last: KnownTask | null,
): boolean => hasPlanLabel(labels, watchLabel) || (isComment && last !== null && isAboutPlan(last));

/** What a round that has published nothing leaves to a retry, which continues with the same prompt. */
interface Inheritance {
  readonly prompt: string | undefined;
  readonly readUntil: WallMs;
  readonly answers: readonly string[];
}

/** Oldest first. */
export function listRounds(lookup: TaskLookup, key: TaskKey): readonly (IssueRound & { readonly task: TaskId })[] {
  const all = lookup.rounds(key);
  // Two pollers may start the same round. The one that has lost must not count as the issue's last.
  const hasLost = ({ task, round, end }: KnownRound): boolean =>
    end === null
      ? lookup.task(task)?.isPendingDuplicate === true
      : isDuplicate(end) && all.some((other) => other.round === round && !isDuplicate(other.end));
  const rounds = all.filter((round) => !hasLost(round)).sort((a, b) => a.round - b.round);
  let inherited: Inheritance | null = null;
  return rounds.map((round) => {
    const known = lookup.task(round.task);
    const earlier = rounds.filter((other) => other.round < round.round);
    const previousEnd = wallMs(Math.max(0, ...earlier.map(({ endedAt }) => endedAt ?? 0)));
    const earlierTriggers = earlier.flatMap(({ task }) => triggerOf(lookup.task(task))?.at ?? []);
    const request = requestOf(known, previousEnd, earlierTriggers);
    const { prompt, answers: given = [] } = known?.task.body ?? {};
    const continued = request.isRetry && inherited?.prompt === prompt ? inherited : null;
    const answers = [...(continued?.answers ?? []), ...given.map(({ answer }) => answer)];
    const { end } = round;
    if (!isDuplicate(end)) {
      const hasPublished = end?.name === 'done' && end.result.nothingToDo !== true;
      inherited = hasPublished
        ? null
        : { prompt, readUntil: continued?.readUntil ?? request.facts.requestedAt, answers };
    }
    return {
      task: round.task,
      ...request.facts,
      ...(continued !== null && { readUntil: continued.readUntil, answers }),
      ...(known !== null && wordsOf(lookup, known, !request.isRetry)),
      ...(known !== null && isAboutPlan(known) && { isPlanning: true }),
      ...outcomeOf(round, known, request.facts.requestedAt),
      ...(!isResumedOnPull(lookup, known) &&
        needOf(
          round,
          known,
          rounds.some((other) => other.round > round.round),
        )),
    };
  });
}

function wordsOf(lookup: TaskLookup, known: KnownTask, isTriggered: boolean) {
  const { source } = known.task.body;
  const asking = findAnsweredTask(lookup, known);
  return {
    heard: listReceivedPosts(known, isTriggered),
    ...(asking !== null && { answerers: [asking, known].flatMap((one) => requesterOf(one) ?? []) }),
    ...(source.type === 'issue' && { author: source.author }),
  };
}

/** A comment on the pull request may have answered the round's question, with a task that has another key. */
const isResumedOnPull = (lookup: TaskLookup, known: KnownTask | null): boolean =>
  known !== null &&
  isResumable(known.state) &&
  existingBranchOf(known.task.body) !== null &&
  lookup
    .tasks()
    .some(({ task, state }) => conversationOf(task.body).resumes === known.task.id && state.phase.name !== 'cancelled');

function triggerOf(known: KnownTask | null) {
  const { source } = known?.task.body ?? {};
  return source?.type === 'issue' ? source.trigger : undefined;
}

/** A retry inherits the trigger of the first round, so it counts from its creation. An older stop must not cancel it. */
function requestOf(known: KnownTask | null, previousEnd: WallMs, earlierTriggers: readonly WallMs[]) {
  const { createdAt = previousEnd } = known?.task.body ?? {};
  const trigger = triggerOf(known);
  // If the forge's clock is ahead, a short task may end before the time of its own trigger.
  const isRetry = trigger === undefined || trigger.at <= previousEnd || earlierTriggers.includes(trigger.at);
  const requestedAt = wallMs(Math.max(previousEnd, isRetry ? createdAt : trigger.at));
  return { isRetry, facts: { requestedAt, createdAt } };
}

function outcomeOf({ end, endedAt }: KnownRound, known: KnownTask | null, requestedAt: WallMs) {
  const result = end?.name === 'done' ? end.result : null;
  const pull = result === null ? known && existingBranchOf(known.task.body)?.pull : result.pullRequest;
  const isMerged = known?.pull?.state === 'merged' && result?.pullRequest?.isPartial !== true;
  const target = known?.task.body.base === null ? ('default-branch' as const) : ('named-base' as const);
  return {
    // If this PC's clock is behind, the end would precede the request, which would then start the same work again.
    endedAt: endedAt && wallMs(Math.max(requestedAt, endedAt)),
    pull: pull?.number ?? null,
    ...(endedAt === null && { startedAt: known?.state.attempts.at(-1)?.startedAt }),
    ...(result?.nothingToDo && { hadNothingToDo: true }),
    ...(end?.name === 'cancelled' && !isDuplicate(end) && !known?.task.body.order && { wasCancelled: true }),
    ...(isMerged && { merged: target, mergedAt: known.pull?.endedAt }),
  };
}

function needOf(round: KnownRound, known: KnownTask | null, isRetried: boolean) {
  const end = round.end && decodeEnd(round.end);
  const hasAsked = end?.type === 'question' || end?.type === 'plan';
  const askedLogin = hasAsked ? triggerOf(known)?.by : undefined;
  const facts = {
    hasAsked,
    ...(askedLogin !== undefined && { askedLogin }),
    ...(end?.type === 'plan' && known === null && { hasPrunedPlan: true }),
  };
  if (hasAsked && known === null && !isRetried && !round.wasResolved) return { ...facts, expired: end.type };
  // A task that was pruned or retried needs no person.
  if (!end?.isResumable || end.type === 'pull-ended' || known === null || isRetried) return facts;
  return { ...facts, ...(known.resolution === null ? { needsPerson: true } : { dismissedAt: known.resolution.at }) };
}
