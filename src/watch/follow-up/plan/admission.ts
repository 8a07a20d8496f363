/**
 * `--only-from` lists the users who may start agents. Anyone else's request waits until a listed user comments `/peer`
 * after it. Without that flag, every user with write access may start an agent.
 */

import { isListedAt, isPassedOn } from '../../commands/access/restriction.ts';
import { hasPeerCommand } from '../../commands/syntax/grammar.ts';
import type { Post } from '../open-pull.ts';
import type { PullSnapshot } from './input.ts';

export type Written = Pick<Post, 'id' | 'by' | 'at' | 'body' | 'issue'> & Partial<Pick<Post, 'editedAt'>>;

/** Whether the post may start an agent, provided that its author has write access. */
export function isAdmitted({ restriction, lastPeerComment, pull, trackedPull }: PullSnapshot, post: Written): boolean {
  const { by, at, body, issue = pull.number } = post;
  if (isListedAt(restriction, by, at)) return true;
  // A listed user's `/peer` does not admit an unlisted user's comment on the issue, or their command on a pull request
  // that the mesh did not open. The unlisted user may run a mesh too, and may have meant that mesh.
  const isOwnPull = trackedPull.task !== null || trackedPull.expiredAt !== undefined;
  if (lastPeerComment === null || issue !== pull.number || (!isOwnPull && hasPeerCommand(body))) return false;
  return isPassedOn(post, { id: lastPeerComment.comment ?? 0, at: lastPeerComment.at });
}
