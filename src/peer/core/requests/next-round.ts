import { plainApproval, toOrder } from '../../../protocol/parts/orders.ts';
import { draftOf } from '../../../protocol/record.ts';
import { notesWithText, priorityOf } from '../../../protocol/state.ts';
import { type Draft, withEarlierWork } from '../../../protocol/task/draft.ts';
import { findPlan, findSummary, planLengthOf } from '../../../protocol/task/plan.ts';
import { buildsOnEarlierWork, handoverOf, withPlan } from '../../../protocol/task/source.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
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
  const { task, state } = entry;
  const { trigger } = command;
  const plan = findPlan(entry);
  // Also an agent that was not asked for a plan may present one. Its work then waits for an approval too.
  const source = planLengthOf(state) === null ? task.body.source : withPlan(task.body.source, 'wanted');
  const draft = {
    ...draftOf(task),
    priority: priorityOf(task.body, state),
    source: trigger && source.type === 'issue' ? { ...source, trigger } : source,
  };
  if (plan !== null && question !== null) return answerPlan(draft, command, question, plan, notesWithText(state));
  const message = (command.answer ?? command.words) === undefined ? null : findSummary(entry);
  if (state.phase.name === 'failed')
    return withMessage(applyRetry(draft, command, question, notesWithText(state)), message);
  if (state.phase.name === 'done' && state.phase.result.nothingToDo)
    return withMessage(applyRetry(draft, command), message);
  // Repeating finished work is new work, so it leaves the branch that it had added to.
  const isRepeat = state.phase.name === 'done' && handoverOf(draft) === null && buildsOnEarlierWork(draft);
  return applyRetry(isRepeat ? withEarlierWork(draft, {}) : draft, command);
}

/** Adds the agent's message to the user's reply, because the next agent may not have the conversation. */
export function withMessage(draft: Draft, message: string | null): Draft {
  if (message === null || draft.answers === undefined) return draft;
  const lastIndex = draft.answers.length - 1;
  const answers = draft.answers.map(({ message: _, ...entry }, index) =>
    index < lastIndex ? entry : { ...entry, message: message.slice(0, Limits.plan) },
  );
  return { ...draft, answers };
}

/** Builds the round after a plan. Unless the user approves the plan, that round only presents a new one. */
function answerPlan(
  draft: Draft,
  command: RetryCommand,
  question: string,
  plan: string,
  notes: readonly Note[],
): Draft {
  const answer = command.answer ?? command.words ?? plainApproval;
  if (command.approve && command.inParts) return toOrder(draft, 'approve', plan, answer);
  const { answers = [], source, ...next } = applyRetry(draft, { ...command, answer }, question, notes);
  return {
    ...next,
    source: command.approve ? withPlan(source, 'approved') : source,
    answers: answers.map(({ plan: _, ...entry }, index) => (index < answers.length - 1 ? entry : { ...entry, plan })),
  };
}

/** Applies the user's overrides and text to a draft. `notes` were sent to the round that failed. */
export function applyRetry(
  previousDraft: Draft,
  { allowWorkflows, model, budgetUsd, timeoutMs, answer, words: freeText }: Omit<RetryCommand, 'type' | 'task'>,
  question: string | null = null,
  notes: readonly Note[] = [],
): Draft {
  const priorAnswers = appendNotes(previousDraft.answers ?? [], notes.map(formatNote));
  const userText = answer ?? freeText;
  const allAnswers =
    userText === undefined
      ? priorAnswers
      : question === null
        ? appendNotes(priorAnswers, [userText])
        : [...priorAnswers, { question, answer: userText }];
  const answers = allAnswers.slice(-Limits.questionsPerTask);
  const { limits } = previousDraft;
  return {
    ...previousDraft,
    limits: { ...limits, budgetUsd: budgetUsd ?? limits.budgetUsd, wallMs: timeoutMs ?? limits.wallMs },
    ...(allowWorkflows && { allowWorkflows }),
    ...(model !== undefined && { model }),
    ...(answers.length > 0 && { answers }),
    // Raise the priority on the first answer, because a user is now waiting. Later answers leave it unchanged, so that
    // the task does not end up above all other work.
    ...(question !== null &&
      !previousDraft.answers?.some(hasQuestion) && { priority: raisePriority(previousDraft.priority) }),
  };
}

type Answers = NonNullable<Draft['answers']>;

/** Whether the entry answers a question. Free-form notes are stored with an empty question. */
const hasQuestion = ({ question }: Answers[number]): boolean => question !== '';

/**
 * Appends free-form notes as answers with an empty question. Merges short notes into one entry, because peers on the
 * first release of issue-mesh accept only three answers.
 */
function appendNotes(answers: Answers, texts: readonly string[]): Answers {
  const result = [...answers];
  for (const text of texts) {
    const lastEntry = result.at(-1);
    const mergedText = lastEntry?.question === '' ? `${lastEntry.answer}\n\n${text}` : '';
    const canMerge = mergedText !== '' && mergedText.length <= Limits.answer;
    if (canMerge) result.pop();
    result.push({ question: '', answer: canMerge ? mergedText : text });
  }
  return result;
}

const formatNote = ({ by, text }: Note): string => (by === null ? text : `${by}: ${text}`.slice(0, Limits.answer));
