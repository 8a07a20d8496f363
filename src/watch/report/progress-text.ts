import { inlineCode, oneLine } from '../../base/lines.ts';
import { toQuote } from '../../forge/text/replies.ts';
import { sanitizePlan, sanitizeSummary } from '../../forge/text/summary.ts';
import type { Cause } from '../../protocol/causes.ts';
import { workMissingEvent } from '../../protocol/checkpoint.ts';
import { plainApproval } from '../../protocol/parts/orders.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { defaultTiming } from '../../protocol/timing.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { type PullEvent, parsePullKey } from '../../protocol/values/task-key.ts';
import { removesTests } from '../../view/concerns/head.ts';
import { listNoteTimes } from '../../view/concerns/unsettled-steps.ts';
import { isInParts } from '../../view/parts.ts';
import { countTries, findPendingMove, listMovedChecks } from '../../view/task/attempts.ts';
import { endTypeOf } from '../../view/task/end-type.ts';
import type { PullJson, TaskJson } from '../../view/task-json.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { mergeWaitText, polledReasonOf } from '../../view/text/merge/merge-text.ts';
import { adviseOnAgentWait, isSubstitute, modelsText } from '../../view/text/models/model-text.ts';
import { describeProposal } from '../../view/text/parts-text.ts';
import { needsPermission, permissionHint, permissionReason } from '../../view/text/permission-text.ts';
import { findAgentWait, isTakenOverSoon, needsUserAction } from '../../view/text/placement/wait-reason.ts';
import { isEnded, listLastActions, stuckText, unchangedText, wasStuck } from '../../view/text/task-text.ts';
import type { Work } from '../../view/work.ts';
import { awaitsOtherPc, lastMessageOf, needsFix } from '../../view/work.ts';
import { planHint, planIntro, planSeparator } from '../conversation/read/edited-plan.ts';

/** A task, with what the comments need from its record. */
export interface ReportedTask {
  /** Without its live progress, which changes every second. */
  readonly task: TaskJson;
  /** Absent or null means the default branch. */
  readonly base?: string | null;
  readonly answers?: Draft['answers'];
  /** The comment with the last reply. Null if that reply came from the web page or a terminal. */
  readonly replyCommentId?: number | null;
  /** Whether it carries out an approved plan. */
  readonly isApproved?: boolean;
  /** Whether its agent has an earlier description of the issue, because a stranger may have made the present one. */
  readonly hasUnreadEdit?: boolean | undefined;
  /** Whether its agent lacks a comment by the issue's author, who is a stranger. */
  readonly hasUnreadReply?: boolean | undefined;
  /** Stands for those texts. Absent if an older peer has made the task. */
  readonly unreadDigest?: string | undefined;
  /** What the agent has asked. `task` loses that when a person dismisses it. */
  readonly question?: string | null | undefined;
}

/** What a person has said on the page or in a terminal. */
export interface Answer {
  readonly text: string;
  readonly isApproval: boolean;
}

/** Maps a peer id to its PC name. Null in public repositories, where the comment must not reveal PC names. */
type WorkerNameLookup = ((peer: string) => string) | null;

/** Formats the progress comment as Markdown. `otherBase` is the base branch, unless that is the default one. */
export function formatProgress(work: Work, nameOf: WorkerNameLookup, otherBase: string | null = null): string {
  const { current, steps, costUsd, status, failures } = work;
  const models = modelsText(steps);
  const attemptCount = countTries(current);
  const details = [
    `task \`${shortTaskId(current.id)}\``,
    attemptCount > 1 && `${attemptCount} attempts`,
    models && sanitizeLine(models),
    costUsd && formatUsd(costUsd),
  ];
  const isOnPull = (step: TaskJson): boolean => parsePullKey(step.key) !== null;
  const hasResult = work.published !== null && work.current.resolution?.state !== 'taken';
  const published = [
    formatResult(work),
    ...failures.map((step) => (isOnPull(step) ? formatFollowUp(step) : formatState(step, null))),
  ];
  const paragraphs =
    status === 'merged' || status === 'closed'
      ? [formatEnd(work, otherBase)]
      : [...(hasResult && isEnded(current) ? [] : [formatState(current, nameOf)]), ...(hasResult ? published : [])];
  if (current.history.some(({ event }) => event === workMissingEvent))
    paragraphs.push('started again without the earlier work, because no PC with a copy could be reached.');
  const substitute = current.attempts.findLast(({ model }) => isSubstitute(current.model, model))?.model;
  if (substitute !== undefined)
    paragraphs.push(`has used the model ${inlineCode(substitute)} instead of ${inlineCode(current.model ?? '')}.`);
  const message = hasResult && lastMessageOf(work);
  const quote = message ? [`The agent’s last message:\n\n${toQuote(message)}`] : [];
  const text = [...paragraphs.map((paragraph) => `**issue-mesh** ${paragraph}`), ...quote].join('\n\n');
  return `${text}\n\n<sub>${details.filter(Boolean).join(', ')}</sub>`;
}

