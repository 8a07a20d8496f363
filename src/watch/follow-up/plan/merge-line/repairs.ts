/** Whether the mesh may repair a pull request's conflict, and how many repairs the pull request has had. */
import { isRecheck, parsePullKey, pullKey } from '../../../../protocol/values/task-key.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import { areRepairsPaused, isLeftToBot } from '../bot-updates.ts';
import { buildFollowUpContext, findWaitingRequest, isHeadTrusted } from '../context.ts';
import { hasOpenTask, type PlanInput } from '../input.ts';
import { listHeads } from '../merge/heads.ts';
import { endOf } from '../recheck.ts';
import type { NeededRepair } from './arrange.ts';

/** The limit per pull request. Without it, a bot that reviews every commit would cause an endless, costly loop. */
export const maxFollowUps = 20;
/** How many conflicts agents resolve on a pull request that needs a person, while no person attends to it. */
export const maxUnattendedRepairs = 2;
/** The poller sees a conflict up to this long after a person has seen or caused it. */
const noticeLagMs = 2 * 60_000;

export const isConflictRepair = ({ key }: { readonly key: string }): boolean =>
  parsePullKey(key)?.event.kind === 'conflict';

export const hasReachedFollowUpLimit = ({ tasks }: PlanInput): boolean =>
  new Set(tasks.flatMap(({ key, hadNoAgent }) => (hadNoAgent ? [] : key))).size >= maxFollowUps;

/** Whether there is a conflict whose repair depends only on the line. */
export function* isRepairUpToLine(input: PlanInput): Rule<boolean> {
  const { pull, conflictSeenAt, isStopped, isMergeOnly, queueState } = input;
  if (conflictSeenAt === undefined || isStopped || isMergeOnly || queueState.type === 'queued') return false;
  if (pull.isEmpty || pull.pushObstacle || !isHeadTrusted(input) || hasReachedFollowUpLimit(input)) return false;
  if (hasOpenTask(input) || findWaitingRequest(input) !== null || isRepairRequested(input)) return false;
  const { isHandled, effectiveKey } = buildFollowUpContext(input);
  if (isHandled(effectiveKey(pullKey(pull.repository, pull.number, { kind: 'conflict', id: pull.head })))) return false;
  // After each push to the base branch, the forge does not know for a while that the conflict is still there.
  if (yield* isLeftToBot({ ...input, pull: { ...pull, isMergeable: false } })) return false;
  return !(yield* areRepairsPaused(input)) && !(pull.fork === null && (yield* facts.isHeadLongLived()));
}

/** A recheck that has only found the conflict is no answer to a `/peer`. */
function isRepairRequested({ isAskedNow, lastPeerComment, work }: PlanInput): boolean {
  const lastAnswer = work?.steps.findLast((step) => !(isRecheck(step) && step.result?.hasConflict));
  return isAskedNow === true || (lastPeerComment?.at ?? 0) > endOf(lastAnswer);
}

/** Describes the next repair of a pull request that needs a person. */
export function* judgeUnattendedRepair(input: PlanInput, since: number): Rule<NeededRepair | 'limit-reached'> {
  const activeAt = yield* findLastActivityTime(input);
  const repairs = input.tasks.filter((task) => isConflictRepair(task) && (task.endedAt ?? 0) > activeAt);
  const agentCount = repairs.filter(({ hadNoAgent }) => !hadNoAgent).length;
  if (agentCount >= maxUnattendedRepairs) return 'limit-reached';
  const isAwaited = repairs.length === 0 && activeAt > since - noticeLagMs;
  // Each repair is a push that runs CI. If all followed each merge at once, n pull requests would cost n²/2 of those.
  const isRoutine = repairs.length === 0 && !isAwaited && (yield* facts.hasRoutineConflict()) === true;
  return { stage: 'needed', since, isFirst: agentCount === 0, isAwaited, isRoutine };
}

/** Returns when a person with write access last commented, reviewed, pushed or resumed the work, or 0. */
function* findLastActivityTime(input: PlanInput): Rule<number> {
  const { pull, writers, work, bot, resumedAt } = input;
  const pushes = (yield* listHeads(input)).filter(
    ({ commit, by }) =>
      by !== bot &&
      !by?.endsWith('[bot]') &&
      !work?.steps.some((step) => !isRecheck(step) && step.result?.commit === commit),
  );
  const posts = pull.posts.filter(({ by }) => writers.has(by));
  return Math.max(resumedAt ?? 0, ...[...pushes, ...posts].flatMap(({ at }) => (at > pull.openedAt ? at : [])));
}
