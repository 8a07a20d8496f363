/** What `peer merge` may not or need not approve. This file is pure. */
import { sanitizeName } from '../../base/console-text.ts';
import { hasWarning } from '../../forge/text/warning.ts';
import type { LineageJson } from '../../peer/control/schemas/work.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import { hasConcern } from '../../view/concerns/concerns.ts';
import { isBad } from '../../view/concerns/head.ts';
import type { MergePreview } from '../../view/merge-preview.ts';
import type { MergeReasonType } from '../../view/merge-reason.ts';
import { headlineOfHead } from '../../view/text/checks/verdict-text.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { polledReasonOf } from '../../view/text/merge/merge-text.ts';
import { isMerging, type Work } from '../../view/work.ts';
import { isNonActionable } from '../../watch/commands/syntax/courtesy.ts';
import { hasPeerCommand, isMergeCommand } from '../../watch/commands/syntax/grammar.ts';
import { type Post, passageOfPost } from '../../watch/conversation/posts.ts';
import { listHolds } from '../../watch/follow-up/plan/merge/decide.ts';
import { nameBlocker } from '../../watch/follow-up/plan/merge/preview.ts';
import { isConflictRepair } from '../../watch/follow-up/plan/merge-line/repairs.ts';
import {
  hasWords,
  isStop,
  listFindings,
  listOpenSteps,
  listStopEvents,
  type ReviewState,
  unsettledTexts,
} from './findings.ts';

const byHand = () => 'the mesh may not merge it, so you must merge it yourself';

/** Follows "You cannot approve this here, because". */
const obstacleTexts: Readonly<Partial<Record<MergeReasonType, (work: Work) => string>>> = {
  stopped: () => 'someone has stopped the work',
  'request-waiting': () => 'a request for a change is waiting',
  'agent-working': describeOpenStep,
  'tests-failed': ({ head }) =>
    head && isBad(head)
      ? headlineOfHead(head).fact
      : 'its checks failed on an earlier commit, and no result shows a fix',
  'check-failed': () => 'CI fails',
  draft: () => 'it is a draft',
  'edits-checks-file': () => 'it changes `.peer/checks.yml`, so you must merge it yourself',
  'by-hand': byHand,
  'unknown-task': byHand,
  'merge-impossible': byHand,
};

/** Says why `/peer merge` could not lead to a merge, or would override a person's stop. */
export const findObstacle = ({ work, preview: { obstacle } }: ReviewState): string | null =>
  obstacle && (obstacleTexts[obstacle]?.(work) ?? rowOf(obstacle).text);

/** Uses the poller's last reason if the peer has no preview of this head. Only the poller knows of a refused merge. */
export function orLastPoll(preview: MergePreview | null, state: Omit<ReviewState, 'preview'>): MergePreview {
  const { work, pull, posts } = state;
  // Before an approval, the poller does not judge CI.
  const type = work.pull && polledReasonOf({ ...work.pull, checks: null });
  const reason = type && { type, needs: work.pull?.waitsFor };
  const obstacle = type && type in obstacleTexts ? type : null;
  if (preview?.head === pull.head)
    return type && rowOf(type).wire === 'refused'
      ? { ...preview, after: reason, obstacle: preview.obstacle ?? obstacle }
      : preview;
  const isWithdrawn = type === 'changes-requested' && !hasRequestedChanges(state);
  const kind = type && !isWithdrawn && rowOf(type).kind;
  const failure = hasConcern(work.concerns, 'tests-failed') ? 'tests-failed' : null;
  return {
    warnings: [],
    inheritedChecks: [],
    missingChecks: [],
    head: pull.head,
    // In doubt, the answer is no, because a person must always be able to renew a cancelled approval.
    isApproved: isMerging(work) && work.pull?.head === pull.head && isMergeCommand(posts.at(-1)?.body ?? ''),
    before: reason,
    after: kind === 'wait' || kind === 'blocker' ? reason : { type: 'rechecking' },
    blockers: [
      ...listHolds(pull).map(nameBlocker),
      ...(hasRequestedChanges(state) ? [{ type: 'changes-requested' } as const] : []),
    ],
    obstacle: failure ?? obstacle,
  };
}

/** The approval withdraws the user's own request. Only users with write access count, and `posts` has their reviews. */
const hasRequestedChanges = ({ pull, posts, login }: Omit<ReviewState, 'preview'>): boolean =>
  pull.decisions.some(
    ({ by, verdict }) => verdict === 'changes-requested' && by !== login && posts.some((post) => post.by === by),
  );

/** Many conflicts need no agent, and no recheck does. */
function describeOpenStep({ current, waitsFor }: Work): string {
  if (isRecheck(current)) return 'the mesh has yet to test it';
  if (isConflictRepair(current)) return 'the mesh has yet to resolve its conflict';
  return waitsFor === 'pc' ? 'a follow-up waits for a PC' : 'an agent has yet to finish its work on it';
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
