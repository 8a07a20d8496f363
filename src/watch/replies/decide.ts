/**
 * Decides what a reply becomes. A comment on an issue, a comment on its pull request, `peer answer`, `peer retry` and
 * the web page all come here, as a `PersonReply` (see `reply.ts`). The state of the work decides, and the channel only
 * in the named cases below. This file is pure.
 *
 * A comment on an issue whose pull request is open has the channel `pull`, unless it answers the issue's own question.
 * `/peer stop` and `/peer merge` in a comment are commands, and no replies.
 *
 * The named cases:
 *
 * - A terminal gets a refusal at once where a comment makes do: a retry of a working agent, or an approval without a plan.
 * - Without saved work, `peer retry` repeats the task with its options. A comment starts from nothing.
 * - A closed issue takes no comment, but `peer answer` and `peer retry` still work.
 * - The budget of a retry is the same as before in a terminal, the watch's for a comment on an issue, and what is left of
 *   the pull request's for a comment there. The callers put it into `options`.
 * - If the forge cannot be read, a terminal goes on with the earlier text, and a comment waits for the next poll.
 */

import { orderOf } from '../../protocol/parts/orders.ts';
import { isTerminal } from '../../protocol/state.ts';
import { findPlan, isApproval, planLengthOf } from '../../protocol/task/plan.ts';
import type { ContinuedBranch } from '../../protocol/task/source.ts';
import { existingBranchOf, handoverOf } from '../../protocol/task/source.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { isAboutPlan } from '../tasks/issue-rounds.ts';
import type { KnownTask } from '../tasks/known-task.ts';
import type { PlainRefusal, ReplyRefusal } from './refusals.ts';
import type { PersonReply } from './reply.ts';
import type { WorkState } from './work-state.ts';

export type ReplyDecision =
  /** The task is open, and its agent gets the words. */
  | { readonly type: 'note'; readonly task: KnownTask }
  | NextRound
  /** A new task adds to the published branch. */
  | { readonly type: 'branch'; readonly work: WorkState; readonly continues: ContinuedBranch }
  /** The same for the comments on a pull request. The task continues the saved work of `resumes`. */
  | { readonly type: 'follow-up'; readonly resumes: KnownTask | null }
  /** The issue's parts go on, and their agents get the words. */
  | { readonly type: 'resume-parts'; readonly task: KnownTask; readonly plan: string }
  /** The work starts from nothing. It admits what strangers have written since, unless it only `repeats` a task. */
  | { readonly type: 'new-start'; readonly repeats: KnownTask | null }
  | { readonly type: 'refusal'; readonly refusal: ReplyRefusal };

/** The ended task runs again. After a failure or a question, it continues its saved work. */
export interface NextRound {
  readonly type: 'next-round';
  readonly task: KnownTask;
  /** The words for the agent, or an empty text. */
  readonly text: string;
  /** The question that the reply answers. */
  readonly question: string | null;
  /** Set if the agent is to carry out its plan. Any other reply to a plan gets a new plan. */
  readonly approval?: 'plan' | 'parts';
  /** The plan as a person has edited it in the mesh's comment. It replaces the agent's. */
  readonly editedPlan?: string | undefined;
}

const refuse = (type: PlainRefusal): ReplyDecision => ({ type: 'refusal', refusal: { type } });

/** `work` is null if the issue or pull request has no task that the reply could continue. The first rule that fits decides. */
export function decideReply(work: WorkState | null, reply: PersonReply): ReplyDecision {
  const { channel, loneCommand } = reply;
  if (work === null)
    return channel === 'pull' ? { type: 'follow-up', resumes: null } : { type: 'new-start', repeats: null };

  // 1. A command is never a prompt: `peer answer 7 '/peer merge'` is refused, and names the right command.
  if (loneCommand)
    return { type: 'refusal', refusal: { type: 'lone-command', command: loneCommand, task: work.named.task.id } };

  // 2. An issue that is built in parts has no agent of its own.
  const forParts = channel === 'terminal' ? decideForParts(work, reply) : null;
  if (forParts !== null) return forParts;

  // 3. A working agent gets the words as a note.
  const task = findTarget(work, reply);
  if (reply.isDuringTask) return isTerminal(task.state) ? refuse('just-ended') : { type: 'note', task };
  if (channel === 'terminal' && approves(work, reply)) return approvePlan(work, reply);
  if (channel === 'terminal' && addsToBranch(work, reply) && work.tasks.length === 0) return refuse('only-tested');
  if (channel === 'terminal' && !isTerminal(task.state))
    return hasOnlyWords(reply) ? { type: 'note', task } : refuse('not-ended');

  // 4. On an issue, the work starts from nothing if there is nothing to continue.
  if (channel === 'issue' && work.issue?.isClosed) return refuse('issue-closed');
  if (channel === 'issue' && startsFromNothing(work, reply))
    return { type: 'new-start', repeats: reply.intent === 'retry' ? task : null };

  // 5. A plan that waits is carried out after an approval.
  if (channel === 'issue' && approves(work, reply) && isAsking(work, task) && isAboutPlan(task))
    return approvePlan(work, reply);

  // 6. Published work gets more commits on its branch.
  if (channel === 'pull' && !reply.isBare) return { type: 'follow-up', resumes: canBeResumed(task) ? task : null };
  const forBranch = channel === 'terminal' ? decideForBranch(work, task, reply) : null;
  if (forBranch !== null) return forBranch;

  // 7. Otherwise the task has failed or asked, or a terminal repeats it. Its next round gets the words.
  return nextRound(work, task, reply);
}

