/** A reply is stored twice: whole in the task's conversation, and as an excerpt in `answers`. */

import { conversationOf, withConversation } from '../stored/requires.ts';
import type { Draft } from '../task/draft.ts';
import { type Note, versionOfNote } from '../values/attempt/notes.ts';
import { digestOf, type PassageVersion } from '../values/attempt/passage-version.ts';
import { Limits } from '../values/limits.ts';
import type { Reply } from './conversation.ts';
import { byteLengthOf, cutLongest, cutMiddle, excerptOf } from './excerpt.ts';

type Answer = NonNullable<Draft['answers']>[number];

export const toReply = (id: string, text: string, question = ''): Reply => ({
  id,
  digest: digestOf(text),
  question,
  text,
});

/** The id under which a session and a later task know the question. */
export const questionIdOf = ({ id }: Reply): string => `question-${id}`;

export const isQuestion = ({ id }: PassageVersion): boolean => id.startsWith('question-');

export const replyOfNote = (note: Note): Reply => ({
  ...versionOfNote(note),
  question: '',
  text: note.text,
  ...(note.by !== null && { by: note.by }),
});

export const repliesOf = (draft: Draft): readonly Reply[] =>
  conversationOf(draft).replies ??
  (draft.answers ?? []).map(({ question, answer, plan, message }, index) => ({
    ...toReply(`answer-${digestOf(`${index} ${question} ${answer}`)}`, answer, question),
    ...((plan ?? message) !== undefined && { repliesTo: plan === undefined ? 'message' : 'plan' }),
  }));

/** Whether the task continues work that a person has replied to: with an answer, an approval, a request or a review. */
export function isReplyToWork({ source, answers }: Pick<Draft, 'source' | 'answers'>): boolean {
  if (source.type === 'pull') return source.why === 'reviews' && source.isFromBot !== true;
  return answers !== undefined || ('continues' in source && source.continues !== undefined);
}

/** Returns the agent's plan or message to which a reply refers, if the task still has it. */
export function findRepliedText(draft: Draft, { id, repliesTo }: Reply): string | undefined {
  if (repliesTo === undefined) return undefined;
  const isLatest = repliesOf(draft).findLast((reply) => reply.repliesTo === repliesTo)?.id === id;
  return isLatest ? draft.answers?.findLast((entry) => entry[repliesTo] !== undefined)?.[repliesTo] : undefined;
}

/** Returns `answers` with the whole text of each message from a terminal. The whole text of a comment is in `prompt`. */
export const wholeAnswersOf = (draft: Draft): readonly Answer[] =>
  (draft.answers ?? []).map((entry) => ({
    ...entry,
    answer: repliesOf(draft).find(({ text = '' }) => excerptOf(text) === entry.answer)?.text ?? entry.answer,
  }));

/** Adds a reply for the peers of this version. */
export function withReply(draft: Draft, { text, ...reply }: Reply): Draft {
  const isPassage = conversationOf(draft).outline?.some(({ id }) => id === reply.id);
  const ownText = isPassage || text === undefined ? undefined : cutMiddle(text, Limits.reply);
  const room = Limits.replyTexts - byteLengthOf(reply.question + (ownText ?? ''));
  const earlier = repliesOf(draft).filter(({ id }) => id !== reply.id);
  return withConversation(draft, { replies: [...fitReplies(earlier, room), { ...reply, text: ownText }] });
}

function fitReplies(replies: readonly Reply[], maxBytes: number): readonly Reply[] {
  const omission = toReply('omitted-replies', '[Earlier replies were left out.]');
  const kept = replies.length < Limits.replies ? replies : [omission, ...replies.slice(2 - Limits.replies)];
  const texts = cutLongest(
    kept.flatMap(({ question, text = '' }) => [question, text]),
    maxBytes,
  );
  return kept.map((reply, index) => ({
    ...reply,
    question: excerptOf(texts[2 * index] ?? '', Limits.question),
    text: reply.text && texts[2 * index + 1],
  }));
}

/**
 * Adds an excerpt to `answers`, which has only three entries. So short texts without a question share an entry, and
 * the entry with the plan goes last.
 */
export function withAnswer(draft: Draft, entry: Answer): Draft {
  const earlier: readonly Answer[] = (draft.answers ?? []).map(({ plan, message, ...rest }) => ({
    ...rest,
    ...(plan !== undefined && entry.plan === undefined && { plan }),
    ...(message !== undefined && entry.message === undefined && { message }),
  }));
  const last = earlier.at(-1);
  const merged = `${last?.answer}\n\n${entry.answer}`;
  const canMerge = last?.question === '' && entry.question === '' && merged.length <= Limits.answer;
  const all = canMerge
    ? earlier.with(-1, { ...last, ...entry, answer: merged })
    : [...earlier, { ...entry, answer: excerptOf(entry.answer) }];
  const oldest = all.findIndex(({ plan }) => plan === undefined);
  const answers = all.length > Limits.questionsPerTask ? all.toSpliced(oldest, 1) : all;
  // Without a list of replies, `repliesOf` would take the excerpt for one.
  return withConversation({ ...draft, answers }, { replies: [...repliesOf(draft)] });
}
