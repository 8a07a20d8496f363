/** Derives a pull request's entry in the line from the forge and the tasks, so that every poller gets the same line. */
import type { CommitId } from '../../../../protocol/values/ids.ts';
import { isRecheck, parsePullKey } from '../../../../protocol/values/task-key.ts';
import { holdCauseOf } from '../../../../view/concerns/head.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { rowOf } from '../../../../view/text/merge/merge-table.ts';
import { isEnded } from '../../../../view/text/task-text.ts';
import { findOpeningStep, isRequested } from '../../../../view/work.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { PlanInput } from '../input.ts';
import { type Approval, approvalOf, findMergeCommand, isAutomatic, listDecisions } from '../merge/approval.ts';
import { isCiOverdue } from '../merge/ci.ts';
import {
  findNeededRepair,
  findSufficientApproval,
  forgePatienceMs,
  type MergeDecision,
  pendingUpdateAgeMs,
  retryDelayMs,
} from '../merge/decide.ts';
import { findLastPushTime, listHeads } from '../merge/heads.ts';
import { takesTurn } from '../merge/pacing.ts';
import { endOf, isVerdictCurrent } from '../recheck.ts';
import { type MergeLineEntry, type MergeProgress, maxMergeLineWaitMs, type RepairProgress } from './arrange.ts';
import { isConflictRepair } from './repairs.ts';

/** A PC with a free slot starts a repair within seconds. If none has after this time, others may be merged first. */
const repairStartMs = 60_000;

/** Returns null if the mesh may neither repair nor merge the pull request now. */
export function* findMergeLineEntry(input: PlanInput, decision: MergeDecision): Rule<MergeLineEntry | null> {
  const { pull, isStopped, queueState } = input;
  if (isStopped) return null;
  const repair = yield* findRepairProgress(input);
  const state = yield* findSufficientApproval(beforeOpenRepair(withoutPassingDraft(input)));
  const approval = state === null ? undefined : (approvalOf(state) ?? findMergeCommand(input));
  const merge: MergeProgress | null =
    queueState.type === 'queued'
      ? { stage: 'in-queue', since: queueState.at }
      : state && (yield* findMergeProgress(input, decision, approval?.at ?? 0, repair));
  if (merge === null && repair === undefined) return null;
  const inLine = toLineApproval(input, approval);
  const waitsInLine = merge !== null && repair?.stage === 'needed' && input.clearance.repair !== 'now';
  const isRoutine = waitsInLine && (yield* facts.hasRoutineConflict()) === true;
  const entry = {
    number: pull.number,
    approval: inLine,
    merge: merge ?? undefined,
    repair: isRoutine ? { ...repair, isRoutine } : repair,
  };
  const isFirst = input.clearance.hasTurn || input.trackedPull.lastStatus?.place === 1;
  if (merge?.stage !== 'repaired' || repair?.stage !== 'needed' || isFirst) return entry;
  // A conflict can hide why an earlier turn has ended without a merge, so a second try starts at the end of the line.
  const rejoined = inLine && { ...inLine, at: Math.max(inLine.at, repair.since) };
  return { ...entry, approval: rejoined, merge: { ...merge, stage: 'ready' } };
}

/** The mesh makes a failing or waiting pull request a draft, repairs it, and marks it as ready. Its approval stands. */
function withoutPassingDraft(input: PlanInput): PlanInput {
  const { pull, holds, tasks, work } = input;
  const isAtWork = findFreshAction(input) !== undefined || tasks.some((task) => !task.hasEnded && !isRequested(task));
  const isOwnDraft = holds.draftedAt !== undefined || holdCauseOf(findOpeningStep(work)) === 'author';
  return pull.isDraft && isOwnDraft && isAtWork ? { ...input, pull: { ...pull, isDraft: false } } : input;
}

/** A repair pushes before it ends. Until its result arrives, its commit would seem to cancel the approval. */
function beforeOpenRepair(input: PlanInput): PlanInput {
  const repair = input.tasks.find((task) => !task.hasEnded && !isRequested(task));
  const head = repair && (parsePullKey(repair.key)?.event.id as CommitId);
  return head === undefined ? input : { ...input, pull: { ...input.pull, head } };
}

/** An approving review counts for the order, even if it does not let the mesh merge. */
function toLineApproval(input: PlanInput, approval: Approval | undefined): MergeLineEntry['approval'] {
  const byPeople = [...listDecisions(input, 'approved'), ...(approval && !isAutomatic(approval) ? [approval] : [])];
  if (byPeople.length > 0) return { by: 'person', at: Math.min(...byPeople.map(({ at }) => at)) };
  return approval && { by: 'automation', at: approval.at };
}

/** Returns the id of the action that has ended this poll. `input` does not show the effect of that action yet. */
const findFreshAction = ({ performedActions, now }: PlanInput): string | undefined =>
  performedActions.findLast(({ at, outcome }) => at === now && outcome === 'changed')?.id;

const lacksAgent = (step: TaskJson): boolean =>
  isConflictRepair(step) && step.state === 'open' && step.attempts.some(({ outcome }) => outcome === 'quota');

