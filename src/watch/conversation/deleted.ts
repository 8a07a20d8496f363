/** The passages that stand in for deleted comments. This file is pure. */

import { deletedDigest, type Passage } from '../../protocol/conversation/passages.ts';
import type { Post } from './posts.ts';

/** Whether a follow-up's request quotes a comment, a review or a thread that is gone. */
export function isDeletedRequest({ id }: Passage, deleted: readonly Passage[], posts: readonly Post[]): boolean {
  const [, kind, number] = /^(request|thread)-(\d+)$/.exec(id) ?? [];
  if (kind === 'request') return deleted.some((one) => one.id === `comment-${number}` || one.id === `review-${number}`);
  return (
    kind === 'thread' &&
    deleted.some((one) => one.id.startsWith('line-')) &&
    !posts.some(({ thread }) => `${thread}` === number)
  );
}

/** An agent's session may still have the comment. */
export const toDeletion = ({ id, text }: Passage): Passage => ({
  id,
  digest: deletedDigest,
  text: text && `${text.split('\n', 1)[0]}\n[This comment was deleted, and no longer counts.]`,
});

/** An agent's session may still have the request. */
export const toWithdrawnRequest = ({ id }: Passage): Passage => ({
  id,
  digest: deletedDigest,
  kind: 'request',
  text: `[Comment ${id.replace(/^\D+/, '')} was deleted or resolved, and no longer counts.]`,
});
