/** What `peer merge` may not or need not approve. This file is pure. */
import { sanitizeName } from '../../base/console-text.ts';
import { hasWarning } from '../../forge/text/warning.ts';
import type { LineageJson } from '../../peer/control/schemas/work.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { findAcceptableHold } from '../../view/concerns/concerns.ts';
import { isBad } from '../../view/concerns/head.ts';
import type { MergeReasonType } from '../../view/merge-reason.ts';
import { verdictText } from '../../view/text/checks/verdict-text.ts';
import { polledReasonOf } from '../../view/text/merge/merge-text.ts';
import {
  awaitsOtherPc,
  findOpeningStep,
  hadNoAgent,
  isMerging,
  isRepair,
  isRequested,
  type Work,
} from '../../view/work.ts';
import { isNonActionable } from '../../watch/commands/syntax/courtesy.ts';
import { hasPeerCommand, isMergeCommand } from '../../watch/commands/syntax/grammar.ts';
import { type Post, passageOfPost } from '../../watch/conversation/posts.ts';
import { isConflictRepair } from '../../watch/follow-up/plan/merge-line/repairs.ts';
import { endOf } from '../../watch/follow-up/plan/recheck.ts';
import {
  hasWords,
  isStop,
  isStopped,
  listFindings,
  listOpenSteps,
  listOwnFailures,
  listStopEvents,
  type ReviewState,
  unsettledTexts,
} from './findings.ts';

const reasonsForMergeByHand: readonly (MergeReasonType | null)[] = ['by-hand', 'unknown-task', 'merge-impossible'];

/** Says why `/peer merge` could not lead to a merge, or would override a person's stop. */
export function findObstacle(state: ReviewState): string | null {
  const { work, pull, editsChecksFile } = state;
  const { head, waitsFor, concerns } = work;
  if (isStopped(state)) return 'someone has stopped the work';
  if (waitsFor === 'request') return 'a request for a change is waiting';
  if (waitsFor === 'agent' || waitsFor === 'pc') return describeOpenStep(work);
  if (waitsFor !== 'review' && waitsFor !== 'fix') return 'a follow-up has failed or needs you';
  if (concerns.some(({ level }) => level === 'failure'))
    return head && isBad(head)
      ? verdictText(head)
      : 'its checks failed on an earlier commit, and no result shows a fix';
  if (listOwnFailures(state).length > 0) return 'CI fails';
  const isOwnHold = isBad(head) && findOpeningStep(work) !== null && findAcceptableHold(concerns) !== undefined;
  const waitsAsOwnDraft = awaitsOtherPc(work) && findOpeningStep(work) !== null;
  if (pull.isDraft && !isOwnHold && !waitsAsOwnDraft) return 'it is a draft';
  if (editsChecksFile) return 'it changes `.peer/checks.yml`, so you must merge it yourself';
  const needsHand = pull.fork !== null || reasonsForMergeByHand.includes(work.pull && polledReasonOf(work.pull));
  return needsHand ? 'the mesh may not merge it, so you must merge it yourself' : null;
}

/** Many conflicts need no agent, and no recheck does. */
function describeOpenStep({ current, waitsFor }: Work): string {
  if (isRecheck(current)) return 'the mesh has yet to test it';
  if (isConflictRepair(current)) return 'the mesh has yet to resolve its conflict';
  return waitsFor === 'pc' ? 'a follow-up waits for a PC' : 'an agent has yet to finish its work on it';
}

/** A poller may take this long to see a comment. */
const pollLagMs = 2 * 60_000;

/**
 * Whether a `/peer merge` stands, so that another one would only move the pull request to the end of the line. In doubt,
 * the answer is no, because a person must always be able to renew a cancelled approval.
 */
export function isApproved(state: ReviewState): boolean {
  const { work, pull, posts, notices, pushedAt, login, nowMs } = state;
  const command = posts.findLast(
    ({ place, body, at, editedAt }) => place === 'conversation' && editedAt === at && isMergeCommand(body),
  );
  if (command === undefined) return false;
  const hasNews =
    posts.some((post) => hasWords(post) && post.editedAt >= command.at) ||
    notices.some(({ id }) => id > command.id) ||
    listStopEvents(state).some(({ at }) => at >= command.at) ||
    listOpenSteps(work).some(({ step }) => endOf(step) >= command.at) ||
    work.steps.some((step) => isRequested(step) && endOf(step) >= command.at);
  if (hasNews) return false;
  const isSameHead = pushedAt < command.at;
  if (!isMerging(work)) return isSameHead && command.by === login && Math.abs(nowMs - command.at) < pollLagMs;
  // Only a poll after an agent's repair tells whether the change is still whole.
  const isJudged = work.pull?.head === pull.head && polledReasonOf(work.pull) !== 'agent-working';
  const repair = work.steps.find((step) => isRepair(step) && step.result?.commit === pull.head);
  return isSameHead || (repair !== undefined && (hadNoAgent(repair) || isJudged));
}

type Received = NonNullable<LineageJson['received']>;

/**
 * Returns a warning or a comment that a person must read before approving, or null. `peer merge 21@cc4515a` displays
 * neither, so that form refuses such a pull request. `received` lists the comments that the finished agents have read.
 */
export function findUnseen(state: ReviewState, received: Received): string | null {
  const { pull, posts } = state;
  const warning = listFindings(state).find(({ label }) => label === 'warning');
  if (warning) return `it has a warning: ${warning.text.replace(/\.$/, '')}`;
  if (hasWarning(pull.body)) return 'its description has a warning';
  const open = listOpenSteps(state.work).at(-1);
  if (open) return unsettledTexts[open.cause];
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
