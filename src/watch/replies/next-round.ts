/** Writes a reply into the draft of the next task. This file is pure. */

import { cutMiddle } from '../../protocol/conversation/excerpt.ts';
import { bodyOf, isPost, joinPassages, PassageIds, passagesOf } from '../../protocol/conversation/passages.ts';
import { replyOfNote, toReply, withAnswer, withReply } from '../../protocol/conversation/replies.ts';
import { toForgeNews } from '../../protocol/conversation/untrusted.ts';
import { plainApproval, toOrder } from '../../protocol/parts/orders.ts';
import { notesWithText, type TaskState } from '../../protocol/state.ts';
import { endOf, interruptionOf, isResumable, questionOf } from '../../protocol/stored/ends.ts';
import { withConversation } from '../../protocol/stored/requires.ts';
import { findPlan, findSummary } from '../../protocol/stored/texts.ts';
import { type Draft, withEarlierWork } from '../../protocol/task/draft.ts';
import { buildsOnEarlierWork, handoverOf, withPlan } from '../../protocol/task/source.ts';
import { versionOfNote } from '../../protocol/values/attempt/notes.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { raisePriority } from '../../protocol/values/names.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { passagesWithNotes } from '../conversation/history.ts';
import type { KnownTask } from '../tasks/known-task.ts';
import type { NextRound } from './decide.ts';
import type { PersonReply } from './reply.ts';

/** A comment starts a cancelled task from scratch, so only a terminal or the web page gets here with one. */
const continuesWork = (state: TaskState): boolean => isResumable(state) || endOf(state)?.type === 'cancel';

/** `current` is the request of the ended task, with its conversation as it is now. */
export function draftNextRound(round: NextRound, current: Draft, reply: PersonReply): Draft {
  const { task: last, question, approval, editedPlan } = round;
  const end = endOf(last.state);
  const request = withPlanNotice(withOptions(withOutcome(current, last, reply), reply), round);
  const words = toWords(round, request, reply);
  const plan = question === null ? null : (editedPlan && cutMiddle(editedPlan, Limits.plan)) || findPlan(last);
  if (plan !== null && words !== null) {
    if (approval === 'parts') return toOrder(request, 'approve', plan, words.excerpt);
    const next = withWords(request, words, { question, plan });
    // Unless the person approves the plan, the round only presents a new one.
    return approval === 'plan' ? { ...next, source: withPlan(next.source, 'approved') } : next;
  }
  if (continuesWork(last.state) || (end?.type === 'result' && end.result.nothingToDo))
    return words === null
      ? withoutAnswer(request, last)
      : withWords(request, words, { question, message: findSummary(last) });
  // Repeating finished work is new work, so it leaves the branch that it had added to.
  const isRepeat = end?.type === 'result' && handoverOf(request) === null && buildsOnEarlierWork(request);
  const next = isRepeat ? withEarlierWork(request, {}) : request;
  return words === null ? next : withWords(next, words);
}

/** `current` adds to the branch that `last` has published. */
export function draftMoreWork(current: Draft, last: KnownTask, reply: PersonReply): Draft {
  const { text } = reply;
  const request = withOptions(current, reply);
  const words = { reply: toReply(replyIdOf(last.task.id), text), excerpt: text };
  return text === '' ? request : withWords(request, words, { message: findSummary(last) });
}

/** Adds what has happened while the task ran: its plan, its failure and its notes. */
function withOutcome(draft: Draft, { state }: KnownTask, { trigger }: PersonReply): Draft {
  // Also an agent that was not asked for a plan may present one. Its work then waits for an approval too.
  const source = endOf(state)?.type === 'plan' ? withPlan(draft.source, 'wanted') : draft.source;
  let request = withConversation(
    { ...draft, source: trigger && source.type === 'issue' ? { ...source, trigger } : source },
    { lastFailure: interruptionOf(state) },
  );
  for (const note of continuesWork(state) ? notesWithText(state) : []) {
    const isPassage = source.type !== 'prompt' && note.about !== undefined;
    const answer = note.by === null ? note.text : `${note.by}: ${note.text}`;
    request = withAnswer(isPassage ? request : withReply(request, replyOfNote(note)), { question: '', answer });
  }
  return request;
}

