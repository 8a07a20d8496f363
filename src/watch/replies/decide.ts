/** Decides what a reply becomes, wherever it was typed. This file is pure. */
import { orderOf } from '../../protocol/parts/orders.ts';
import { isTerminal } from '../../protocol/state.ts';
import { findPlan, planLengthOf } from '../../protocol/task/plan.ts';
import { type ContinuedBranch, existingBranchOf, handoverOf } from '../../protocol/task/source.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { isAboutPlan } from '../tasks/issue-rounds.ts';
import type { KnownTask } from '../tasks/known-task.ts';
import type { PlainRefusal, ReplyRefusal } from './refusals.ts';
import { type PersonReply, saysApprove } from './reply.ts';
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
  /** The work starts from nothing, with the issue as it is now. */
  | { readonly type: 'new-start' }
  | { readonly type: 'refusal'; readonly refusal: ReplyRefusal };

/** The ended task runs again. After a failure or a question, it continues its saved work. */
export interface NextRound {
  readonly type: 'next-round';
  readonly task: KnownTask;
  /** The words for the agent, or an empty text. */
  readonly text: string;
  /** The question that the reply answers. */
  readonly question: string | null;
  readonly approval?: 'plan' | 'parts';
}

const refuse = (type: PlainRefusal): ReplyDecision => ({ type: 'refusal', refusal: { type } });

export function decideReply(work: WorkState | null, reply: PersonReply): ReplyDecision {
  if (work === null) return reply.channel === 'pull' ? { type: 'follow-up', resumes: null } : { type: 'new-start' };
  const { named, last } = work;
  if (reply.isDuringTask) return isTerminal(named.state) ? refuse('just-ended') : { type: 'note', task: named };
  if (work.issue?.isClosed) return refuse('issue-closed');
  if (reply.channel === 'issue')
    return startsFromNothing(work, reply) ? { type: 'new-start' } : answerIssue(work, reply);
  if (reply.channel === 'pull')
    return reply.isBare
      ? nextRound(work, named, reply)
      : { type: 'follow-up', resumes: canBeResumed(named) ? named : null };
  const approves = reply.intent === 'approve' || (saysApprove(reply) && planLengthOf(last.state) !== null);
  const target = approves ? named : last;
  const order = orderOf(target.task.body, target.state);
  if (reply.text !== '' && target.task.body.order !== undefined && order === null) return refuse('approval-withdrawn');
  if (approves) return approvePlan(work, reply);
  if (order !== null)
    return isTerminal(last.state) ? { type: 'resume-parts', task: last, plan: order.plan } : refuse('order-unread');
  return goOn(work, reply);
}

function startsFromNothing({ named, watch, issue }: WorkState, { intent, followsStop }: PersonReply): boolean {
  const { task, state, resolution, pull } = named;
  if (state.phase.name !== 'failed' || resolution !== null || followsStop) return true;
  const isLabel = intent === 'label' || intent === 'plan-label';
  if (state.phase.question !== undefined && !isLabel && (pull?.state ?? 'open') === 'open') return false;
  if (intent === 'plan-label' || existingBranchOf(task.body) !== null) return true;
  if (intent === 'label' && (isAboutPlan(named) || issue?.isRewritten)) return true;
  const { source, base } = task.body;
  return source.type === 'issue' && source.trigger !== undefined && base !== (watch?.base ?? null);
}

const answerIssue = (work: WorkState, reply: PersonReply): ReplyDecision =>
  reply.intent === 'approve' && work.asking.length > 0 && isAboutPlan(work.named)
    ? approvePlan(work, reply)
    : nextRound(work, work.named, reply);

function approvePlan(work: WorkState, reply: PersonReply): ReplyDecision {
  const { named, asking, isPlanInParts } = work;
  if (!asking.includes(named.task.id) || findPlan(named) === null) return refuse('no-plan');
  const question = questionOf(named);
  return { type: 'next-round', task: named, text: reply.text, question, approval: isPlanInParts ? 'parts' : 'plan' };
}

function goOn(work: WorkState, reply: PersonReply): ReplyDecision {
  const { last, newest, openBranch, tasks } = work;
  const hasText = reply.text !== '';
  const isDraft = last.state.phase.name === 'done' && last.state.phase.result.verified === false;
  // A recheck has no agent, so words for it go to the work that it checks.
  const addsToWork = isRecheck(last.task.body)
    ? hasText
    : reply.intent === 'request' || (isDraft && openBranch !== null);
  if (addsToWork && tasks.length === 0) return refuse('only-tested');
  const task = addsToWork || (hasText && !isTerminal(newest.state)) ? newest : last;
  const { phase } = task.state;
  if (!isTerminal(task.state)) {
    const { allowWorkflows, model, budgetUsd, timeoutMs } = reply.options ?? {};
    const hasOptions = allowWorkflows || (model ?? budgetUsd ?? timeoutMs) !== undefined;
    return hasText && !hasOptions ? { type: 'note', task } : refuse('not-ended');
  }
  if (addsToWork && phase.name === 'done' && !phase.result.nothingToDo) {
    if (openBranch === null) return refuse('no-branch');
    const { testProblem } = phase.result;
    const testsFirst = !hasText && testProblem !== undefined && testProblem.code !== 'removed';
    return { type: 'branch', work, continues: { ...openBranch, ...(testsFirst && { testsFirst }) } };
  }
  if (phase.name === 'done' && task.task.body.source.type !== 'pull' && work.hasPersonsCommits)
    return { type: 'refusal', refusal: { type: 'persons-commits', task: task.task.id } };
  return nextRound(work, task, reply);
}

/** A person's commits stay with their own task. */
const canBeResumed = ({ task, state, resolution }: KnownTask): boolean =>
  state.phase.name === 'failed' && resolution === null && handoverOf(task.body) === null;

const questionOf = ({ state: { phase } }: KnownTask): string | null =>
  (phase.name === 'failed' && phase.question) || null;

function nextRound({ asking }: WorkState, task: KnownTask, reply: PersonReply): NextRound {
  const isAsking = asking.includes(task.task.id);
  const text = reply.isBare && !isAsking ? '' : reply.text;
  return { type: 'next-round', task, text, question: isAsking && text !== '' ? questionOf(task) : null };
}
