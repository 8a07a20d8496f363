import { ago, localTime } from '../base/console-text.ts';
import { changedAt, type GroupName } from './groups.ts';
import type { TaskJson } from './task-json.ts';
import { isEnded, laterText, type Names, partsOf, pullNews, statusWord } from './task-text.ts';
import { waitText } from './why-it-waits.ts';

/** `act`: a person must do something. `warn`: it may pass. `good`: it goes well. `quiet`: nothing to look at. */
export type Tone = 'act' | 'warn' | 'good' | 'plain' | 'quiet';

export interface Note {
  readonly text: string;
  readonly tone: Tone;
}

/** What to know about a task of this group, in a few words beside its title. */
export function shortNote(task: TaskJson, group: GroupName, nameOf: Names, nowMs: number): Note {
  switch (group) {
    case 'person':
      return { text: needOf(task), tone: 'act' };
    case 'review':
      return { text: reviewText(task), tone: task.result?.pullRequest?.checks === 'failed' ? 'act' : 'plain' };
    case 'working':
      return { text: workText(task, nameOf, nowMs), tone: 'good' };
    case 'waiting':
      return { text: shortWait(task) ?? (isEnded(task) ? changingText(task) : 'looking for a PC'), tone: 'quiet' };
    case 'merged':
    case 'ended':
      return { text: `${endText(task)} · ${localTime(changedAt(task), nowMs)}`, tone: 'quiet' };
  }
}

const changingText = (task: TaskJson): string => `${pullName(task)} · has more work to do`;

const shortWait = ({ waiting }: TaskJson): string | null => waiting && waitText(waiting, true);

function needOf(task: TaskJson): string {
  if (task.question !== null) return `asks: ${partsOf(task.question).asked}`;
  return task.status === 'failed' ? `failed: ${task.reason}` : (shortWait(task) ?? 'its tests fail');
}

const pullName = ({ result }: TaskJson): string | null =>
  result?.pullRequest == null ? null : `PR #${result.pullRequest.number}`;

/** `PR #12 · approved, checks passed · reviewed by codex` */
function reviewText(task: TaskJson): string {
  const pull = task.result?.pullRequest;
  if (pull == null) return `branch ${task.result?.branch}`;
  const look = task.result?.secondLook;
  const looked = look && (look.remarks === null ? 'not reviewed' : `reviewed by ${look.by}`);
  const tests = task.result?.verified === false && `its tests fail${task.result.testProblem ? ' without it too' : ''}`;
  return [pullName(task), tests, laterText(task), pullNews(pull), looked].filter(Boolean).join(' · ');
}

function workText(task: TaskJson, nameOf: Names, nowMs: number): string {
  const startedAt = task.attempts.at(-1)?.startedAt;
  const since = startedAt === undefined ? null : ago(nowMs - Date.parse(startedAt));
  const { attempt } = task;
  return [nameOf(task.worker), task.state === 'publishing' ? 'publishing' : since, attempt > 1 && `attempt ${attempt}`]
    .filter(Boolean)
    .join(' · ');
}

function endText(task: TaskJson): string {
  const pull = pullName(task);
  switch (task.status) {
    // The heading says that it is merged.
    case 'merged':
    case 'in-review':
      return pull ?? 'done';
    case 'closed':
      return pull === null ? 'branch deleted' : `${pull} closed`;
    default:
      return laterText(task) ?? statusWord(task);
  }
}