function* findRepairProgress(input: PlanInput): Rule<RepairProgress | undefined> {
  const { pull, tasks, work, conflictSeenAt, isMergeOnly, now } = input;
  const repairs = tasks.filter(isConflictRepair);
  const open = repairs.find(({ hasEnded }) => !hasEnded);
  if (open !== undefined || isConflictRepair({ key: findFreshAction(input) ?? '' }))
    return {
      stage: 'started',
      since: open?.createdAt ?? now,
      ...(work?.steps.some(lacksAgent) && { awaitsAgent: true }),
    };
  const needed = yield* findNeededRepair(input);
  if (needed !== null && needed !== 'limit-reached') return needed;
  if (conflictSeenAt !== undefined || isMergeOnly) return undefined;
  return pull.isMergeable === null || repairs.some(({ commit }) => commit === pull.head)
    ? { stage: 'none' }
    : undefined;
}

/** Says how far an approved pull request has come. Returns null if it needs a person or its bot after all. */
function* findMergeProgress(
  input: PlanInput,
  decision: MergeDecision,
  approvedAt: number,
  repair: RepairProgress | undefined,
): Rule<MergeProgress | null> {
  const type = decision.reason?.type;
  const isCiRunning = input.pull.checks.some(({ state }) => state === 'running');
  const goesOn =
    type === undefined ||
    ['the mesh', 'CI'].includes(rowOf(type).actor) ||
    type === 'awaits-author' ||
    repair?.stage === 'needed' ||
    findFreshAction(input) !== undefined ||
    // An agent repairs a failed check once the other checks have ended.
    (type === 'check-failed' && isCiRunning && !(yield* isCiOverdue(input)));
  if (!goesOn) return null;
  // Another PC may be busy for long, so a pull request that waits for its answer gives up the turn.
  const resolvesConflict = repair?.stage === 'needed' || repair?.stage === 'started';
  if (type === 'awaits-author' || (input.pull.isDraft && !resolvesConflict)) return { stage: 'preparing' };
  const waitsForTurn = type === 'other-pull-first' || type === 'forge-pending' || repair?.stage === 'needed';
  const stage =
    (repair?.stage === 'started' ? 'repaired' : yield* findBegunStage(input, approvedAt)) ??
    (waitsForTurn || takesTurn(input, decision) ? 'ready' : null);
  if (stage === null) return { stage: 'preparing' };
  const isAboutToAct = waitsForTurn || findFreshAction(input) !== undefined || takesTurn(input, decision);
  return { stage, stallsAt: yield* findStallTime(input, stage !== 'ready', isAboutToAct || isCiRunning) };
}

/** Returns from when others may pass the pull request, unless something happens before. */
function* findStallTime(input: PlanInput, hasBegun: boolean, isActive: boolean): Rule<number | undefined> {
  const open = input.work?.steps.findLast((step) => !isEnded(step));
  if (open !== undefined) {
    const patienceMs = isConflictRepair(open) ? repairStartMs : maxMergeLineWaitMs;
    return open.state === 'open' ? endOf(open) + patienceMs : undefined;
  }
  if (input.pendingSince !== undefined) return input.pendingSince + (hasBegun ? retryDelayMs.max : forgePatienceMs);
  if (isActive) return undefined;
  const checkTimes = input.pull.checks.map(({ heardAt = 0 }) => heardAt);
  const busyUntil = Math.max(endOf(input.work?.steps.at(-1)), yield* findLastPushTime(input), ...checkTimes);
  return busyUntil + maxMergeLineWaitMs;
}

/** Says what the mesh has already done for this merge, and would have to repeat after another merge. */
function* findBegunStage(input: PlanInput, approvedAt: number): Rule<'repaired' | 'retested' | null> {
  const { pull, work, baseTip, bot } = input;
  const steps = work?.steps ?? [];
  const isForThisMerge = (step: TaskJson): boolean =>
    endOf(step) > approvedAt || (step === work?.head?.checkedBy && isVerdictCurrent(work, baseTip));
  const sinceLastRequest = steps.slice(steps.findLastIndex(isRequested) + 1);
  if (sinceLastRequest.some((step) => isConflictRepair(step) && step.state === 'done' && isForThisMerge(step)))
    return 'repaired';
  if (pendingUpdateAgeMs(input) !== null) return 'retested';
  // The first test of a commit starts without the turn, and gives no right to it.
  const hasResult = ({ result }: TaskJson): boolean => result?.commit === pull.head;
  const last = steps.at(-1);
  if (last && isRecheck(last) && isForThisMerge(last) && (steps.slice(0, -1).some(hasResult) || hasCiEnded(input)))
    return 'retested';
  if (steps.some((step) => !isRecheck(step) && hasResult(step))) return null;
  // Recognizing an update of the branch takes a fetch, so first rule out what cannot be one.
  const push = (yield* listHeads(input)).slice(1).at(-1);
  if (push === undefined || push.by === bot || push.at < approvedAt) return null;
  const updates = yield* facts.cleanMerges();
  return updates !== 'retry' && updates.has(pull.head) ? 'retested' : null;
}

const hasCiEnded = ({ pull }: PlanInput): boolean => pull.checks.every(({ state }) => state === 'passed');
