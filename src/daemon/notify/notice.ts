import { clipped, printable } from '../../base/console-text.ts';
import { subjectOf } from '../../facts/follow-ups.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { answerText, pageOf } from '../../facts/task-text.ts';
import { waitsForPerson, whyItWaits } from '../../facts/why-it-waits.ts';

/** What people are told about a task, each at most once and only in this order. */
export const NoticeEvents = ['waiting', 'failed', 'finished', 'closed', 'merged'] as const;
export type NoticeEvent = (typeof NoticeEvents)[number];

/** Its texts contain no control characters, and never begin with words that a stranger wrote. */
export interface Notice {
  readonly event: NoticeEvent;
  readonly title: string;
  readonly text: string;
  /** The pull request, else the issue. */
  readonly url: string | null;
  readonly task: string;
  readonly key: string;
  readonly repository: string;
}

const mostOfTitle = 100;
const mostOfReason = 300;

/** What to tell people about a task now. `told` is the last thing they were told about it. Pure. */
export function noticeOf(task: TaskJson, told: NoticeEvent | null): Notice | null {
  const event = eventOf(task);
  if (event === null || (told !== null && NoticeEvents.indexOf(event) <= NoticeEvents.indexOf(told))) return null;
  const { title, detail } = wordsFor(event, task);
  const url = pageOf(task);
  return {
    event,
    title,
    text: `"${clipped(printable(task.title), mostOfTitle)}" (${printable(subjectOf(task))}): ${printable(detail)}`,
    url: url && printable(url),
    task: task.id,
    key: printable(task.key),
    repository: printable(task.repository),
  };
}

function eventOf({ status, result, waiting }: TaskJson): NoticeEvent | null {
  switch (status) {
    case 'in-review':
      return 'finished';
    case 'merged':
    case 'closed':
      // A person who merges or deletes a local branch needs no notification.
      return result?.pullRequest ? status : 'finished';
    case 'failed':
    case 'needs-answer':
      return 'failed';
    case 'waiting': {
      if (waiting?.type !== 'declined') return null;
      // A person has paused the PC on purpose.
      const isPaused = waiting.declined.some(({ why }) => why.code === 'paused');
      return waitsForPerson({ waiting }) && !isPaused ? 'waiting' : null;
    }
    default:
      return null;
  }
}

function wordsFor(event: NoticeEvent, task: TaskJson): { readonly title: string; readonly detail: string } {
  const { result, question } = task;
  const pull = result?.pullRequest ?? null;
  const detail = pull?.url ?? result?.branch ?? '';
  switch (event) {
    case 'waiting':
      return { title: 'No PC can take a task', detail: clipped(whyItWaits(task) ?? '', mostOfReason) };
    case 'failed': {
      const reason = clipped(printable(question ?? task.reason ?? ''), mostOfReason);
      if (question !== null) return { title: 'An agent asks a question', detail: `${reason}; ${answerText(task)}` };
      return { title: 'A task has failed', detail: `${reason}; see \`peer task ${task.id.slice(0, 8)}\`` };
    }
    case 'finished': {
      const isDraft = result?.verified === false;
      const what = pull === null ? 'A branch' : isDraft ? 'A draft' : 'A pull request';
      return { title: `${what} is ready${isDraft ? ', but its tests fail' : ''}`, detail };
    }
    case 'closed':
    case 'merged':
      return { title: `A pull request was ${event}`, detail };
  }
}