const referenceOf = ({ pull, published }: Work): string =>
  pull === null ? `branch \`${published?.result?.branch}\`` : `#${pull.number}`;

function formatEnd(work: Work, otherBase: string | null): string {
  if (work.status === 'closed') return `stopped: ${referenceOf(work)} was closed without a merge. ${restartHint}`;
  if (work.pull?.partial)
    return `finished part of this issue: ${referenceOf(work)} is merged. To start work on the rest, comment \`/peer\`.`;
  if (otherBase === null) return `is done: ${referenceOf(work)} is merged.`;
  return `is done: ${referenceOf(work)} is merged into ${inlineCode(otherBase)}.\n\nOnly a merge into the default branch closes an issue, so close this issue yourself when you are ready. Issues that depend on it can start without that.`;
}

function formatResult(work: Work): string {
  const { head, pull, current, failures, waitsFor } = work;
  const reference = referenceOf(work);
  const isDone = isEnded(current) && failures.length === 0 && waitsFor !== 'request' && !awaitsOtherPc(work);
  const state = isDone ? 'has a result' : 'has pushed changes';
  const problem =
    head && needsFix(work)
      ? `, but ${removesTests(head) ? 'the change removes tests' : 'the checks fail'}`
      : pull?.checks === 'failed' && ', but CI fails';
  return [
    `${state}${problem || ''}: ${reference}`,
    head?.verdict === 'unchecked' && 'The latest commit has not been tested by issue-mesh.',
    awaitsOtherPc(work) && 'Another PC must still test the latest commit.',
    pull?.requestWaiting && 'A requested change is waiting for an agent.',
    waitsFor === 'review' && pull && formatMergeWait(pull),
    pull?.stopped && `The work on ${reference} was stopped. To continue it, comment \`/peer\` or re-add the label.`,
  ]
    .filter(Boolean)
    .join('\n\n');
}

/** Names only the waits that last and that the forge does not show itself, because each change edits the comment. */
function formatMergeWait(pull: PullJson): string | null {
  const type = polledReasonOf(pull);
  const isNews = type !== null && rowOf(type).comment === 'always';
  return isNews ? `The merge ${sanitizeLine(mergeWaitText(pull) ?? '')}.` : null;
}

/**
 * Formats the comment that tells a person about a failed task or its question. It mentions the person who asked for the
 * work, because a label does not subscribe them to the issue.
 */
export function formatNotice(task: TaskJson): string {
  return `**issue-mesh** ${formatProblem(task)}${formatLastActions(task)}${formatProposal(task)}\n\n${formatHint(task)}${formatPlan(task)}${formatMention(task.trigger?.by)}`;
}

/** Formats the comment with the last message of an agent that has changed nothing. */
export const formatFindings = (task: TaskJson): string =>
  `**issue-mesh** made no changes. The agent says:\n\n${toQuote(task.summary ?? '')}${formatMention(task.trigger?.by)}`;

export function formatMention(login: string | null | undefined): string {
  return login && /^[\w.-]+$/.test(login) && login !== 'ghost' ? `\n\n@${login}` : '';
}

function formatAnswer({ text, isApproval }: Answer): string {
  const heading = `${isApproval ? 'Approved' : 'Answered'} on the web page or in a terminal`;
  return isApproval && text === plainApproval ? `**${heading}.**` : `**${heading}:**\n\n${toQuote(text)}`;
}

/** What a notice says once the work has gone on, or has ended. */
export function formatPastNotice(task: TaskJson, answer: Answer | null): string {
  const heading = answer === null ? '**No action is needed anymore.**' : formatAnswer(answer);
  return `${heading}\n\nOriginal message: **issue-mesh** ${formatProblem(task)}${formatPlan(task)}`;
}

function formatLastActions(task: TaskJson): string {
  const items = listLastActions(task).map((text) => `- ${sanitizeLine(text)}`);
  if (items.length === 0) return '';
  const advice = wasStuck(task) ? `\n\n${stuckText} To add one, comment \`/peer retry\` followed by your hint.` : '';
  return `\n\nThe agent’s last actions:\n\n${items.join('\n')}${advice}`;
}

const formatProposal = ({ parts, costUsd }: TaskJson): string =>
  parts === undefined
    ? ''
    : `\n\n${describeProposal(parts, costUsd)
        .map((sentence) => `- ${sentence.replaceAll('$', '\\$')}`)
        .join('\n')}`;

