/**
 * With `--only-from`, what a colleague asks for on a pull request is a plain comment until a listed account's `/peer`
 * passes it on. Without that flag, everything is admitted.
 */
import { isListedAt } from '../../commands/restriction.ts';
import type { Post } from '../open-pull.ts';
import type { PullSnapshot } from './state.ts';

export type Written = Pick<Post, 'id' | 'by' | 'at' | 'issue'> & Partial<Pick<Post, 'editedAt'>>;

/** Whether the post may start an agent, provided that its author has write access. */
export function isAdmitted({ restriction, goAhead, pull }: PullSnapshot, post: Written): boolean {
  const { id, by, at, editedAt = at, issue = pull.number } = post;
  if (isListedAt(restriction, by, at)) return true;
  // A request on the issue may be meant for the colleague's own mesh.
  if (goAhead === null || issue !== pull.number) return false;
  // A forge tells the time in whole seconds.
  return editedAt < goAhead.at || (at === goAhead.at && editedAt === at && id < (goAhead.comment ?? 0));
}
