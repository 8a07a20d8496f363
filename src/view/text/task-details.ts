import { formatElapsed, formatLocalTime, sanitizeName } from '../../base/console-text.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { parsePullKey } from '../../protocol/values/task-key.ts';
import { currentProgressOf } from '../attempts.ts';
import { totalCostOf } from '../parts.ts';
import type { TaskJson } from '../task-json.ts';
import { isBad, type Work } from '../work.ts';
import { verdictText } from './checks/verdict-text.ts';
import { describeProposal, parentTexts, steeringHint } from './parts-text.ts';
import { explainPlacement } from './placement-reason.ts';
import { formatSize, sizeOf } from './review-text.ts';
import {
  checkpointsText,
  hasLostMajority,
  isEnded,
  mayRunTwice,
  modelsText,
  nextRoundWord,
  nextStepText,
  type PeerNameLookup,
  resultText,
  statusWord,
} from './task-text.ts';
import { explainWait } from './wait-reason.ts';

/** One line of a task's details. `text` is null if the detail does not apply to the task. */
export type DetailRow = readonly [label: string, text: string | null];

/**
 * Returns a task's labelled details, so that every UI uses the same wording. The most important come first, because
 * callers may truncate the list. The task is a step of `work`.
 */
export function taskDetails(
  task: TaskJson,
  work: Work | null,
  nameOf: PeerNameLookup,
  nowMs: number = Date.now(),
): readonly DetailRow[] {
  const { id, result, cancelPending, retriedAs, retryOf, duplicateOf } = task;
  const progress = currentProgressOf(task);
  // The first task's budget covers its follow-ups.
  const [costUsd, budgetUsd] = [work?.costUsd ?? task.costUsd, (work?.origin ?? task).budgetUsd];
  const head = work?.head;
  const size = work && sizeOf(work);
  return [
    ['result', result && resultText(task)],
    [
      'head',
      head?.commit && (head.checkedBy?.id !== id || head.isOld)
        ? `${head.commit.slice(0, 10)}: ${verdictText(head)}`
        : null,
    ],
    ['lines', size ? formatSize(size) : null],
    resolutionRow(task, nowMs),
    ['parts', work?.parts ? parentTexts(work).join(' · ') : proposalText(task)],
    ['part', task.part ? `${task.part.number} of issue #${task.part.parent}` : null],
    ['next', nextStepText(task, nameOf) ?? fixHint(task, work) ?? (work && steeringHint(work))],
    [statusWord(task), explainWait(task)],
    [
      'cancel',
      cancelPending
        ? `pending until most of the PCs that store the task are online. To withdraw the cancellation, run \`peer adopt ${id.slice(0, 8)}\`.`
        : null,
    ],
    [nextRoundWord(task), retriedAs && `as ${retriedAs.slice(0, 8)}`],
    [
      'now',
      isEnded(task) ? null : progress && `${progress.text} · ${formatElapsed(nowMs - Date.parse(progress.at))} ago`,
    ],
    ['why', explainPlacement(task, nameOf)],
    ['saved', checkpointsText(task, nowMs)],
    [
      'cost',
      work?.parts
        ? totalCostText(work)
        : costUsd === null && budgetUsd === null
          ? null
          : formatUsd(costUsd ?? 0, budgetUsd),
    ],
    ['model', modelsText(task)],
    [
      'warning',
      mayRunTwice(task) && !hasLostMajority(task) ? 'a disconnected PC may also be working on this task' : null,
    ],
    ['follows', retryOf?.slice(0, 8) ?? null],
    ['duplicate', duplicateOf && `of ${duplicateOf.slice(0, 8)}`],
  ];
}

function totalCostText(work: Work): string | null {
  const usd = totalCostOf(work);
  return usd === null ? null : `${formatUsd(usd)}, including the plan and all parts`;
}

const proposalText = ({ parts, status }: TaskJson): string | null =>
  parts && status === 'needs-answer' ? describeProposal(parts).join(' ') : null;

/** The mesh fixes failed CI by itself. A head that failed the mesh's own checks waits for a person. */
function fixHint({ id }: TaskJson, work: Work | null): string | null {
  if (work?.current.id !== id || work.waitsFor !== 'fix' || !isBad(work.head)) return null;
  // A person's pull request may come from a fork, which only a follow-up can push to.
  if (parsePullKey(work.origin.key) !== null)
    return 'To ask an agent for a fix, comment `/peer TEXT` on the pull request. You can also fix the branch yourself.';
  return `To ask the agent for a fix, run \`peer answer ${id.slice(0, 8)} TEXT\`. You can also fix the branch yourself.`;
}

function resolutionRow({ resolution }: TaskJson, nowMs: number): DetailRow {
  if (resolution === undefined) return ['', null];
  const { state, at, by } = resolution;
  return [state, `${formatLocalTime(at, nowMs)}${by === null ? '' : ` by ${sanitizeName(by)}`}`];
}
