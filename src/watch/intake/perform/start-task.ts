/** Gives an issue's open request to `replies/`, and starts the work from nothing if it says so. */

import { MeshComments } from '../../../forge/comments.ts';
import { isFinalRefusal } from '../../../forge/errors.ts';
import { bodyOf } from '../../../protocol/conversation/passages.ts';
import { toReply, withAnswer, withReply } from '../../../protocol/conversation/replies.ts';
import { plainApproval } from '../../../protocol/parts/orders.ts';
import { parseParts } from '../../../protocol/parts/sections.ts';
import { interruptionOf, planQuestion } from '../../../protocol/stored/ends.ts';
import { conversationOf, setConversation } from '../../../protocol/stored/requires.ts';
import { type Draft, draftSchema, withEarlierWork } from '../../../protocol/task/draft.ts';
import { type Trigger, withPlan } from '../../../protocol/task/source.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';
import { Priorities } from '../../../protocol/values/names.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import { findLastModelChoice, toTrigger } from '../../commands/command.ts';
import { contentFromIssue } from '../../conversation/content.ts';
import { passagesWithNotes } from '../../conversation/history.ts';
import { passageOfPost, toPost } from '../../conversation/posts.ts';
import { noticeMarker } from '../../conversation/read/edited-plan.ts';
import { fetchIssue, toLabels } from '../../conversation/read/read-issue.ts';
import type { TaskContent } from '../../mesh/mesh.ts';
import { lookupOf, roundsOf, submitTask } from '../../mesh/mesh-tasks.ts';
import type { PreparedTask } from '../../parts/parts-tasks.ts';
import type { ReplyRefusal } from '../../replies/refusals.ts';
import { formatReplyRefusal } from '../../replies/refusals.ts';
import type { ReplyOutcome } from '../../replies/replies.ts';
import { admitsRequestsOf } from '../../replies/replies.ts';
import { replyFromIssue } from '../../replies/reply.ts';
import { needsPlan } from '../../tasks/issue-rounds.ts';
import type { KnownTask } from '../../tasks/known-task.ts';
import { findLatestTask } from '../../tasks/known-task.ts';
import { latestOf } from '../../tasks/rounds.ts';
import type { StartRequest } from '../decide/facts.ts';
import type { Sources } from '../read/sources.ts';

/** The submitted task, or the reason for the refusal. If `isFull`, a retry can succeed once other tasks have ended. */
export type SubmitOutcome = { readonly task: TaskId } | { readonly refused: string; readonly isFull?: boolean };

/** `prepared` is the task of a part. @throws ForgeError */
export async function startTask(
  sources: Sources,
  request: StartRequest,
  prepared: PreparedTask | null,
): Promise<SubmitOutcome> {
  try {
    const outcome = await sendReply(sources, request);
    const result =
      outcome.type === 'new-start' ? await startAnew(sources, request, prepared, outcome.repeats) : outcome;
    return result.type === 'refused' ? { refused: result.reason, isFull: result.full === true } : { task: result.task };
  } catch (error) {
    // A permanent error is a refusal. For example, a stranger may have edited the issue since the command.
    if (isFinalRefusal(error)) return { refused: error.message };
    throw error;
  }
}

type Result = Extract<ReplyOutcome, { type: 'sent' }>['result'];

type NewStart = Extract<ReplyOutcome, { type: 'new-start' }>;

const toResult = (refusal: ReplyRefusal): Result => ({ type: 'refused', reason: formatReplyRefusal(refusal) });

const chosenModelOf = (request: StartRequest): string | undefined =>
  findLastModelChoice([...request.earlier, request])?.model;

async function sendReply({ mesh, replies, watch }: Sources, request: StartRequest): Promise<Result | NewStart> {
  const last = findLatestTask(lookupOf(mesh), issueKey(watch(), request.issue));
  const { budgetUsd } = watch();
  // After a failure, a person may have raised the watch's budget.
  const budget = last && interruptionOf(last.state) !== undefined && budgetUsd !== null && { budgetUsd };
  const model = chosenModelOf(request);
  const options = { ...budget, ...(model && { model }) };
  const reply = { ...replyFromIssue([...request.earlier, request]), followsStop: request.startsAnew === true, options };
  const outcome = await replies.send(last?.task.id ?? null, reply);
  if (outcome.type === 'refusal') return toResult(outcome.refusal);
  if (outcome.type === 'new-start') return outcome;
  // The work that a person has handed over may no longer be kept.
  const isLost = outcome.type !== 'sent' || (outcome.result.type === 'refused' && !outcome.result.full);
  return isLost ? { type: 'new-start', repeats: reply.intent === 'retry' ? last : null } : outcome.result;
}

