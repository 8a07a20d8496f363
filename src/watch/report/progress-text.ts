import { oneLine } from '../../base/lines.ts';
import { sanitizeSummary } from '../../forge/text/summary.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { type PullEvent, parsePullKey } from '../../protocol/values/task-key.ts';
import type { PullRequestStatus } from '../../protocol/watch.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { modelsText } from '../../view/task-text.ts';

/** The data that a progress comment shows. */
export interface ReportedTask {
  /** The task, without its live progress, which changes every second. */
  readonly task: TaskJson;
  /** State of the task's pull request. Null if there is none, or if no peer has fetched it yet. */
  readonly pull: Pick<PullRequestStatus, 'state' | 'isStopped'> | null;
  readonly failedFollowUps: readonly TaskJson[];
  /** Base branch of the pull request. Absent or null means the default branch. */
  readonly base?: string | null;
}

/** Maps a peer id to its PC name. Null in public repositories, where the comment must not reveal PC names. */
export type WorkerNameLookup = ((peer: string) => string) | null;

/** Formats the progress comment as Markdown. The text changes only when the task's state changes. Pure. */
export function formatProgress(reportedTask: ReportedTask, nameOf: WorkerNameLookup, defaultBranch?: string): string {
  const { id, attempt, costUsd, result } = reportedTask.task;
  const models = modelsText(reportedTask.task);
  const details = [
    `task \`${id.slice(0, 8)}\``,
    ...(attempt > 1 ? [`${attempt} attempts`] : []),
    ...(models === null ? [] : [sanitizeLine(models)]),
    ...(costUsd ? [formatUsd(costUsd)] : []),
  ];
  const failures = reportedTask.failedFollowUps.map(
    (task) => `\n\n**issue-mesh** ${formatFollowUpFailure(task, result?.branch ?? '')}`,
  );
  return `**issue-mesh** ${formatState(reportedTask, nameOf)}${formatIssueStaysOpenNotice(reportedTask, defaultBranch)}\n\n<sub>${details.join(', ')}</sub>${failures.join('')}`;
}

/**
 * Formats the comment that tells a person about a failed task or its question. It mentions the person who asked for the
 * work, because a label does not subscribe them to the issue.
 */
export function formatNotice(reportedTask: ReportedTask): string {
  const { task } = reportedTask;
  const text = parsePullKey(task.key) === null ? formatState(reportedTask, null) : formatFollowUpFailure(task, null);
  const login = task.trigger?.by ?? '';
  const plan = task.plan === undefined ? '' : `\n\n---\n\n${sanitizeSummary(task.plan)}`;
  return `**issue-mesh** ${text}${plan}${/^[\w.-]+$/.test(login) && login !== 'ghost' ? `\n\n@${login}` : ''}`;
}

function formatIssueStaysOpenNotice({ pull, base = null }: ReportedTask, defaultBranch?: string): string {
  if (pull?.state !== 'merged' || base === null || base === defaultBranch) return '';
  return `\n\nIt is merged into \`${base.replaceAll('`', "'")}\`. Only a merge into the default branch closes an issue, so close this one when you are ready. Issues that it blocks do not wait for that.`;
}