/** A comment follows on one task. In a terminal, any task of the work stands for its newest, or for its last ended round. */
function findTarget(work: WorkState, reply: PersonReply): KnownTask {
  const { named, last, newest } = work;
  if (reply.channel !== 'terminal') return named;
  return addsToBranch(work, reply) || (reply.text !== '' && !isTerminal(newest.state)) ? newest : last;
}

/** `peer answer` adds to published work. So does `peer retry` of a draft, whose checks fail. */
function addsToBranch({ last, openBranch }: WorkState, { intent, text }: PersonReply): boolean {
  // A recheck has no agent, so words for it go to the work that it checks.
  if (isRecheck(last.task.body)) return text !== '';
  const { phase } = last.state;
  return intent === 'request' || (phase.name === 'done' && phase.result.verified === false && openBranch !== null);
}

/** A running task cannot get another model or budget. */
const hasOnlyWords = ({ text, options: { allowWorkflows, model, budgetUsd, timeoutMs } = {} }: PersonReply): boolean =>
  text !== '' && !allowWorkflows && (model ?? budgetUsd ?? timeoutMs) === undefined;

function decideForParts(work: WorkState, reply: PersonReply): ReplyDecision | null {
  const { task, state } = approves(work, reply) ? work.named : work.last;
  const order = orderOf(task.body, state);
  if (order === null) return reply.text !== '' && task.body.order !== undefined ? refuse('approval-withdrawn') : null;
  if (approves(work, reply)) return null;
  return isTerminal(state) ? { type: 'resume-parts', task: work.last, plan: order.plan } : refuse('order-unread');
}

/** Only a task that has failed or asked has saved work, and a stop or a dismissal gives that up. */
function startsFromNothing({ named, watch, issue }: WorkState, { intent, followsStop }: PersonReply): boolean {
  const { task, state, resolution, pull } = named;
  if (state.phase.name !== 'failed' || resolution !== null || followsStop) return true;
  const isLabel = intent === 'label' || intent === 'plan-label';
  // Any comment answers an open question.
  if (state.phase.question !== undefined && !isLabel && (pull?.state ?? 'open') === 'open') return false;
  // The saved work does not fit a new plan, a branch whose pull request has ended, a new text, or another base.
  if (intent === 'plan-label' || existingBranchOf(task.body) !== null) return true;
  if (intent === 'label' && (isAboutPlan(named) || issue?.isRewritten)) return true;
  const { source, base } = task.body;
  return source.type === 'issue' && source.trigger !== undefined && base !== (watch?.base ?? null);
}

/** In a terminal, the single word "approve" is an approval too, provided that a plan waits. */
const approves = ({ last }: WorkState, { channel, intent, text }: PersonReply): boolean =>
  intent === 'approve' ||
  (channel === 'terminal' && intent === 'request' && isApproval(text) && planLengthOf(last.state) !== null);

function approvePlan(work: WorkState, { text }: PersonReply): ReplyDecision {
  const { named: task, isPlanInParts, issue } = work;
  if (!isAsking(work, task) || findPlan(task) === null) return refuse('no-plan');
  const edit = issue?.editedPlan;
  // An edit of the plan is never dropped in silence.
  if (edit && !edit.isTrusted) return refuse('plan-editor-unknown');
  if (edit && isPlanInParts) return refuse('parts-edited');
  const approval = isPlanInParts ? 'parts' : 'plan';
  return { type: 'next-round', task, text, question: questionOf(task), approval, editedPlan: edit?.text };
}

/** A person's commits stay with their own task. */
const canBeResumed = ({ task, state, resolution }: KnownTask): boolean =>
  state.phase.name === 'failed' && resolution === null && handoverOf(task.body) === null;

function decideForBranch(
  work: WorkState,
  { task, state: { phase } }: KnownTask,
  reply: PersonReply,
): ReplyDecision | null {
  if (phase.name !== 'done') return null;
  if (addsToBranch(work, reply) && !phase.result.nothingToDo) {
    if (work.openBranch === null) return refuse('no-branch');
    const { testProblem } = phase.result;
    const testsFirst = reply.text === '' && testProblem !== undefined && testProblem.code !== 'removed';
    return { type: 'branch', work, continues: { ...work.openBranch, ...(testsFirst && { testsFirst }) } };
  }
  // Repeating the task would leave a person's commits behind.
  const leavesCommits = task.body.source.type !== 'pull' && work.hasPersonsCommits;
  return leavesCommits ? { type: 'refusal', refusal: { type: 'persons-commits', task: task.id } } : null;
}

/** The words of a bare command, such as `/peer continue`, count only as an answer. `/peer approve` then says yes. */
function nextRound(work: WorkState, task: KnownTask, { intent, text: words, isBare }: PersonReply): NextRound {
  if (!isAsking(work, task)) return { type: 'next-round', task, text: isBare ? '' : words, question: null };
  const text = words || (intent === 'approve' ? 'Yes.' : '');
  const edit = work.issue?.editedPlan;
  const editedPlan = edit?.isTrusted ? edit.text : undefined;
  return { type: 'next-round', task, text, question: text === '' ? null : questionOf(task), editedPlan };
}

const isAsking = ({ asking }: WorkState, { task }: KnownTask): boolean => asking.includes(task.id);

const questionOf = ({ state: { phase } }: KnownTask): string | null =>
  (phase.name === 'failed' && phase.question) || null;
