import { oneLine } from '../../base/lines.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { modelsText } from '../../facts/task-text.ts';
import { usdText } from '../../protocol/values/money.ts';
import { type PullEvent, pullIn } from '../../protocol/values/task-key.ts';
import type { PullFacts } from '../../protocol/watch.ts';
import { summaryText } from '../text/summary.ts';

/** What the progress comment shows. */
export interface Reported {
  /** Without what changes every second: its progress. */
  readonly task: TaskJson;
  /** The state of its pull request; null if it has none, or if no peer has read it yet. */
  readonly pull: Pick<PullFacts, 'state' | 'isStopped'> | null;
  /** The follow-ups that failed on its pull request. */
  readonly failed: readonly TaskJson[];
  /** Where its pull request goes. Absent or null: to the default branch. */
  readonly base?: string | null;
}

/** Null in public repositories, where the comment must not reveal the names of a person's PCs. */
export type NameOf = ((peer: string) => string) | null;

/** What the progress comment says, in Markdown. It changes only when the task's state does. Pure. */
export function progressText(reported: Reported, nameOf: NameOf, defaultBranch?: string): string {
  const { id, attempt, costUsd, result } = reported.task;
  const models = modelsText(reported.task);
  const about = [
    `task \`${id.slice(0, 8)}\``,
    ...(attempt > 1 ? [`${attempt} attempts`] : []),
    ...(models === null ? [] : [plain(models)]),
    ...(costUsd ? [usdText(costUsd)] : []),
  ];
  const failures = reported.failed.map((task) => `\n\n**issue-mesh** ${failureText(task, result?.branch ?? '')}`);
  return `**issue-mesh** ${stateText(reported, nameOf)}${leftOpenText(reported, defaultBranch)}\n\n<sub>${about.join(', ')}</sub>${failures.join('')}`;
}

function leftOpenText({ pull, base = null }: Reported, defaultBranch?: string): string {
  if (pull?.state !== 'merged' || base === null || base === defaultBranch) return '';
  return `\n\nIt is merged into \`${base.replaceAll('`', "'")}\`. GitHub closes an issue only for a merge into the default branch, so close this one when you are ready. Issues that it blocks do not wait for that.`;
}

function stateText({ task, pull }: Reported, nameOf: NameOf): string {
  const where = nameOf === null || task.worker === null ? '' : ` on ${plain(nameOf(task.worker))}`;
  if (task.resolution?.state === 'taken') return 'stopped: a person has taken the work over.';
  switch (task.state) {
    case 'open':
      return task.waiting === null ? 'is looking for a PC.' : waitingText(task.id, task.waiting);
    case 'assigned':
      return `has been working${where} since ${workingText(task)}`;
    case 'publishing':
      return `is publishing the result${where}.`;
    case 'newer':
      return 'is working on it with a newer version.';
    case 'done': {
      const made = task.result?.pullRequest
        ? `#${task.result.pullRequest.number}`
        : `branch \`${task.result?.branch}\``;
      const toContinue = 'To continue it, put the label on again or comment `/peer`.';
      const stopped = pull?.isStopped === true ? `\n\nThe work on ${made} was stopped. ${toContinue}` : '';
      return `is done${task.result?.verified === false ? ', but its tests fail' : ''}: ${made}${stopped}`;
    }
    case 'failed':
      return task.question === null
        ? `failed: ${plain(task.reason ?? '')}\n\n${againText(task)}`
        : `asks: ${plain(task.question)}\n\nTo answer, write a comment that starts with \`/peer\`.`;
    case 'cancelled':
      return 'stopped: the task was cancelled.';
  }
}

const againText = ({ id, keptWork }: TaskJson): string =>
  keptWork?.finished === true
    ? `The work is finished and saved. Once the cause is removed, \`peer retry ${id.slice(0, 8)}\` publishes it.`
    : 'To try again, put the label on again or comment `/peer`.';

function workingText({ attempts, history }: TaskJson): string {
  const start = `${attempts.at(-1)?.startedAt.slice(0, 16).replace('T', ' ')} UTC.`;
  return history.some(({ event }) => event === 'note')
    ? `${start} Its agent knows what people have said since.`
    : start;
}

function waitingText(id: string, waiting: NonNullable<TaskJson['waiting']>): string {
  const more = `\`peer task ${id.slice(0, 8)}\` says why`;
  if (waiting.type === 'unreachable') return `waits until more PCs are on: ${more}.`;
  const causes = waiting.declined.map(({ why }) => why);
  const lacking = causes.find((why) => why.code === 'requires');
  const offering = lacking === undefined ? '' : ` that offers ${lacking.missing.join(', ')}`;
  // A peer names any other cause only if it has all required specialties.
  const suitable = causes.filter(({ code }) => code !== 'requires' && code !== 'no-capacity');
  if (suitable.length === 0 && lacking !== undefined) return `waits for a PC${offering}.`;
  if (suitable.length > 0 && suitable.every(({ code }) => code === 'busy')) return `waits for a free PC${offering}.`;
  return `waits, because no PC can take it now: ${more}.`;
}

const aims: Readonly<Record<PullEvent['need'], string>> = {
  review: 'answer the review of',
  checks: 'fix the checks of',
  conflict: 'resolve the conflicts of',
};

/** `branch` is that of the pull request. */
function failureText({ id, key, question, reason }: TaskJson, branch: string): string {
  const pull = pullIn(key);
  if (pull === null) return '';
  const { number, event } = pull;
  const short = id.slice(0, 8);
  if (question !== null)
    return `asks about #${number}: ${plain(question)}\n\nTo answer, run \`peer answer ${short} TEXT\`.`;
  const byHand = event.need === 'review' ? 'write another review' : `push your own commit to \`${branch}\``;
  return `could not ${aims[event.need]} #${number}: ${plain(reason ?? '')}\n\nTo try again, run \`peer retry ${short}\`. Or ${byHand}.`;
}

/** Text that GitHub does not act on. */
const plain = (text: string): string => summaryText(oneLine(text, 1_000)).replaceAll('\n', ' ');
