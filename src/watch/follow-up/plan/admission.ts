/**
 * `--only-from` lists the users who may start agents. Anyone else's request waits until a listed user comments `/peer`
 * after it. Without that flag, every user with write access may start an agent.
 */
import { hasPeerCommand } from '../../commands/grammar.ts';
import { isListedAt } from '../../commands/restriction.ts';
import type { Post } from '../open-pull.ts';
import type { PullSnapshot } from './input.ts';

export type Written = Pick<Post, 'id' | 'by' | 'at' | 'body' | 'issue'> & Partial<Pick<Post, 'editedAt'>>;

/** Whether the post may start an agent, provided that its author has write access. */
export function isAdmitted({ restriction, lastPeerComment, pull, trackedPull }: PullSnapshot, post: Written): boolean {
  const { id, by, at, body, editedAt = at, issue = pull.number } = post;
  if (isListedAt(restriction, by, at)) return true;
  // On the issue or on somebody else's pull request, a colleague's command may be meant for their own mesh.
  const isOwnPull = trackedPull.task !== null || trackedPull.expiredAt !== undefined;
  if (lastPeerComment === null || issue !== pull.number || (!isOwnPull && hasPeerCommand(body))) return false;
  // Timestamps have whole seconds, so within one second the comment ids give the order.
  return (
    editedAt < lastPeerComment.at ||
    (at === lastPeerComment.at && editedAt === at && id < (lastPeerComment.comment ?? 0))
  );
}
