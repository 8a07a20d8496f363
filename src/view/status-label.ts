import { formatElapsed, formatLocalTime } from '../base/console-text.ts';
import { type GroupName, lastChangeTimeOf } from './groups.ts';
import type { TaskJson } from './task-json.ts';
import {
  isEnded,
  nextRoundText,
  type PeerNameLookup,
  pullStateOrUnknownText,
  splitQuestion,
  statusWord,
} from './task-text.ts';
import { formatWaitReason } from './wait-reason.ts';

/**
 * How to style a label. `act`: the user must act. `warn`: a problem that may resolve itself. `good`: going well.
 * `quiet`: needs no attention.
 */
export type Tone = 'act' | 'warn' | 'good' | 'plain' | 'quiet';

export interface StatusLabel {
  readonly text: string;
  readonly tone: Tone;
}

/** Returns the short status that is shown next to a task's title in the given group. */
export function taskStatusLabel(task: TaskJson, group: GroupName, nameOf: PeerNameLookup, nowMs: number): StatusLabel {
  switch (group) {
    case 'person':
      return { text: userActionText(task), tone: 'act' };
    case 'review':
      return { text: reviewText(task), tone: task.result?.pullRequest?.checks === 'failed' ? 'act' : 'plain' };
    case 'working':
      return { text: runningTaskText(task, nameOf, nowMs), tone: 'good' };
    case 'waiting':
      return {
        text: shortWaitText(task) ?? (isEnded(task) ? pendingWorkText(task) : 'looking for a PC'),
        tone: 'quiet',
      };
    case 'merged':
    case 'ended':
      return { text: `${endText(task)} · ${formatLocalTime(lastChangeTimeOf(task), nowMs)}`, tone: 'quiet' };
  }
}

const pendingWorkText = (task: TaskJson): string => `${pullRequestLabel(task)} · has more work to do`;

const shortWaitText = ({ waiting }: TaskJson): string | null => waiting && formatWaitReason(waiting, true);

function userActionText(task: TaskJson): string {
  if (task.question !== null) return `asks: ${splitQuestion(task.question).questionText}`;
  return task.status === 'failed' ? `failed: ${task.reason}` : (shortWaitText(task) ?? 'its checks fail');
}

const pullRequestLabel = ({ result }: TaskJson): string | null =>
  result?.pullRequest == null ? null : `PR #${result.pullRequest.number}`;

/** Summarizes a result that awaits review, such as `PR #12 · approved, CI passed · reviewed by codex`. */
function reviewText(task: TaskJson): string {
  const pull = task.result?.pullRequest;
  if (pull == null) return `branch ${task.result?.branch}`;
  const agentReview = task.result?.secondLook;
  const agentReviewText =
    agentReview && (agentReview.remarks === null ? 'not reviewed' : `reviewed by ${agentReview.by}`);
  const testsText =
    task.result?.verified === false && `its checks fail${task.result.testProblem ? ' without it too' : ''}`;
  return [pullRequestLabel(task), testsText, nextRoundText(task), pullStateOrUnknownText(pull), agentReviewText]
    .filter(Boolean)
    .join(' · ');
}

function runningTaskText(task: TaskJson, nameOf: PeerNameLookup, nowMs: number): string {
  const startedAt = task.attempts.at(-1)?.startedAt;
  const elapsed = startedAt === undefined ? null : formatElapsed(nowMs - Date.parse(startedAt));
  const { attempt } = task;
  return [
    nameOf(task.worker),
    task.state === 'publishing' ? 'publishing' : elapsed,
    attempt > 1 && `attempt ${attempt}`,
  ]
    .filter(Boolean)
    .join(' · ');
}

function endText(task: TaskJson): string {
  const pull = pullRequestLabel(task);
  switch (task.status) {
    // The group heading already says "Merged".
    case 'merged':
    case 'in-review':
      return pull ?? 'done';
    case 'closed':
      return pull === null ? 'branch deleted' : `${pull} closed`;
    default:
      return nextRoundText(task) ?? statusWord(task);
  }
}
