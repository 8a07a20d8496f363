/** Gives a request from a terminal, or a retry, what the follower gives a comment on the pull request. */

import { nullIfInaccessible, nullIfNotFound } from '../../../forge/errors.ts';
import type { Pull } from '../../../forge/reviews.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import type { Passage } from '../../../protocol/conversation/passages.ts';
import { repliesOf, toReply, withReply } from '../../../protocol/conversation/replies.ts';
import { withConversation } from '../../../protocol/stored/requires.ts';
import type { Draft } from '../../../protocol/task/draft.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import type { Bots } from '../../commands/access/bots.ts';
import type { Writers } from '../../commands/access/writers.ts';
import { isOpinionPassage, listOpinions } from '../opinions.ts';
import { listPullPosts, type Post } from '../posts.ts';

export interface PullRequestContext {
  readonly draft: Draft;
  readonly opinions: readonly Passage[];
}

/** Returns the draft with the present conflict, and the bots' opinions. Null without an open pull request. @throws ForgeError */
export async function readPullContext(
  forge: ForgeRepository,
  writers: Writers,
  bots: Bots,
  draft: Draft,
  requestedAt: number,
): Promise<PullRequestContext | null> {
  const { pull: reference, followUp } = existingBranchOf(draft) ?? {};
  const pull =
    reference && !followUp?.isFromBot ? await nullIfNotFound(forge.reviews.fetchPull(reference.number)) : null;
  if (pull?.state !== 'open') return null;
  const [all, lineComments] = await Promise.all([
    listPullPosts(forge, pull.number),
    forge.reviews.listLineComments(pull.number),
  ]);
  const threads =
    lineComments.length === 0 ? null : await nullIfInaccessible(forge.reviews.fetchThreadStatus(pull.number));
  const posts: Post[] = [];
  for (const post of all)
    if (
      !followUp?.threads.includes(post.thread ?? 0) &&
      (post.by.endsWith('[bot]') || !(await writers.hasKnown(post.by)))
    )
      posts.push(post);
  return {
    draft: withConflict(draft, pull),
    opinions: listOpinions({ posts, lineComments, bots, threads, requestedAt }),
  };
}

function withConflict(draft: Draft, { isMergeable, mayConflict, base }: Pull): Draft {
  // A person cannot wait until the forge is sure. A needless merge costs less than a second turn of the agent.
  if (isMergeable === null && !mayConflict) return draft;
  const { source } = draft;
  const hasConflict = isMergeable ? undefined : (true as const);
  const withBase = hasConflict ? { ...draft, base } : draft;
  if (source.type === 'pull') return { ...withBase, source: { ...source, hasConflict } };
  return { ...withBase, source: { ...source, continues: source.continues && { ...source.continues, hasConflict } } };
}

/** A person's own prompt has no passages, so it gets the opinions as a reply. */
export const withOpinionsAsReply = (draft: Draft, opinions: readonly Passage[]): Draft =>
  opinions.reduce(
    (next, { id, text }) => withReply(next, { ...toReply(id, text), by: 'the pull request', access: 'none' }),
    withConversation(draft, { replies: repliesOf(draft).filter((reply) => !isOpinionPassage(reply)) }),
  );