const formatPlan = ({ plan }: TaskJson): string => (plan === undefined ? '' : planSeparator + sanitizePlan(plan));

function formatProblem(task: TaskJson): string {
  const { plan, question, summary, reason } = task;
  if (plan !== undefined) return planIntro;
  if (question !== null) return ['asks:', toQuote(summary ?? question), unchangedText(task) ?? []].flat().join('\n\n');
  return `${nameFailure(task)}: ${needsPermission(task) ? `${permissionReason}.` : sanitizeLine(reason ?? '')}`;
}

function nameFailure(task: TaskJson): string {
  if (needsPermission(task)) return 'waits for a permission';
  const pull = parsePullKey(task.key);
  return pull === null ? 'failed' : `could not ${followUpGoals[pull.event.kind]} #${pull.number}`;
}

const unreadEditText =
  'This issue was edited after the work was requested, possibly by somebody without write access, so the agent has the earlier description. To pass the new text on, quote it in a `/peer` comment.';
const unreadReplyText =
  'The author of this issue has no write access, so the agent does not get their later comments. To pass one on, quote it in a `/peer` comment.';

/** Returns a paragraph for each kind of text that the agent lacks. */
export const listUnreadTexts = (task: ReportedTask | undefined): readonly string[] => [
  ...(task?.hasUnreadEdit ? [unreadEditText] : []),
  ...(task?.hasUnreadReply ? [unreadReplyText] : []),
];

const restartHint = 'To try again, comment `/peer` or re-add the label.';

/** The comment stays on the issue long after the work is deleted. */
const keptFor = `${defaultTiming.savedWorkRetentionMs / (24 * 3_600_000)} days`;

function formatHint(task: TaskJson): string {
  const { id, key, plan, question, keptWork, continues, trigger } = task;
  if (needsPermission(task)) return `${permissionHint(task)} A comment cannot give this permission.`;
  const shortId = shortTaskId(id);
  const kind = parsePullKey(key)?.event.kind;
  if (plan !== undefined) return planHint;
  if (question !== null)
    return trigger
      ? 'If this comment mentions you, answer in an ordinary comment. Anyone else must start the answer with `/peer`.'
      : 'To answer, write a comment that starts with `/peer`.';
  const retry = `comment \`/peer retry\` or run \`peer retry ${shortId}\``;
  if (endTypeOf(task) === 'withdrawal')
    return `The earlier work is saved for ${keptFor}. To continue it, comment \`/peer\` followed by your instructions.`;
  if (endTypeOf(task) === 'pull-ended')
    return `To get the saved work, run \`peer checkout ${shortId}\` within ${keptFor}.`;
  if (keptWork?.finished)
    return `The work is finished, and saved for ${keptFor}. Once the cause is gone, a retry publishes it: ${retry}.`;
  if (continues === undefined && kind === undefined)
    return `To try again from any saved work, ${retry}. To start from scratch, comment \`/peer stop\`, and then \`/peer\`.`;
  const alternative = kind === 'checks' || kind === 'conflict' ? 'push your own commit' : 'ask for another change';
  return `To try again from any saved work, ${retry}. You can also ${alternative}.`;
}

/** A follow-up's notice is on the pull request, so the issue only points there. */
function formatFollowUp(task: TaskJson): string {
  const pull = `#${parsePullKey(task.key)?.number}`;
  return task.question === null ? `${nameFailure(task)}: see the comment on ${pull}.` : `has a question on ${pull}.`;
}

function formatState(task: TaskJson, nameOf: WorkerNameLookup): string {
  const location = nameOf === null || task.worker === null ? '' : ` on ${sanitizeLine(nameOf(task.worker))}`;
  if (task.resolution?.state === 'taken') return 'stopped, because someone took over the work.';
  if (isInParts(task)) return 'has split this issue into parts: see below.';
  if (endTypeOf(task) === 'parent-stopped') return `stopped, together with the parent issue #${task.part?.parent}.`;
  if (endTypeOf(task) === 'model-changed' && !task.dismissed)
    return 'is changing the model. If the work does not continue, repeat your command.';
  if (task.afterParts && task.result?.nothingToDo) return 'is done: see below.';
  const pull = parsePullKey(task.key);
  const goal = pull === null ? '' : ` to ${followUpGoals[pull.event.kind]} #${pull.number}`;
  const moveText = formatMove(task, nameOf);
  switch (task.state) {
    case 'open':
      if (moveText !== null) return `is waiting for another PC to test the change. ${moveText}`;
      return task.waiting === null ? 'is looking for a PC.' : formatWaiting(task.id, task.waiting);
    case 'assigned':
      if (moveText !== null) return `is testing the change${location}. ${moveText}`;
      return `has been working${location}${goal} since ${formatWorkingSince(task)}`;
    case 'publishing':
      return `is publishing the result${location}.`;
    case 'newer':
      return 'is working on this issue on a PC with a newer version.';
    case 'done':
      return task.result?.nothingToDo
        ? `made no changes${task.summary ? ': see below' : ''}. To continue, comment \`/peer\` followed by your instructions.`
        : 'is done.';
    case 'failed':
      if (task.dismissed) return `stopped. ${restartHint}`;
      if (task.question === null) return `${nameFailure(task)}: see below.`;
      return task.plan === undefined ? 'has a question: see below.' : 'has a plan: see below.';
    case 'cancelled':
      return 'stopped: the task was cancelled.';
  }
}

