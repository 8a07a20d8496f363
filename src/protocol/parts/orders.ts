/**
 * An order tells the poller what a person wants of an issue's parts. It is a task, so it is stored and reaches every PC
 * as any other does. No PC works on it: the poller writes it into the record on the forge, and ends it.
 */

import { excerptOf } from '../conversation/excerpt.ts';
import { repliesOf, toReply, wholeAnswersOf, withReply } from '../conversation/replies.ts';
import type { TaskState } from '../state.ts';
import { endOf, isPlanQuestion, planQuestion } from '../stored/ends.ts';
import { withConversation } from '../stored/requires.ts';
import type { Draft } from '../task/draft.ts';
import { buildsOnEarlierWork, withPlan } from '../task/source.ts';
import { Limits } from '../values/limits.ts';
import { findWatchOf, type Watch } from '../watching/watch.ts';
import { parseParts } from './sections.ts';

export type Order = NonNullable<Draft['order']>;

/** What stands for an approval without words. */
export const plainApproval = 'Yes.';

type WatchList = readonly { readonly watch: Watch }[];

/** Whether the task's plan may have parts: it is new work on an issue, for the base branch of a watched repository. */
export function mayHaveParts(draft: Draft, watches: WatchList): boolean {
  const { source, repository, base, part, afterParts } = draft;
  if (source.type !== 'issue' || repository.type !== 'github' || buildsOnEarlierWork(draft)) return false;
  if (source.plan === 'approved' || part !== undefined || afterParts) return false;
  const watch = findWatchOf(repository, watches);
  return watch !== null && (watch.base ?? null) === base;
}

/** Whether approving this plan makes parts, and not one pull request. */
export const makesParts = (draft: Draft, plan: string | null, watches: WatchList): boolean =>
  plan !== null && mayHaveParts(draft, watches) && parseParts(plan).parts.length > 0;

/** `draft` is that of the plan, or of an earlier order. An approval keeps what people have told the planning agents. */
export function toOrder(draft: Draft, order: Order, plan: string, words = plainApproval): Draft {
  const earlier =
    order === 'approve' ? (draft.answers ?? []).map(({ question, answer }) => ({ question, answer })) : [];
  const ordered: Draft = {
    ...draft,
    order,
    source: withPlan(draft.source, 'wanted'),
    requires: { specialties: ['issue-mesh-parts'], explicit: true, reason: 'the poller makes issues of its parts' },
    answers: [...earlier, { question: planQuestion, answer: excerptOf(words), plan }].slice(-Limits.questionsPerTask),
  };
  const replies = order === 'approve' ? [...repliesOf(draft)] : [];
  return withReply(withConversation(ordered, { replies }), toReply('order', words, planQuestion));
}

/** Returns what a task orders. Null for other tasks, and for an approval that was withdrawn before it was recorded. */
export function orderOf(draft: Draft, state: TaskState) {
  const { order, answers = [] } = draft;
  const { plan } = answers.at(-1) ?? {};
  if (order === undefined || plan === undefined) return null;
  if (state.phase.name === 'cancelled' && endOf(state)?.type !== 'order-recorded' && order === 'approve') return null;
  const said = wholeAnswersOf(draft).flatMap(({ question, answer }) =>
    question === '' || isPlanQuestion(question) ? (answer === plainApproval ? [] : answer) : `${question}\n${answer}`,
  );
  return { order, plan, words: said.join('\n\n') };
}
