import { plainApproval, toOrder } from '../../../protocol/parts/orders.ts';
import { draftOf } from '../../../protocol/record.ts';
import { failureOf, notesWithText, priorityOf } from '../../../protocol/state.ts';
import { withConversation } from '../../../protocol/task/conversation.ts';
import { type Draft, withEarlierWork } from '../../../protocol/task/draft.ts';
import { isPost, joinPassages, PassageIds, passagesOf } from '../../../protocol/task/passages.ts';
import { findPlan, findSummary, planLengthOf } from '../../../protocol/task/plan.ts';
import { replyOfNote, toReply, withAnswer, withReply } from '../../../protocol/task/replies.ts';
import { buildsOnEarlierWork, handoverOf, withPlan } from '../../../protocol/task/source.ts';
import { toForgeNews } from '../../../protocol/task/untrusted.ts';
import { versionOfNote } from '../../../protocol/values/attempt/notes.ts';
import { shortTaskId, type TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { raisePriority } from '../../../protocol/values/names.ts';
import type { Command } from '../step/io.ts';
import type { CatalogueEntry } from '../tasks/catalogue.ts';

export type RetryCommand = Extract<Command, { type: 'retry' }>;

/**
 * Builds the task draft for a retry of `entry`, with the user's overrides applied. `question` is the agent's question
 * that the user is answering, or null.
 */
export function createRetryDraft(entry: CatalogueEntry, command: RetryCommand, question: string | null): Draft {
  const { state } = entry;
  const { phase } = state;
  const request = requestOf(entry, command);
  const plan = question === null ? null : findPlan(entry);
  if (plan !== null && question !== null) {
    const answer = command.answer ?? command.words ?? plainApproval;
    if (command.approve && command.inParts) return toOrder(request, 'approve', plan, answer);
    const next = applyRetry(request, { ...command, answer }, { question, plan });
    // Unless the user approves the plan, the round only presents a new one.
    return command.approve ? { ...next, source: withPlan(next.source, 'approved') } : next;
  }
  if (phase.name === 'failed' || (phase.name === 'done' && phase.result.nothingToDo)) {
    const next = applyRetry(request, command, { question, message: findSummary(entry) });
    return (command.answer ?? command.words) === undefined ? withoutAnswer(next, entry) : next;
  }
  // Repeating finished work is new work, so it leaves the branch that it had added to.
  const isRepeat = phase.name === 'done' && handoverOf(request) === null && buildsOnEarlierWork(request);
  return applyRetry(isRepeat ? withEarlierWork(request, {}) : request, command);
}

/** After a bare retry, the agent must still hear what people have written meanwhile, even if its work was finished. */
function withoutAnswer(draft: Draft, { task, state }: CatalogueEntry): Draft {
  const heard = [...passagesOf(task.body), ...notesWithText(state).map(versionOfNote)];
  const news = passagesOf(draft)
    .filter((passage) => isPost(passage) || passage.id === PassageIds.description)
    .filter(({ id, digest }) => !heard.some((other) => other.id === id && other.digest === digest));
  const told = news.length === 0 ? draft : withAnswer(draft, toForgeNews(joinPassages(news), task.id));
  const question = state.phase.name === 'failed' ? state.phase.question : undefined;
  return question === undefined ? told : withReply(told, toReply(replyIdOf(task.id), '', question));
}

/** Returns what the task has asked for, with what happened while it ran. */
function requestOf({ task, state }: CatalogueEntry, { trigger, draft: reread }: RetryCommand): Draft {
  const draft = reread ?? { ...draftOf(task), priority: priorityOf(task.body, state) };
  // Also an agent that was not asked for a plan may present one. Its work then waits for an approval too.
  const source = planLengthOf(state) === null ? draft.source : withPlan(draft.source, 'wanted');
  let request = withConversation(
    { ...draft, source: trigger && source.type === 'issue' ? { ...source, trigger } : source },
    { lastFailure: failureOf(state) },
  );
  for (const note of state.phase.name === 'failed' ? notesWithText(state) : []) {
    const isReread = reread !== undefined && source.type !== 'prompt' && note.about !== undefined;
    const answer = note.by === null ? note.text : `${note.by}: ${note.text}`;
    request = withAnswer(isReread ? request : withReply(request, replyOfNote(note)), { question: '', answer });
  }
  return request;
}

/** What the user replies to. The task keeps it, because the next agent may not have the session. */
interface AgentWords {
  readonly question?: string | null;
  readonly message?: string | null;
  readonly plan?: string;
}

/** Applies the user's overrides and text to a draft. */
export function applyRetry(
  draft: Draft,
  { task, allowWorkflows, model, budgetUsd, timeoutMs, words, answer = words, comment }: Omit<RetryCommand, 'type'>,
  { question = null, message = null, plan }: AgentWords = {},
): Draft {
  const { limits } = draft;
  // Raise the priority on the first answer, because a user is now waiting. Later answers leave it unchanged, so that
  // the task does not end up above all other work.
  const isFirstAnswer = question !== null && !draft.answers?.some((entry) => entry.question !== '');
  const next = {
    ...draft,
    limits: { ...limits, budgetUsd: budgetUsd ?? limits.budgetUsd, wallMs: timeoutMs ?? limits.wallMs },
    ...(allowWorkflows && { allowWorkflows }),
    ...(model !== undefined && { model }),
    ...(isFirstAnswer && { priority: raisePriority(draft.priority) }),
  };
  if (answer === undefined) return next;
  const repliesTo = plan !== undefined ? 'plan' : message !== null ? 'message' : undefined;
  const reply = { ...toReply(replyIdOf(task), answer, question ?? ''), ...comment, repliesTo } as const;
  return withAnswer(withReply(next, reply), {
    question: reply.question,
    answer,
    ...(plan !== undefined && { plan }),
    ...(message !== null && { message: message.slice(0, Limits.plan) }),
  });
}

const replyIdOf = (task: TaskId): string => `reply-${shortTaskId(task)}`;
