import { formatElapsed, formatLocalTime, pluralize, sanitizeName } from '../../base/console-text.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { parsePullKey } from '../../protocol/values/task-key.ts';
import { hasConcern } from '../concerns/concerns.ts';
import { type Head, holdCauseOf, settingsNotesOf } from '../concerns/head.ts';
import { agentUseOf } from '../costs.ts';
import { totalCostOf } from '../parts.ts';
import { currentProgressOf } from '../task/attempts.ts';
import type { TaskJson } from '../task-json.ts';
import { isHeldAsDraft, isOnlyUpToOwner } from '../text/checks/verdict-text.ts';
import { objectionAdviceText, waitAdviceText } from '../text/checks/wait-text.ts';
import { describeMergeByHand } from '../text/merge/by-hand.ts';
import { rowOf } from '../text/merge/merge-table.ts';
import { mergeWaitText } from '../text/merge/merge-text.ts';
import { modelsText } from '../text/models/model-text.ts';
import { describeProposal, parentTexts, steeringHint } from '../text/parts-text.ts';
import { explainPlacement } from '../text/placement/placement-reason.ts';
import { explainWait, isWaitingForUser } from '../text/placement/wait-reason.ts';
import { formatSize, sizeOf } from '../text/review-text.ts';
import { stateTexts } from '../text/status-label.ts';
import { referenceOf } from '../text/task-name.ts';
import {
  checkpointsText,
  hasLostMajority,
  isEnded,
  listLastActions,
  mayRunTwice,
  nextRoundWord,
  nextStepText,
  type PeerNameLookup,
  resultText,
  statusWord,
} from '../text/task-text.ts';
import { awaitsOtherPc, findMergeReason, findRepairState, isMerging, needsFix, type Work } from '../work.ts';
import { type ReportRow, rowMakerFor } from './row.ts';
import { shownResultOf } from './shown-result.ts';

const state = rowMakerFor('state');
const terminal = rowMakerFor('terminal');

/** Says how far a step of `work` is, and what comes next. A small pane shows only the first rows. */
export function listStateRows(
  task: TaskJson,
  work: Work | null,
  nameOf: PeerNameLookup,
  nowMs: number,
): readonly ReportRow[] {
  const { result, cancelPending, retriedAs, retryOf, duplicateOf } = task;
  const progress = !isEnded(task) && currentProgressOf(task);
  const size = work && sizeOf(work);
  const cost = [...state('cost', describeCost(task, work)), ...state('used', describeUse(task, work, nowMs))];
  const review = reviewHint(task, work);
  return [
    ...(result ? cost : []),
    ...listLastActions(task).flatMap((text) => state('actions', text)),
    ...terminal('latest', work && latestStepText(task, work, nameOf, nowMs)),
    ...terminal(
      'next',
      nextStepText(task, nameOf) ?? fixHint(task, work) ?? review ?? (work && steeringHint(work)),
      'note',
    ),
    ...terminal(
      'result',
      result &&
        resultText(
          { ...task, result: latestResultOf(task, work) },
          { omitsMergeWait: review !== null || (work !== null && isHeldAsDraft(work)) },
        ),
    ),
    ...state('lines', size && formatSize(size)),
    ...listResolutionRows(task, nowMs),
    ...state('parts', work?.parts ? parentTexts(work).join(' · ') : proposalText(task)),
    ...state('part', task.part && `${task.part.number} of issue #${task.part.parent}`),
    ...state(statusWord(task), explainWait(task), isWaitingForUser(task) ? 'warn' : 'plain'),
    ...state(
      'cancel',
      cancelPending &&
        `pending until this PC takes the task over, or most of the PCs that store it are online. To withdraw the cancellation, run \`peer adopt ${referenceOf(task)}\`.`,
    ),
    ...state(nextRoundWord(task), retriedAs && `as ${shortTaskId(retriedAs)}`),
    ...state('now', progress && `${progress.text} · ${formatElapsed(nowMs - Date.parse(progress.at))} ago`),
    // Below "failed" or "cancelled", this row would read as the reason for that.
    ...state('why', isEnded(task) && result === null ? null : explainPlacement(task, nameOf)),
    ...state('saved', checkpointsText(task, nowMs)),
    ...(result ? [] : cost),
    ...state('model', modelsText([task]) ?? (task.model === undefined ? null : `${task.model} (requested)`)),
    ...state(
      'warning',
      mayRunTwice(task) && !hasLostMajority(task) && 'a disconnected PC may also be working on this task',
      'warn',
    ),
    ...state('follows', retryOf && shortTaskId(retryOf)),
    ...state('duplicate', duplicateOf && `of ${shortTaskId(duplicateOf)}`),
  ];
}