/** Leaves out the error, which may show paths of the PC. */
function formatMove(task: TaskJson, nameOf: WorkerNameLookup): string | null {
  const move = findPendingMove(task);
  const [check] = move === undefined ? [] : listMovedChecks(move);
  if (move === undefined || check === undefined) return null;
  const place = nameOf === null ? 'the previous PC' : sanitizeLine(nameOf(move.worker));
  return `${inlineCode(check.name)} does not pass on ${place}, even without the change.`;
}

function formatWorkingSince(task: TaskJson): string {
  const start = `${formatUtc(task.attempts.at(-1)?.startedAt ?? '')}.`;
  return listNoteTimes(task).length > 0 ? `${start} The agent has received the comments posted since then.` : start;
}

function formatWaiting(id: string, waiting: NonNullable<TaskJson['waiting']>): string {
  const detailsHint = `For details, run \`peer task ${shortTaskId(id)}\`.`;
  if (waiting.type === 'unreachable')
    return isTakenOverSoon(waiting)
      ? 'is waiting for a free PC.'
      : `is waiting for more PCs to come online. ${detailsHint}`;
  const declineReasons = waiting.declined.map(({ why: reason }) => reason);
  if (declineReasons.some(({ code }) => code === 'work-elsewhere'))
    return `is waiting for the PC that has the saved work. ${detailsHint}`;
  const agentWait = findAgentWait(waiting);
  if (agentWait !== null) {
    const { causes, until } = agentWait;
    const advice = causes.map((why) => adviseOnAgentWait(why, (model) => `comment \`/peer retry --model ${model}\``));
    return `is waiting${until === null ? '' : ` until ${formatUtc(until)}`}, because ${describeAgentWait(causes)}. ${advice.join(' ')}`;
  }
  const unmetRequirement = declineReasons.find((reason) => reason.code === 'requires');
  const requirementText = unmetRequirement === undefined ? '' : ` that offers ${unmetRequirement.missing.join(', ')}`;
  // Any reason other than `requires` and `no-capacity` comes from a peer that meets the task's requirements.
  const qualifiedPeerReasons = declineReasons.filter(({ code }) => code !== 'requires' && code !== 'no-capacity');
  if (qualifiedPeerReasons.length === 0 && unmetRequirement !== undefined)
    return `is waiting for a PC${requirementText}.`;
  if (qualifiedPeerReasons.some(({ code }) => code === 'busy') && !qualifiedPeerReasons.some(needsUserAction))
    return `is waiting for a free PC${requirementText}.`;
  return `is waiting, because no PC can take the task right now. ${detailsHint}`;
}

/** The issue may be public, so the text has no PC's name, no amount and no message of the API. */
export const describeAgentWait = (causes: readonly Cause[]): string => causes.map(describeAgentCause).join(', and ');

function describeAgentCause(cause: Cause): string {
  switch (cause.code) {
    case 'model-limit':
      if (cause.needsCredits) return `the subscription on a PC does not include ${inlineCode(cause.family)}`;
      return `the usage limit for ${inlineCode(cause.family)} is reached`;
    case 'api-down':
      return 'the model’s API has failed on a PC';
    case 'off-hours':
      return 'a PC is outside its working hours';
    case 'daily-budget':
      return 'a PC has spent its daily budget';
    case 'mesh-budget':
      return 'the mesh has spent its daily budget';
    default:
      return 'a PC has reached its usage limit';
  }
}

const formatUtc = (isoTime: string): string => `${isoTime.slice(0, 16).replace('T', ' ')} UTC`;

const followUpGoals: Readonly<Record<PullEvent['kind'], string>> = {
  review: 'answer the comments on',
  checks: 'fix the checks of',
  conflict: 'resolve the conflicts of',
  recheck: 'recheck',
};

/** Sanitizes text into a single line without mentions or HTML. */
const sanitizeLine = (text: string): string => sanitizeSummary(oneLine(text, 1_000)).replaceAll('\n', ' ');
