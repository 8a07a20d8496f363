/** What the next task inherits of a task's conversation, before the forge is read. This file is pure. */

import type { Reply } from '../../protocol/conversation/conversation.ts';
import { type Passage, PassageIds, passagesOf, toPassage } from '../../protocol/conversation/passages.ts';
import { questionIdOf, repliesOf, replyOfNote } from '../../protocol/conversation/replies.ts';
import { notesWithText } from '../../protocol/state.ts';
import type { KnownTask } from '../tasks/known-task.ts';

type Past = Pick<KnownTask, 'task' | 'state'>;

/** Returns the task's passages, with the comments and edits that it got as notes. */
export function passagesWithNotes({ task, state }: Past): readonly Passage[] {
  const passages = new Map(passagesOf(task.body).map((passage) => [passage.id, passage]));
  for (const { about, by, text } of notesWithText(state)) {
    if (about === undefined) continue;
    const { id, digest } = about;
    const earlier = passages.get(id);
    // The excerpt of a long description says less than the text before the edit.
    const before = id === PassageIds.description ? about.isCut && earlier?.text : `--- Comment by ${by} ---`;
    passages.set(id, { ...earlier, id, digest, text: before ? `${before}\n${text}` : text });
  }
  return [...passages.values()];
}

/** For other work on the same branch, the task's requests are over, and its questions and replies are history. */
export function historyOf(past: Past): readonly Passage[] {
  const isOver = ({ id, kind, text }: Passage): boolean =>
    kind === 'request' || (text === '' && id !== PassageIds.description);
  const passages = passagesWithNotes(past).filter((passage) => !isOver(passage));
  const notes = notesWithText(past.state).filter(({ about }) => about === undefined);
  for (const reply of [...repliesOf(past.task.body), ...notes.map(replyOfNote)]) {
    const index = passages.findIndex(({ id }) => id === reply.id);
    if (index === -1) passages.push(...questionOf(reply), ...textOf(reply));
    else passages.splice(index, 0, ...questionOf(reply));
  }
  return passages.map((passage) => ({ ...passage, isHistory: true }));
}

const questionOf = (reply: Reply): readonly Passage[] =>
  reply.question === ''
    ? []
    : [{ ...toPassage(questionIdOf(reply), reply.question, 'kept'), text: `You asked: ${reply.question}` }];

const textOf = ({ id, digest, question, text }: Reply): readonly Passage[] =>
  text ? [{ id, digest, kind: 'kept', text: `${question ? 'The answer was' : 'People added'}: ${text}` }] : [];
