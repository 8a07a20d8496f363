import { sanitizeLine } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import { taskSubjectOf } from '../../view/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { answerHint, webUrlOf } from '../../view/task-text.ts';
import { explainWait, isWaitingForUser } from '../../view/wait-reason.ts';

/**
 * The task events that trigger a notification. Each is sent at most once per task, and only in this order. `failed`
 * also covers a question from the agent.
 */
export const NoticeEvents = ['waiting', 'failed', 'finished', 'closed', 'merged'] as const;
export type NoticeEvent = (typeof NoticeEvents)[number];

/**
 * A notification about a task. Its strings contain no control characters. No string begins with untrusted text, because
 * a command could parse such text as an option.
 */
export interface Notice {
  readonly event: NoticeEvent;
  readonly title: string;
  readonly text: string;
  /** The URL of the pull request, or else of the issue, or else of the page. */
  readonly url: string | null;
  /** The task's address on the page. Null if this peer serves none. */
  readonly page: string | null;
  readonly task: string;
  /** The task key, such as `github:acme/widgets#7`. */
  readonly key: string;
  readonly repository: string;
}

const maxTitleLength = 100;
const maxReasonLength = 300;

/**
 * Returns the notification that is due for a task, or null. `lastSent` is the event of the task's previous
 * notification.
 */
export function nextNotice(task: TaskJson, lastSent: NoticeEvent | null, page: string | null = null): Notice | null {
  const event = eventOf(task);
  if (event === null || (lastSent !== null && NoticeEvents.indexOf(event) <= NoticeEvents.indexOf(lastSent)))
    return null;
  const { title, detail } = describeEvent(event, task);
  const url = webUrlOf(task) ?? page;
  return {
    event,
    title,
    text: `"${clip(sanitizeLine(task.title), maxTitleLength)}" (${sanitizeLine(taskSubjectOf(task))}): ${sanitizeLine(detail)}`,
    url: url && sanitizeLine(url),
    page,
    task: task.id,
    key: sanitizeLine(task.key),
    repository: sanitizeLine(task.repository),
  };
}

function eventOf({ status, result, waiting }: TaskJson): NoticeEvent | null {
  switch (status) {
    case 'in-review':
      return 'finished';
    case 'merged':
    case 'closed':
      // Without a pull request, the user merged or deleted the branch by hand. Return the earlier event `finished`, so
      // that the user is not notified of their own action.
      return result?.pullRequest ? status : 'finished';
    case 'failed':
    case 'needs-answer':
      return 'failed';
    case 'waiting': {
      if (waiting?.type !== 'declined') return null;
      // Do not notify if a user has deliberately paused a PC.
      const isPaused = waiting.declined.some(({ why }) => why.code === 'paused');
      return isWaitingForUser({ waiting }) && !isPaused ? 'waiting' : null;
    }
    default:
      return null;
  }
}

function describeEvent(event: NoticeEvent, task: TaskJson): { readonly title: string; readonly detail: string } {
  const { result, question } = task;
  const pull = result?.pullRequest ?? null;
  const detail = pull?.url ?? result?.branch ?? '';
  switch (event) {
    case 'waiting':
      return { title: 'No PC can take a task', detail: clip(explainWait(task) ?? '', maxReasonLength) };
    case 'failed': {
      const reason = clip(sanitizeLine(question ?? task.reason ?? ''), maxReasonLength);
      if (question !== null) return { title: 'An agent asks a question', detail: `${reason}; ${answerHint(task)}` };
      return { title: 'A task has failed', detail: `${reason}; see \`peer task ${task.id.slice(0, 8)}\`` };
    }
    case 'finished': {
      const isDraft = result?.verified === false;
      const subject = pull === null ? 'A branch' : isDraft ? 'A draft' : 'A pull request';
      return { title: `${subject} is ready${isDraft ? ', but its checks fail' : ''}`, detail };
    }
    case 'closed':
    case 'merged':
      return { title: `A pull request was ${event}`, detail };
  }
}
