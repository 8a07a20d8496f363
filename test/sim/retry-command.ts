import type { Command, TaskView } from '../../src/peer/core/step/io.ts';
import type { TaskId } from '../../src/protocol/values/ids.ts';
import { requestToRetry } from '../../src/watch/conversation/read/reader.ts';
import { draftNextRound } from '../../src/watch/replies/next-round.ts';
import { replyFromTerminal, type TypedReply } from '../../src/watch/replies/reply.ts';
import { draftOf } from './pc/script.ts';

/** Skips `decideReply`, so that the core also gets the answers that come too late. The list has the PCs' views of the task. */
export function toRetryCommand(id: TaskId, [task]: readonly TaskView[], typed: TypedReply): Command {
  const reply = replyFromTerminal(typed);
  const isAnswer = typed.answer !== undefined;
  if (task === undefined) return { type: 'retry', task: id, draft: draftOf({}), isAnswer };
  const { phase } = task.state;
  const question = (reply.text !== '' && phase.name === 'failed' && phase.question) || null;
  const draft = draftNextRound({ type: 'next-round', task, text: reply.text, question }, requestToRetry(task), reply);
  return { type: 'retry', task: id, draft, isAnswer };
}
