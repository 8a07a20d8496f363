import { isPost, joinPassages, type Passage, passagesOf } from '../../protocol/conversation/passages.ts';
import { withAnswer } from '../../protocol/conversation/replies.ts';
import { toForgeNews } from '../../protocol/conversation/untrusted.ts';
import { interruptionOf } from '../../protocol/stored/ends.ts';
import { conversationOf, hasConversation, setConversation, withConversation } from '../../protocol/stored/requires.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import type { KnownTask } from '../tasks/known-task.ts';
import { toWithdrawnRequest } from './deleted.ts';
import { historyOf } from './history.ts';
import { issueNumberOf } from './read/reread.ts';

/** `earlier` are the agents' tasks of the pull request, oldest first. Returns the draft, and the passages that it is to have. */
export function joinWithHistory(draft: Draft, news: readonly Passage[], earlier: readonly KnownTask[]) {
  const [first] = earlier;
  // An older peer's follow-up has no outline, so it cannot tell which description was admitted.
  const last = earlier.findLast(({ task }) => hasConversation(task.body)) ?? first;
  const history = last === undefined ? [] : historyOf(last).filter(({ id }) => !news.some((one) => one.id === id));
  const { admittedAt, pulls, hasUnreadEdit, hasUnreadReply, unreadDigest } =
    last === undefined ? {} : conversationOf(last.task.body);
  const conversation = {
    issue: first && issueNumberOf(first.task.body),
    pulls,
    admittedAt,
    hasUnreadEdit,
    hasUnreadReply,
    unreadDigest,
    replies: [],
  };
  return {
    draft: setConversation({ ...draft, answers: undefined }, conversation),
    known: [...history, ...news],
  };
}

/** Whether the passage quotes a review, a comment or a thread that a follow-up is to answer. */
const isRequestPassage = ({ id }: Passage): boolean => /^(?:request|thread)-/.test(id);

/** Lists the requests of a failed follow-up that are not among the `news` of the one that continues its work. */
export function listWithdrawnRequests(failed: KnownTask | null, news: readonly Passage[]): readonly Passage[] {
  const { source } = failed?.task.body ?? {};
  if (failed === null || source?.type !== 'pull' || source.why !== 'reviews' || source.isFromBot) return [];
  return passagesOf(failed.task.body)
    .filter((passage) => isRequestPassage(passage) && !news.some(({ id }) => id === passage.id))
    .map(toWithdrawnRequest);
}

/** Lets the follow-up continue the saved work of a failed task. */
export function withWorkOf(draft: Draft, failed: KnownTask | null, news: readonly Passage[]): Draft {
  if (failed === null) return draft;
  const { id } = failed.task;
  // This excerpt is short, so it leaves out the context, such as linked issues.
  const words = joinPassages(news.filter((passage) => isRequestPassage(passage) || isPost(passage)));
  return withConversation(withAnswer(draft, toForgeNews(words, id)), {
    resumes: id,
    lastFailure: interruptionOf(failed.state),
  });
}
