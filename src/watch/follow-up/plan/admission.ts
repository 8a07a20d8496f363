/**
 * With `--only-from`, what a colleague asks for on a pull request is a plain comment until a listed account's `/peer`
 * passes it on. Without that flag, everything is admitted.
 */
import { hasPeerCommand } from '../../commands/grammar.ts';
import { isListedAt } from '../../commands/restriction.ts';
import type { Post } from '../open-pull.ts';
import type { PullSnapshot } from './state.ts';

export type Written = Pick<Post, 'id' | 'by' | 'at' | 'body' | 'issue'> & Partial<Pick<Post, 'editedAt'>>;

/** Whether the post may start an agent, provided that its author has write access. */
export function isAdmitted({ restriction, goAhead, pull, trackedPull }: PullSnapshot, post: Written): boolean {
  const { id, by, at, body, editedAt = at, issue = pull.number } = post;
  if (isListedAt(restriction, by, at)) return true;
  // A command on the issue, or on somebody else's pull request, may be meant for the colleague's own mesh.
  const isOwnPull = trackedPull.task !== null || trackedPull.expiredAt !== undefined;
  if (goAhead === null || issue !== pull.number || (!isOwnPull && hasPeerCommand(body))) return false;
  // A forge tells the time in whole seconds.
  return editedAt < goAhead.at || (at === goAhead.at && editedAt === at && id < (goAhead.comment ?? 0));
}