function formatState({ task, pull }: ReportedTask, nameOf: WorkerNameLookup): string {
  const location = nameOf === null || task.worker === null ? '' : ` on ${sanitizeLine(nameOf(task.worker))}`;
  if (task.resolution?.state === 'taken') return 'stopped: a person has taken the work over.';
  switch (task.state) {
    case 'open':
      return task.waiting === null ? 'is looking for a PC.' : formatWaiting(task.id, task.waiting);
    case 'assigned':
      return `has been working${location} since ${formatWorkingSince(task)}`;
    case 'publishing':
      return `is publishing the result${location}.`;
    case 'newer':
      return 'is working on it with a newer version.';
    case 'done': {
      const resultRef = task.result?.pullRequest
        ? `#${task.result.pullRequest.number}`
        : `branch \`${task.result?.branch}\``;
      const continueHint = 'To continue it, put the label on again or comment `/peer`.';
      const stoppedNotice = pull?.isStopped === true ? `\n\nThe work on ${resultRef} was stopped. ${continueHint}` : '';
      return `is done${task.result?.verified === false ? ', but its checks fail' : ''}: ${resultRef}${stoppedNotice}`;
    }
    case 'failed':
      if (task.plan !== undefined && task.question !== null)
        return 'has a plan. To approve it, comment `/peer approve`. Any other comment that starts with `/peer` corrects it.';
      return task.question === null
        ? `failed: ${sanitizeLine(task.reason ?? '')}\n\n${formatRetryHint(task)}`
        : `asks: ${sanitizeLine(task.question)}\n\nTo answer, write a comment that starts with \`/peer\`.`;
    case 'cancelled':
      return 'stopped: the task was cancelled.';
  }
}

const formatRetryHint = ({ id, keptWork }: TaskJson): string =>
  keptWork?.finished === true
    ? `The work is finished and saved. Once the cause is removed, \`peer retry ${id.slice(0, 8)}\` publishes it.`
    : 'To try again, put the label on again or comment `/peer`.';

function formatWorkingSince({ attempts, history }: TaskJson): string {
  const start = `${attempts.at(-1)?.startedAt.slice(0, 16).replace('T', ' ')} UTC.`;
  return history.some(({ event }) => event === 'note')
    ? `${start} Its agent knows what people have said since.`
    : start;
}

function formatWaiting(id: string, waiting: NonNullable<TaskJson['waiting']>): string {
  const detailsHint = `\`peer task ${id.slice(0, 8)}\` says why`;
  if (waiting.type === 'unreachable') return `waits until more PCs are on: ${detailsHint}.`;
  const declineReasons = waiting.declined.map(({ why: reason }) => reason);
  const unmetRequirement = declineReasons.find((reason) => reason.code === 'requires');
  const requirementText = unmetRequirement === undefined ? '' : ` that offers ${unmetRequirement.missing.join(', ')}`;
  // Any reason other than `requires` and `no-capacity` comes from a peer that meets the task's requirements.
  const qualifiedPeerReasons = declineReasons.filter(({ code }) => code !== 'requires' && code !== 'no-capacity');
  if (qualifiedPeerReasons.length === 0 && unmetRequirement !== undefined) return `waits for a PC${requirementText}.`;
  if (qualifiedPeerReasons.length > 0 && qualifiedPeerReasons.every(({ code }) => code === 'busy'))
    return `waits for a free PC${requirementText}.`;
  return `waits, because no PC can take it now: ${detailsHint}.`;
}

const followUpGoals: Readonly<Record<PullEvent['kind'], string>> = {
  review: 'answer the review of',
  checks: 'fix the checks of',
  conflict: 'resolve the conflicts of',
};

/** Describes a failed follow-up. `branch` is the head branch, or null on the pull request itself. */
function formatFollowUpFailure({ id, key, question, reason }: TaskJson, branch: string | null): string {
  const pull = parsePullKey(key);
  if (pull === null) return '';
  const { number, event } = pull;
  const shortId = id.slice(0, 8);
  if (question !== null)
    return `asks about #${number}: ${sanitizeLine(question)}\n\nTo answer, run \`peer answer ${shortId} TEXT\`.`;
  const push = `push your own commit${branch === null ? '' : ` to \`${branch}\``}`;
  const manualAlternative = event.kind === 'review' ? 'write another review' : push;
  return `could not ${followUpGoals[event.kind]} #${number}: ${sanitizeLine(reason ?? '')}\n\nTo try again, run \`peer retry ${shortId}\`. Or ${manualAlternative}.`;
}

/** Sanitizes text into a single line without mentions, links or markup. */
const sanitizeLine = (text: string): string => sanitizeSummary(oneLine(text, 1_000)).replaceAll('\n', ' ');
