/**
 * The mesh posts some comments on a pull request only once. A hidden marker on the last line identifies such a comment,
 * for example `<!-- issue-mesh: not merged 4711 ended -->`. Other PCs and later versions read these markers, so their
 * texts must never change. Only this file knows the texts.
 */
import { onceMarker, parseOnceMarker } from './marker.ts';

/** `approvalId` is the id of the comment or review that has approved the merge. */
export type PullMarker =
  | { readonly type: 'budget-spent' | 'follow-up-limit' | 'no-push-access' | 'fails-on-base' | 'auto-merge-off' }
  | { readonly type: 'untrusted-head' | 'repair-limit' | 'waits-for-rebase' | 'left-queue'; readonly commit: string }
  | { readonly type: 'update-refused' | 'ci-outage' | 'ci-outage-lasts' | 'failed-after-wait'; readonly commit: string }
  | { readonly type: 'repairs-paused' | 'waits-for-listed-account' | 'ignored-merge'; readonly commentId: number }
  | { readonly type: 'dropped-requests' | 'unfollowed'; readonly at: number | null }
  | { readonly type: 'work-stopped'; readonly taskCount: number }
  | { readonly type: 'reply-limit'; readonly thread: number }
  | { readonly type: 'unfixable-check'; readonly cause: string }
  | { readonly type: 'no-agent'; readonly taskKey: string }
  | { readonly type: 'requirement'; readonly needs: string }
  /** Null stands for every approval before the comment. */
  | { readonly type: 'approval-cancelled'; readonly approvalId: number | null }
  | {
      readonly type: 'not-merged';
      readonly approvalId: number;
      readonly reason: string;
      readonly commit: string | null;
    }
  | { readonly type: 'warnings'; readonly approvalId: number; readonly keys: readonly string[] }
  | {
      readonly type: 'dequeued';
      readonly commit: string;
      readonly approvedAt: number;
      readonly askedAt: number | null;
    };

/** Returns the text inside the marker. */
export function markerIdOf(marker: PullMarker): string {
  switch (marker.type) {
    case 'budget-spent':
      return 'budget spent';
    case 'follow-up-limit':
      return 'follow-up limit';
    case 'no-push-access':
      return 'no access';
    case 'fails-on-base':
      return 'fails on the base';
    case 'auto-merge-off':
      return 'took back auto-merge';
    case 'untrusted-head':
      return `unread ${marker.commit}`;
    case 'repair-limit':
      return `stopped at ${marker.commit}`;
    case 'waits-for-rebase':
      return `waits for a rebase of ${marker.commit}`;
    case 'update-refused':
      return `update refused at ${marker.commit}`;
    case 'ci-outage':
      return `outage of CI at ${marker.commit}`;
    case 'ci-outage-lasts':
      return `no more reruns at ${marker.commit}`;
    case 'failed-after-wait':
      return `failed after a wait at ${marker.commit}`;
    case 'left-queue':
      return `removed from the queue ${marker.commit}`;
    case 'repairs-paused':
      return `no more repairs after ${marker.commentId}`;
    case 'waits-for-listed-account':
      return `waits for a listed account after ${marker.commentId}`;
    case 'ignored-merge':
      return `no yes ${marker.commentId}`;
    case 'dropped-requests':
      return `not carried out ${marker.at}`;
    case 'unfollowed':
      return `unfollowed ${marker.at}`;
    case 'work-stopped':
      return `is stopped after ${marker.taskCount}`;
    case 'reply-limit':
      return `gave up thread ${marker.thread}`;
    case 'unfixable-check':
      return `no commit fixes the ${marker.cause}`;
    case 'no-agent':
      return `no agent for ${marker.taskKey}`;
    case 'requirement':
      return `waits for ${encodeURIComponent(marker.needs)}`;
    case 'approval-cancelled':
      return `not merged ${marker.approvalId} ended`;
    case 'not-merged':
      return `not merged ${marker.approvalId} ${marker.reason}${marker.commit ? ` ${marker.commit}` : ''}`;
    case 'warnings':
      return `warnings ${marker.approvalId} ${marker.keys.join(' ')}`;
    case 'dequeued':
      return `dequeued ${marker.commit} ${marker.approvedAt} ${marker.askedAt}`;
  }
}

export const formatPullMarker = (marker: PullMarker): string => onceMarker(markerIdOf(marker));

/** Versions up to 0.2 had other names for these reasons. */
const renamedReasons = new Map([
  ['fix', 'tests-failed'],
  ['changes', 'changes-requested'],
  ['review', 'review-required'],
  ['rules', 'rule-not-met'],
  ['person', 'not-approved'],
  ['dequeued', 'left-queue'],
  ['outrun', 'base-too-busy'],
]);

type Parser = readonly [pattern: RegExp, toMarker: (first: string, second: string) => PullMarker];

/** The first pattern that matches applies. */
const parsers: readonly Parser[] = [
  [/^waits for a rebase of (\S+)$/, (commit) => ({ type: 'waits-for-rebase', commit })],
  [/^update refused at (\S+)$/, (commit) => ({ type: 'update-refused', commit })],
  [/^outage of CI at (\S+)$/, (commit) => ({ type: 'ci-outage', commit })],
  [/^no more reruns at (\S+)$/, (commit) => ({ type: 'ci-outage-lasts', commit })],
  [/^fails on the base$/, () => ({ type: 'fails-on-base' })],
  [/^no more repairs after (\d+)$/, (id) => ({ type: 'repairs-paused', commentId: Number(id) })],
  [/^no agent for (.+)$/, (taskKey) => ({ type: 'no-agent', taskKey })],
  [/^warnings (\d+) (.*)$/, (id, keys) => ({ type: 'warnings', approvalId: Number(id), keys: keys.split(' ') })],
  [/^not merged (\d+) ended$/, (id) => ({ type: 'approval-cancelled', approvalId: Number(id) })],
  // Versions up to 0.2 waited for some CI checks that no longer count. An update must not merge what they have held.
  [
    /^not merged (\d+) (?:ci|(?:approval|startup|cancelled) \S+)$/,
    (id) => ({ type: 'approval-cancelled', approvalId: Number(id) }),
  ],
  [/^(?:silence|missing-checks) \S+ /, () => ({ type: 'approval-cancelled', approvalId: null })],
  [
    /^not merged (\d+) (\S+)$/,
    (id, reason) => ({
      type: 'not-merged',
      approvalId: Number(id),
      reason: renamedReasons.get(reason) ?? reason,
      commit: null,
    }),
  ],
];

/** Returns the marker of a comment, as written by any version. Returns null for a marker that no rule reads. */
export function parsePullMarker(body: string): PullMarker | null {
  const id = parseOnceMarker(body) ?? '';
  for (const [pattern, toMarker] of parsers) {
    const match = pattern.exec(id);
    if (match !== null) return toMarker(match[1] ?? '', match[2] ?? '');
  }
  return null;
}

export const isSameMarker = (posted: PullMarker | null, marker: PullMarker): boolean =>
  posted?.type === marker.type && markerIdOf(posted) === markerIdOf(marker);

/** Returns the marker as an older version has spelled it in one of these comments, so that it is not posted again. */
export function findPostedSpelling(marker: PullMarker, comments: readonly { readonly body: string }[]): string {
  const posted = comments.find(({ body }) => isSameMarker(parsePullMarker(body), marker));
  return onceMarker((posted && parseOnceMarker(posted.body)) ?? markerIdOf(marker));
}
