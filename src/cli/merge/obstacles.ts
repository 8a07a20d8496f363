/** What `peer merge` may not approve. Each function returns a reason, or null. They are pure. */
import { sanitizeName } from '../../base/console-text.ts';
import { hasWarning } from '../../forge/text/warning.ts';
import type { LineageJson } from '../../peer/control/work-schemas.ts';
import { findAcceptableHold } from '../../view/concerns/concerns.ts';
import { isBad } from '../../view/head.ts';
import type { MergeReasonType } from '../../view/merge-reason.ts';
import { verdictText } from '../../view/text/checks/verdict-text.ts';
import { polledReasonOf } from '../../view/text/merge/merge-text.ts';
import { findOpeningStep } from '../../view/work.ts';
import { isNonActionable } from '../../watch/commands/syntax/courtesy.ts';
import { hasPeerCommand } from '../../watch/commands/syntax/grammar.ts';
import { type Post, passageOfPost } from '../../watch/conversation/posts.ts';
import {
  hasWords,
  isStop,
  isStopped,
  listFindings,
  listOwnFailures,
  listStopEvents,
  type ReviewState,
} from './findings.ts';

const reasonsForMergeByHand: readonly (MergeReasonType | null)[] = ['by-hand', 'unknown-task', 'merge-impossible'];

/** Says why `/peer merge` could not lead to a merge, or would override a person's stop. */
export function findObstacle(state: ReviewState): string | null {
  const { work, pull, editsChecksFile } = state;
  const { head, waitsFor, concerns } = work;
  if (isStopped(state)) return 'someone has stopped the work';
  if (waitsFor === 'agent' || waitsFor === 'pc' || waitsFor === 'request')
    return 'an agent has yet to finish its work on it';
  if (waitsFor !== 'review' && waitsFor !== 'fix') return 'a follow-up has failed or needs you';
  if (concerns.some(({ level }) => level === 'failure'))
    return head && isBad(head)
      ? verdictText(head)
      : 'its checks failed on an earlier commit, and no result shows a fix';
  if (listOwnFailures(state).length > 0) return 'CI fails';
  const isOwnHold = isBad(head) && findOpeningStep(work) !== null && findAcceptableHold(concerns) !== undefined;
  if (pull.isDraft && !isOwnHold) return 'it is a draft';
  if (editsChecksFile) return 'it changes `.peer/checks.yml`, so you must merge it yourself';
  const needsHand = pull.fork !== null || reasonsForMergeByHand.includes(work.pull && polledReasonOf(work.pull));
  return needsHand ? 'the mesh may not merge it, so you must merge it yourself' : null;
}

type Received = NonNullable<LineageJson['received']>;

/** `ID@COMMIT` shows nothing, so it may accept nothing. `received` is what the finished agents have read. */
export function findUnseen(state: ReviewState, received: Received): string | null {
  const { pull, posts } = state;
  const warning = listFindings(state).find(({ label }) => label === 'warning');
  if (warning) return `it has a warning: ${warning.text.replace(/\.$/, '')}`;
  if (hasWarning(pull.body)) return 'its description has a warning';
  const stop = listStopEvents(state).find(({ at }) => at >= pull.openedAt);
  if (stop) return `${sanitizeName(stop.by?.login ?? 'someone')} has stopped the work before`;
  const post = posts.find((one) => one.editedAt >= pull.openedAt && hasWords(one) && !isSettled(one, received));
  if (post === undefined) return null;
  const deed = isStop(post) ? 'stopped the work before' : `commented${post.place === 'issue' ? ' on the issue' : ''}`;
  return `${sanitizeName(post.by)} has ${deed}`;
}

function isSettled(post: Post, received: Received): boolean {
  if (isStop(post)) return false;
  // An emoji alone may be a stop sign.
  if (/\p{L}|\+1/u.test(post.body) && isNonActionable(post.body)) return true;
  const { id, digest } = passageOfPost(post);
  // An agent reads an objection as a remark, which settles nothing.
  return received.some((one) => one.id === id && one.digest === digest && (one.isRequest || hasPeerCommand(post.body)));
}