/** The result that ends a wait replaces what the task has found about the same commit. */
function latestResultOf(task: TaskJson, work: Work | null): TaskJson['result'] {
  const own = shownResultOf(task);
  const latest = shownResultOf(work?.head?.checkedBy ?? null);
  if (own === null || latest?.commit !== own.commit || holdCauseOf(task) !== 'author') return own;
  return { ...latest, pullRequest: own.pullRequest };
}

/** An issue's number names its own task, also when the work has gone on in a follow-up. */
function latestStepText({ id }: TaskJson, work: Work, nameOf: PeerNameLookup, nowMs: number): string | null {
  if (work.waitsFor === null) return null;
  const hints = work.current.id === id ? [] : [`see \`peer task ${referenceOf(work.current)}\``];
  const isNews = hints.length > 0 || work.waitsFor === 'request';
  return isNews ? [...stateTexts(work, nameOf, nowMs), ...hints].join(' · ') : null;
}

function reviewHint({ id }: TaskJson, work: Work | null): string | null {
  if (work?.current.id !== id || work.waitsFor !== 'review' || work.pull?.unknownSince !== undefined) return null;
  if (work.head && awaitsOtherPc(work)) return adviseOnOtherPc(work, work.head, referenceOf(work.current));
  if (work.pull === null)
    return `Review the branch. To merge it, ${describeMergeByHand(work.published ?? work.current)}.`;
  if (isOnlyUpToOwner(work))
    return `After that, merge the pull request${work.pull.mergeReason ? `, or run \`peer merge ${work.pull.number}\`` : ''}.`;
  return (
    mergeWaitText(work.pull) ?? (isMerging(work) ? 'The merge is approved.' : 'Review the pull request, and merge it.')
  );
}

function adviseOnOtherPc(work: Work, head: Head, task: string): string {
  const { pull, concerns, current } = work;
  const isWatched = pull?.mergeReason !== undefined;
  const advice = hasConcern(concerns, 'open-objection')
    ? objectionAdviceText(head.objections, task, isWatched)
    : waitAdviceText(settingsNotesOf(head), current.repository, { isWatched, task });
  if (isMerging(work)) return `The merge is approved. ${advice}`;
  const reason = findMergeReason(work);
  const hasLostApproval = pull !== null && reason !== null && rowOf(reason).kind === 'approval';
  return hasLostApproval ? `The merge ${mergeWaitText(pull)}. ${advice}` : advice;
}

function describeCost(task: TaskJson, work: Work | null): string | null {
  if (work?.parts) return totalCostText(work);
  const costUsd = work?.costUsd ?? task.costUsd;
  // The first task's budget covers its follow-ups.
  const { budgetUsd } = work?.origin ?? task;
  return costUsd === null && budgetUsd === null ? null : formatUsd(costUsd ?? 0, budgetUsd);
}

/** A subscription bills no dollars, so its user sees runs and time. */
function describeUse(task: TaskJson, work: Work | null, nowMs: number): string | null {
  const steps = [...(work?.steps ?? [task]), ...(work?.parts ?? []).flatMap((part) => part.work?.steps ?? [])];
  const use = agentUseOf(steps, nowMs);
  return use?.unpriced ? `${pluralize(use.runs, 'agent run')}, ${formatElapsed(use.ms)}` : null;
}

function totalCostText(work: Work): string | null {
  const usd = totalCostOf(work);
  return usd === null ? null : `${formatUsd(usd)}, including the plan and all parts`;
}

const proposalText = ({ parts, status, costUsd }: TaskJson): string | null =>
  parts && status === 'needs-answer' ? describeProposal(parts, costUsd).join(' ') : null;

/** The mesh fixes failed CI by itself. A head that failed the mesh's own checks waits for a person. */
function fixHint({ id }: TaskJson, work: Work | null): string | null {
  if (work?.current.id !== id || work.waitsFor !== 'fix' || !needsFix(work) || isMerging(work)) return null;
  if (findRepairState(work) !== null) return null;
  // A person's pull request may come from a fork, which only a follow-up can push to.
  if (parsePullKey(work.origin.key) !== null)
    return 'To ask an agent for a fix, comment `/peer TEXT` on the pull request. You can also fix the branch yourself.';
  return `To ask the agent for a fix, run \`peer answer ${referenceOf(work.current)} TEXT\`. You can also fix the branch yourself.`;
}

function listResolutionRows({ resolution }: TaskJson, nowMs: number): readonly ReportRow[] {
  if (resolution === undefined) return [];
  const { at, by } = resolution;
  return state(resolution.state, `${formatLocalTime(at, nowMs)}${by === null ? '' : ` by ${sanitizeName(by)}`}`);
}