async function startAnew(
  sources: Sources,
  request: StartRequest,
  prepared: PreparedTask | null,
  repeats: KnownTask | null,
): Promise<Result> {
  const { forge, mesh, partsTasks, replies, watch } = sources;
  const trigger = toTrigger(request, request.earlier);
  const model = chosenModelOf(request) ?? repeats?.task.body.model;
  if (prepared !== null) return partsTasks.submit(watch(), prepared, trigger, request.isAfterStop, model);
  const content = await (repeats === null
    ? readAnew(sources, request.issue, trigger)
    : readAgain(sources, repeats, request));
  if (content === null) return toResult({ type: 'issue-closed' });
  const { label, budgetUsd, base } = watch();
  const { type, source, specialties } = request;
  const last = findLatestTask(lookupOf(mesh), issueKey(forge.name, request.issue));
  const round = latestOf(roundsOf(mesh, issueKey(forge.name, request.issue)));
  const expiredPlan = source === 'comment' && round?.expired === 'plan' ? round.task : undefined;
  const followsPrunedPlan = source === 'comment' && round?.hasPrunedPlan === true;
  const built = await mesh.buildDraft(content, {
    inheritedPriority: Priorities.find((priority) => priority === last?.state.priority),
    plan: type === 'plan' || followsPrunedPlan || needsPlan(content.labels, label, source === 'comment', last),
    ...(specialties.length > 0 && { requires: specialties }),
    ...(budgetUsd !== null && { budgetUsd }),
    ...(model && { model }),
    ...(base !== undefined && { base }),
  });
  const triggered = draftSchema.parse({ ...built, source: { ...built.source, trigger } });
  const read = repeats === null ? await replies.reader.withEarlierRounds(triggered) : triggered;
  const isApproval = expiredPlan !== undefined && replyFromIssue([...request.earlier, request]).intent === 'approve';
  const draft = isApproval ? await withLateApproval(sources, read, request.issue, expiredPlan) : read;
  return submitTask(mesh, { type: 'submit', draft, again: request.isAfterStop });
}

/**
 * The plan of a pruned task stands only in its comment. The agent builds it if the prompt has that whole comment.
 * Otherwise the agent presents a plan again. It also does so if the plan has parts, which only a stored plan can make, or
 * if anybody may have edited the comment.
 */
async function withLateApproval({ forge }: Sources, draft: Draft, issue: number, task: TaskId): Promise<Draft> {
  const [comment] = await new MeshComments(forge).list(issue, noticeMarker(task));
  if (comment === undefined || parseParts(comment.body).parts.length > 0) return draft;
  if (comment.editedAt > comment.at && (await forge.tracker.hasUnseenEditors?.())) return draft;
  if (!draft.prompt.includes(bodyOf(passageOfPost(toPost(comment, 'issue'))))) return draft;
  const approved = { ...draft, source: withPlan(draft.source, 'approved') };
  const reply = toReply(`approval-${comment.id}`, plainApproval, planQuestion);
  return withAnswer(withReply(approved, reply), { question: planQuestion, answer: plainApproval });
}

/** The trigger admits the text of the issue's author as it is now. Returns null for a closed issue. */
async function readAnew({ forge, watch }: Sources, number: number, trigger: Trigger): Promise<TaskContent | null> {
  const issue = await fetchIssue(forge, number, { trigger, bots: watch() });
  return issue.state === 'closed' ? null : contentFromIssue(issue);
}

/** A retry admits nothing that a stranger has written or edited since the first request. Returns null for a closed issue. */
async function readAgain({ replies }: Sources, earlier: KnownTask, request: StartRequest): Promise<TaskContent | null> {
  const { body } = earlier.task;
  const { admittedAt, outline } = conversationOf(body);
  const reply = replyFromIssue([...request.earlier, request]);
  const start = withEarlierWork(setConversation(body, { admittedAt, outline }), {});
  const known = passagesWithNotes(earlier).filter(({ kind }) => kind !== 'request');
  const { draft, issue } = await replies.reader.read(start, {
    known,
    trigger: reply.trigger,
    admits: admitsRequestsOf(reply),
  });
  const { title, prompt, source, branch } = draft;
  if (issue?.state !== 'open' || source.type !== 'issue') return null;
  const labels = toLabels(issue);
  return {
    ...(branch !== undefined && { branch }),
    key: issueKey(issue.repository, issue.number),
    title,
    prompt,
    conversation: conversationOf(draft),
    source: { type: 'issue', number: issue.number, url: issue.url, author: source.author, labels },
    repository: { type: 'github', ...issue.repository },
    labels,
  };
}
