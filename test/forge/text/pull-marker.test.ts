import { expect, test } from 'vitest';
import {
  findPostedSpelling,
  formatPullMarker,
  type PullMarker,
  parsePullMarker,
} from '../../../src/forge/text/pull-marker.ts';

const markerWith = (id: string): string => `<!-- issue-mesh: ${id} -->`;

/** The markers that rules read again. */
const readMarkers: readonly (readonly [string, PullMarker])[] = [
  ['fails on the base', { type: 'fails-on-base' }],
  ['waits for a rebase of abc', { type: 'waits-for-rebase', commit: 'abc' }],
  ['update refused at abc', { type: 'update-refused', commit: 'abc' }],
  ['no more repairs after 7', { type: 'repairs-paused', commentId: 7 }],
  ['no agent for github:a/b!2:checks:abc', { type: 'no-agent', taskKey: 'github:a/b!2:checks:abc' }],
  ['not merged 7 ended', { type: 'approval-cancelled', approvalId: 7 }],
  ['not merged 7 draft', { type: 'not-merged', approvalId: 7, reason: 'draft', commit: null }],
  ['warnings 7 aa bb', { type: 'warnings', approvalId: 7, keys: ['aa', 'bb'] }],
];

test.each<readonly [string, PullMarker]>([
  ...readMarkers,
  ['budget spent', { type: 'budget-spent' }],
  ['follow-up limit', { type: 'follow-up-limit' }],
  ['no access', { type: 'no-push-access' }],
  ['took back auto-merge', { type: 'auto-merge-off' }],
  ['unread abc', { type: 'untrusted-head', commit: 'abc' }],
  ['stopped at abc', { type: 'repair-limit', commit: 'abc' }],
  ['removed from the queue abc', { type: 'left-queue', commit: 'abc' }],
  ['waits for a listed account after 7', { type: 'waits-for-listed-account', commentId: 7 }],
  ['no yes 7', { type: 'ignored-merge', commentId: 7 }],
  ['not carried out 5', { type: 'dropped-requests', at: 5 }],
  ['unfollowed 5', { type: 'unfollowed', at: 5 }],
  ['is stopped after 2', { type: 'work-stopped', taskCount: 2 }],
  ['gave up thread 7', { type: 'reply-limit', thread: 7 }],
  ['no commit fixes the title', { type: 'unfixable-check', cause: 'title' }],
  ['waits for CLA%20--%3E', { type: 'requirement', needs: 'CLA -->' }],
  ['not merged 7 run-failed abc', { type: 'not-merged', approvalId: 7, reason: 'run-failed', commit: 'abc' }],
  ['dequeued abc 5 null', { type: 'dequeued', commit: 'abc', approvedAt: 5, askedAt: null }],
])('the marker `%s` keeps the text that other versions look for', (id, marker) => {
  expect(formatPullMarker(marker)).toBe(markerWith(id));
});

test.each<readonly [string, unknown]>([
  ...readMarkers,
  ['not merged 7 ci', { type: 'approval-cancelled', approvalId: 7 }],
  ['not merged 7 startup abc', { type: 'approval-cancelled', approvalId: 7 }],
  ['silence abc 0', { type: 'approval-cancelled', approvalId: null }],
  ['missing-checks abc 0', { type: 'approval-cancelled', approvalId: null }],
  ['from a newer version', null],
])('the marker `%s` is read from the last line of a comment', (id, marker) => {
  expect(parsePullMarker(`Text.\n\n${markerWith(id)}`)).toEqual(marker);
  expect(parsePullMarker(`> ${markerWith(id)}\nA quote.`)).toBeNull();
});

test('a comment that an older version has posted under another name is recognized', () => {
  const marker = { type: 'not-merged', approvalId: 7, reason: 'tests-failed', commit: null } as const;
  const postedFor = (id: number) => [{ body: `Text.\n\n${markerWith(`not merged ${id} fix`)}` }];
  expect(findPostedSpelling(marker, postedFor(7))).toBe(markerWith('not merged 7 fix'));
  expect(findPostedSpelling(marker, postedFor(6))).toBe(markerWith('not merged 7 tests-failed'));
});