const editNotice = 'I have edited your plan. The plan below is my version, and replaces the one that you have written.';

const withdrawalNotice = 'I have withdrawn my approval of your plan. Build nothing, and present the plan again.';

/** Tells the agent what a person has done to its plan, other than replying. */
function withPlanNotice(draft: Draft, { task: { task }, editedPlan, plansAgain }: NextRound): Draft {
  const notice = plansAgain ? withdrawalNotice : editedPlan && editNotice;
  if (!notice) return draft;
  const reply = { ...toReply(`plan-${shortTaskId(task.id)}`, notice), by: 'a user with write access' };
  const next = plansAgain ? { ...draft, source: withPlan(draft.source, 'wanted') } : draft;
  return withAnswer(withReply(next, reply), { question: '', answer: notice });
}

function withOptions(draft: Draft, { options = {} }: PersonReply): Draft {
  const { allowWorkflows, model, budgetUsd, timeoutMs } = options;
  const { limits } = draft;
  return {
    ...draft,
    limits: { ...limits, budgetUsd: budgetUsd ?? limits.budgetUsd, wallMs: timeoutMs ?? limits.wallMs },
    ...(allowWorkflows && { allowWorkflows }),
    ...(model !== undefined && { model }),
  };
}

interface Words {
  readonly reply: ReturnType<typeof toReply>;
  /** The excerpt for `answers`. It also has the comments before the reply. */
  readonly excerpt: string;
}

function toWords({ task: last, text, approval }: NextRound, draft: Draft, { comment }: PersonReply): Words | null {
  if (text === '' && approval === undefined) return null;
  const said = text || plainApproval;
  if (comment === undefined) return { reply: toReply(replyIdOf(last.task.id), said), excerpt: said };
  const heard = passagesWithNotes(last);
  const earlier = passagesOf(draft)
    .filter((passage) => isPost(passage) && passage.id !== comment.id && !heard.some(({ id }) => id === passage.id))
    .map((passage) => (approval === 'parts' ? bodyOf(passage) : passage.text));
  const excerpt = [...earlier, text].filter(Boolean).join('\n\n');
  if (excerpt === '') return { reply: toReply(replyIdOf(last.task.id), said), excerpt: said };
  return { reply: { ...toReply(comment.id, said), digest: comment.digest, by: comment.by }, excerpt };
}

/** What the person replies to. The task keeps it, because the next agent may not have the session. */
interface AgentWords {
  readonly question?: string | null;
  readonly message?: string | null;
  readonly plan?: string;
}

function withWords(draft: Draft, { reply, excerpt }: Words, agentWords: AgentWords = {}): Draft {
  const { question = null, message = null, plan } = agentWords;
  // Raise the priority on the first answer, because a user is now waiting. Later answers leave it unchanged, so that
  // the task does not end up above all other work.
  const isFirstAnswer = question !== null && !draft.answers?.some((entry) => entry.question !== '');
  const next = isFirstAnswer ? { ...draft, priority: raisePriority(draft.priority) } : draft;
  const repliesTo = plan !== undefined ? 'plan' : message !== null ? 'message' : undefined;
  return withAnswer(withReply(next, { ...reply, question: question ?? '', repliesTo }), {
    question: question ?? '',
    answer: excerpt,
    ...(plan !== undefined && { plan }),
    ...(message !== null && { message: message.slice(0, Limits.plan) }),
  });
}

/** After a bare retry, the agent must still hear what people have written meanwhile, even if its work was finished. */
function withoutAnswer(draft: Draft, { task, state }: KnownTask): Draft {
  const heard = [...passagesOf(task.body), ...notesWithText(state).map(versionOfNote)];
  const news = passagesOf(draft)
    .filter((passage) => isPost(passage) || passage.id === PassageIds.description)
    .filter(({ id, digest }) => !heard.some((other) => other.id === id && other.digest === digest));
  const told = news.length === 0 ? draft : withAnswer(draft, toForgeNews(joinPassages(news), task.id));
  const question = questionOf(state);
  return question === null ? told : withReply(told, toReply(replyIdOf(task.id), '', question));
}

const replyIdOf = (task: TaskId): string => `reply-${shortTaskId(task)}`;
