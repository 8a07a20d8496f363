import { randomBytes, randomUUID } from 'node:crypto';
import type { z } from 'zod';
import { makesParts, orderOf } from '../../../protocol/parts/orders.ts';
import { draftOf } from '../../../protocol/record.ts';
import { isTerminal, priorityOf } from '../../../protocol/state.ts';
import { withConversation } from '../../../protocol/task/conversation.ts';
import { type Draft, withEarlierWork } from '../../../protocol/task/draft.ts';
import { findPlan, findSummary, isApproval, planLengthOf } from '../../../protocol/task/plan.ts';
import { type ContinuedBranch, handoverOf } from '../../../protocol/task/source.ts';
import { shortTaskId, type TaskId, wallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { isRecheck, promptKey } from '../../../protocol/values/task-key.ts';
import { warnAboutRepeating } from '../../../view/follow-ups.ts';
import { applyRetry, type RetryCommand } from '../../core/requests/next-round.ts';
import type { Reply, TaskView } from '../../core/step/io.ts';
import type { PeerService } from '../../service.ts';
import { ControlError } from '../errors.ts';
import { foundTaskJson } from '../json.ts';
import type { retryRequestSchema } from '../schemas.ts';
import { findLineage, findRoundToRetry, type Lineage } from './lineage.ts';
import { followOrder, sendOrder } from './parts.ts';
import { requireWithinReach } from './remote-work.ts';
import type { NoteSentReply } from './submission.ts';

type RetryRequest = z.output<typeof retryRequestSchema>;

/** A draft with its conversation as it is now, and what the user should know about that. */
export interface Reread {
  readonly draft: Draft;
  readonly notices: readonly string[];
}

/** Reads a conversation from the forge again. If that fails, the draft has the last text. */
export interface ConversationReader {
  /** For the next round of an ended task. */
  forRetry(last: TaskView): Promise<Reread>;
  /** For more work on the branch to which `last` has published. */
  forBranch(draft: Draft, last: TaskView): Promise<Reread>;
  /** Adds the closed pull requests of an issue that starts from nothing. */
  forRestart(draft: Draft): Promise<Reread>;
}

export interface RetryResult {
  readonly reply: Reply | NoteSentReply;
  /** Notices for the user. */
  readonly notices?: readonly string[];
}

/**
 * Lets the work go on, in whatever state it is (B4 in docs/internals/glossary.md):
 *
 * - An open task gets the user's text as a note.
 * - A failed task gets its next round, which continues the saved work. So does a task that has only answered.
 * - Published work gets a round on the same branch. Only a retry of work that is no draft repeats it on a new branch.
 * - The parts of an issue are resumed, and their agents get the text.
 */
export async function retryTask(
  service: PeerService,
  named: TaskView,
  request: RetryRequest,
  reader?: ConversationReader,
): Promise<RetryResult> {
  const found = findRoundToRetry(service.view(), followOrder(service.view(), named));
  const { answer, words, allowWorkflows, model, budgetUsd, timeoutMs } = request;
  const approve = request.approve || (isApproval(answer ?? '') && planLengthOf(found.state) !== null);
  const text = words ?? answer;
  const { task: target, state: targetState } = approve ? named : found;
  if (text !== undefined && target.body.order !== undefined && orderOf(target.body, targetState) === null)
    return { reply: { type: 'refused', reason: withdrawnReason } };
  // An approval is for the plan that the user has read, not for a newer one.
  if (approve) {
    const inParts = makesParts(named.task.body, findPlan(named), service.view().watches());
    const approval = { ...request, approve, ...(inParts && { inParts }) };
    return startNextRound(service, named, approval, reader);
  }
  const orderReply = await sendOrder(service, found, 'resume', text);
  if (orderReply !== null) return { reply: orderReply };
  const lineage = findLineage(service.view(), found);
  const { newest, openBranch } = lineage;
  const isDraft = found.state.phase.name === 'done' && found.state.phase.result.verified === false;
  // A recheck has no agent, so words for it go to the work that it checks.
  const goesOn = isRecheck(found.task.body)
    ? text !== undefined
    : answer !== undefined || (isDraft && openBranch !== null);
  if (goesOn && lineage.tasks.length === 0) return { reply: { type: 'refused', reason: onlyTestedReason } };
  const view = goesOn || (text !== undefined && !isTerminal(newest.state)) ? newest : found;
  const { task, state } = view;
  if (!isTerminal(state)) {
    if (text === undefined || allowWorkflows || (model ?? budgetUsd ?? timeoutMs) !== undefined)
      throw new ControlError('conflict', 'the task has not ended: there is nothing to retry');
    const reply = await sendNote(service, task.id, text);
    if (reply !== null) return { reply };
    throw new ControlError('conflict', 'the task has just ended: try again');
  }
  if (goesOn && state.phase.name === 'done' && !state.phase.result.nothingToDo) {
    if (openBranch === null) return { reply: { type: 'refused', reason: noBranchReason } };
    const { testProblem } = state.phase.result;
    const testsFirst = text === undefined && testProblem !== undefined && testProblem.code !== 'removed';
    return continueBranch(service, lineage, { ...openBranch, ...(testsFirst && { testsFirst }) }, request, reader);
  }
  if (state.phase.name === 'done' && task.body.source.type !== 'pull' && hasUnmergedWorkOfPerson(lineage)) {
    const hint = `\`peer answer ${shortTaskId(task.id)} TEXT\` adds to it`;
    return { reply: { type: 'refused', reason: `it builds on your own work, so it cannot start afresh: ${hint}` } };
  }
  // The core accepts one `answer` for each question, even if two arrive at once.
  const json = foundTaskJson(service.view(), { type: 'found', view });
  const { answer: _, ...options } = request;
  const isAnswer = answer !== undefined && json.question !== null && json.retriedAs === null;
  const command = isAnswer ? request : { ...options, ...(text !== undefined && { words: text }) };
  const warning = warnAboutRepeating(json);
  const { reply, notices } = await startNextRound(service, view, command, reader);
  return { reply, notices: reply.type === 'submitted' && warning !== null ? [...notices, warning] : notices };
}

async function startNextRound(
  service: PeerService,
  last: TaskView,
  options: Omit<RetryCommand, 'type' | 'task'>,
  reader?: ConversationReader,
): Promise<Required<RetryResult>> {
  const { draft, notices = [] } = (await reader?.forRetry(last)) ?? {};
  const reply = await service.sendCommand({ type: 'retry', task: last.task.id, ...options, ...(draft && { draft }) });
  return { reply, notices: reply.type === 'submitted' ? notices : [] };
}

const hasUnmergedWorkOfPerson = ({ tasks, openBranch }: Lineage): boolean =>
  openBranch !== null && (openBranch.adopted === true || tasks.some(({ task }) => handoverOf(task.body) !== null));

const withdrawnReason = 'its approval was withdrawn: comment `/peer` and your words on the issue, to get a new plan';
const onlyTestedReason = 'no agent has worked on this pull request yet: comment `/peer` and your request on it';
const noBranchReason = 'its work was merged or closed, or its branch is in a fork: submit a new task';

async function continueBranch(
  service: PeerService,
  { tasks, newest }: Lineage,
  continues: ContinuedBranch,
  request: RetryRequest,
  reader?: ConversationReader,
): Promise<RetryResult> {
  const origin = tasks.findLast(({ task }) => task.body.source.type !== 'pull');
  // The published work has dealt with the earlier answers.
  const { answers: _, ...earlierDraft } = origin ? draftOf(origin.task) : toPromptDraft(newest, continues);
  const priority = priorityOf(earlierDraft, (origin ?? newest).state);
  const onBranch = withConversation(withEarlierWork({ ...earlierDraft, priority }, { continues }), {
    resumes: undefined,
    lastFailure: undefined,
  });
  const { draft: current = onBranch, notices = [] } = (await reader?.forBranch(onBranch, newest)) ?? {};
  const draft = applyRetry(current, { ...request, task: newest.task.id }, { message: findSummary(newest) });
  const reply = await service.sendCommand({ type: 'submit', draft, again: true });
  if (reply.type !== 'existing') return { reply, notices };
  const reason = `task ${reply.task.slice(0, 8)} works on the same request: answer that task`;
  return { reply: { type: 'refused', reason } };
}

/** Builds a request for a pull request that a person opened, and on which the mesh has only followed up. */
const toPromptDraft = ({ task }: TaskView, { branch }: ContinuedBranch): Draft => ({
  ...draftOf(task),
  key: promptKey(randomUUID()),
  prompt: `Continue the work on the branch ${branch}.`,
  source: { type: 'prompt' },
});

/** Sends a user's note to the task's agent. Returns null if the task has ended. */
async function sendNote(service: PeerService, task: TaskId, text: string): Promise<NoteSentReply | null> {
  requireWithinReach(service, task, '/peer');
  if (text.length > Limits.answer) throw new ControlError('bad-request', noteRefusalMessages.long);
  const note = { key: randomBytes(8).toString('hex'), by: null, at: wallMs(Date.now()), text };
  const { type } = await service.sendCommand({ type: 'note', task, note });
  switch (type) {
    case 'noted':
    case 'note-pending':
      return { type, task };
    case 'publishing':
    case 'full':
    case 'outdated':
      throw new ControlError('conflict', noteRefusalMessages[type]);
    default:
      return null;
  }
}

const noteRefusalMessages = {
  long: `a message to a working agent may have ${Limits.answer} characters: shorten it, send it when the task has ended, or write it as a \`/peer\` comment`,
  publishing: 'the agent has finished, and its result is being published: answer again in a moment',
  full: `the task has ${Limits.notes} notes, the limit: answer again when it has ended`,
  outdated: 'one of the PCs that store the task runs an older version: update it, or answer when the task has ended',
} as const;
