import { describe, expect, test } from 'vitest';
import { listNews, type ReviewState } from '../../../src/cli/merge/findings.ts';
import { findObstacle, findUnseen, orLastPoll } from '../../../src/cli/merge/obstacles.ts';
import { listOverlaps } from '../../../src/cli/merge/overlaps.ts';
import { describeNextStep, formatSummary } from '../../../src/cli/merge/summary.ts';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import type { LineComment, PullCheck } from '../../../src/forge/reviews.ts';
import { formatPullMarker } from '../../../src/forge/text/pull-marker.ts';
import { formatWarning, withWarningOf } from '../../../src/forge/text/warning.ts';
import { reasonFor } from '../../../src/protocol/stored/ends.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { MergePreview } from '../../../src/view/merge-preview.ts';
import type { MergeReason, MergeReasonType } from '../../../src/view/merge-reason.ts';
import type { PullJson, TaskJson } from '../../../src/view/task-json.ts';
import { mergeReasonTypes, rowOf } from '../../../src/view/text/merge/merge-table.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { type Post, passageOfPost } from '../../../src/watch/conversation/posts.ts';
import type { OpenPull } from '../../../src/watch/follow-up/open-pull.ts';
import { explain } from '../../../src/watch/follow-up/plan/merge/comments.ts';
import { peerIdOf } from '../../sim/world.ts';
import { at, commit, followUp, pushed, step } from '../../view/steps.ts';
import { PullWorld } from '../../watch/follow-up/plan/world.ts';

const timeOf = (hour: number) => wallMs(Date.parse(at(hour)));

interface Situation extends Partial<Omit<ReviewState, 'pull' | 'work' | 'preview'>> {
  /** What the peer says. Without it, the peer has no login, and the poller's last reason counts. */
  readonly preview?: Partial<MergePreview>;
  readonly result?: Partial<NonNullable<TaskJson['result']>>;
  readonly polled?: Partial<PullJson>;
  readonly pull?: Partial<OpenPull>;
  readonly isOthers?: boolean;
  readonly followUps?: readonly TaskJson[];
}

/** The work began at 1:00, and its verified pull request opened at 2:00. */
function stateOf({ result, polled, pull, isOthers, followUps = [], preview, ...rest }: Situation = {}): ReviewState {
  const done = pushed(1, true, polled);
  const fields = { ...done, result: { ...done.result, base: commit(9).slice(0, 12), ...result } };
  const task = isOthers ? followUp(`recheck:${commit(1)}-9`, 1, fields) : step('Fix it', 1, fields);
  const read = {
    work: piecesOfWork([task, ...followUps])[0] ?? expect.unreachable(),
    pull: { ...new PullWorld(true).pull, number: 2, head: commit(1), openedAt: timeOf(2), checks: [], ...pull },
    baseTip: commit(9),
    mergeBase: commit(9),
    pushes: null,
    issue: null,
    overlaps: [],
    login: 'anna',
    posts: [],
    events: [],
    notices: [],
    botFindings: [],
    askedReviewers: [],
    label: 'peer',
    nowMs: timeOf(9),
    ...rest,
  };
  const ofPeer = preview && { ...orLastPoll(null, read), before: null, after: null, obstacle: null, ...preview };
  return { ...read, preview: orLastPoll(ofPeer ?? null, read) };
}

/** The peer finds a warning that the mesh has not listed yet. */
const unlisted = (warning: MergeReason): Situation => ({
  preview: {
    after: { type: warning.type },
    warnings: [{ type: warning.type, text: explain(warning), needsSecondApproval: true }],
  },
});
const removedCommit = unlisted({ type: 'removed-commits', base: 'main', commit: commit(7) });
const named = (name: string) => [{ name, url: null }];

const passOnOtherPc = followUp(`recheck:${commit(1)}-8`, 3, { ...pushed(1, true), worker: peerIdOf('laptop') });

const summaryOf = (situation: Situation): string => formatSummary(stateOf(situation), () => 'pc', null);

const post = (body: string, hour = 3, more: Partial<Post> = {}): Post => ({
  id: 5,
  by: 'anna',
  body,
  at: timeOf(hour),
  editedAt: timeOf(hour),
  place: 'conversation',
  issue: 2,
  ...more,
});

const check = (name: string, state: PullCheck['state'], more: Partial<PullCheck> = {}): PullCheck => ({
  name,
  state,
  url: null,
  jobId: null,
  annotatedRunId: null,
  outputText: '',
  ...more,
});

const finding: LineComment = {
  ...post('This charges twice.'),
  by: 'greptile-apps[bot]',
  thread: 5,
  commit: commit(1),
  path: 'cart.js',
  position: 'line 1',
  hunk: '',
};
const redReview = { failedReviewChecks: [check('Greptile Review', 'failed')] };

const listOf = (item: string, keys = ['0a1b2c3d']) => {
  const body = `Read this first:\n\n- ${item}\n\n${formatPullMarker({ type: 'warnings', approvalId: 1, keys })}`;
  return [{ id: 9, issue: 2, by: null, body, at: timeOf(4), editedAt: timeOf(4) }];
};

const oldFailure = {
  verified: false,
  testProblem: { code: 'fails-on-base', subject: 'npm test' },
  checks: [{ command: 'npm test', result: 'fails-on-base', reason: null }],
  oldFailures: { passed: 2, failed: 1, names: ['needs the internet'], omittedNames: 0, firstError: null },
};
const removal = { verified: null, testProblem: { code: 'removed', subject: 'npm test' }, removedTests: 1 };
const draft = { pull: { isDraft: true }, polled: { mergeReason: 'draft' } };

/** Either the words that the summary must have, or why `m` is not offered. */
type Case = readonly [Situation, { readonly prints: string } | { readonly refuses: string }];

const polled = (type: MergeReasonType, prints: string, waitsFor?: string): Case => [
  { polled: { mergeReason: type, ...(waitsFor && { waitsFor }) } },
  { prints },
];
const ready = (type: MergeReasonType): Case => polled(type, 'its checks pass');

/** The poller reports a warning only after an approval, so these cases do not rely on its reason. */
const cases: Readonly<Partial<Record<MergeReasonType, Case>>> = {
  'old-failures': [{ ...draft, result: oldFailure }, { prints: 'with and without this change: `needs the internet`' }],
  'removed-tests': [{ ...draft, result: removal }, { prints: 'removes or skips tests' }],
  'tests-not-run': [
    { isOthers: true, result: { verified: null, testProblem: { code: 'blocked-host', subject: 'a.test' } } },
    { prints: 'could not run the tests' },
  ],
  'own-tests-skipped': [
    { result: { verified: null, checks: [{ command: 'pytest', result: 'passed', reason: 'own-tests-skipped' }] } },
    { prints: 'Tests of this change were skipped' },
  ],
  'edited-tests': [{ result: { oldTests: 'fail' } }, { prints: 'Existing tests have changed' }],
  'work-left-out': [
    { result: { incomplete: true, details: { omissions: { workflows: { names: ['ci.yml'], count: 1 } } } } },
    { prints: 'change to `ci.yml` was withheld' },
  ],
  'open-objection': [
    { result: { verified: false, details: { settings: { pc: 'desktop' } } }, followUps: [passOnOtherPc] },
    { prints: 'A pass on another PC does not show a fix' },
  ],
  'request-ignored': [{ result: { overruled: { cancel: true, notes: [] } } }, { prints: 'was cancelled on one PC' }],
  'entry-in-release': [{ result: { hasEntryInRelease: true } }, { prints: 'under a released version' }],
  'edited-settings': [{ notices: listOf('A repair has changed `tsconfig.json`.') }, { prints: '`tsconfig.json`' }],
  'removed-commits': [removedCommit, { prints: 'git rebase --onto origin/main 777777777777' }],
  'review-check-failed': [{ pull: redReview, botFindings: [finding] }, { prints: '`Greptile Review` has failed, and' }],
  'check-missing': [{ notices: listOf('`lint` has not started.') }, { prints: '`lint` has not started.' }],
  'check-stalled': [
    unlisted({ type: 'check-stalled', checks: named('preview') }),
    { prints: 'waited an hour for a result from `preview`' },
  ],
  'run-needs-approval': [
    unlisted({ type: 'run-needs-approval', checks: named('Deploy') }),
    { prints: '`Deploy` is waiting for approval' },
  ],
  'run-without-jobs': [
    unlisted({ type: 'run-without-jobs', checks: named('Docs') }),
    { prints: '`Docs` ended without any job' },
  ],
  'ci-outage': [unlisted({ type: 'ci-outage', checks: named('test') }), { prints: 'CI has no result for `test`' }],
  'checks-expired': [unlisted({ type: 'checks-expired' }), { prints: 'CI may have failed' }],

  'newer-comment': [{ posts: [post('Do not merge this.')] }, { prints: '| Do not merge this.' }],
  'newer-stop': [{ posts: [post('/peer stop'), post('/peer', 4, { id: 6 })] }, { prints: '| /peer stop' }],
  'bot-findings': [{ botFindings: [finding] }, { prints: 'This charges twice.' }],
  'unapproved-untested': [{ polled: { head: commit(2) } }, { prints: 'not checked: the mesh has not tested' }],
  'unapproved-old-result': [{ polled: { base: 'another' } }, { prints: 'checked with an older base' }],
  'newer-request': polled('newer-request', 'has cancelled the approval'),
  'bot-review': polled('bot-review', 'acted on a bot’s review'),
  'newer-commit': polled('newer-commit', 'a new commit has cancelled'),
  reopened: polled('reopened', 'closing the pull request has cancelled'),
  retargeted: polled('retargeted', 'a change of the base branch has cancelled'),
  'change-undone': polled('change-undone', 'undid the change in a.js', 'a review, which undid the change in a.js'),
  'cancelled-earlier': polled('cancelled-earlier', 'the approval was cancelled'),
  'not-only-bot': polled('not-only-bot', 'covers only the bot’s own commits'),
  'update-unverified': polled('update-unverified', 'needs a verified result'),
  'update-vetoed': polled('update-vetoed', 'removed the merge label from another update'),
  'update-reverted': polled('update-reverted', '#4 was reverted', 'a `/peer merge`, because #4 was reverted'),
  'update-not-compared': polled('update-not-compared', 'refused or reverted this update'),
  'label-removed': polled('label-removed', 'the merge label was removed'),
  'unapproved-behind': polled('unapproved-behind', 'must be up to date'),
  'left-queue': polled('left-queue', 'left the merge queue'),
  'review-requested': [{ askedReviewers: ['anna', 'ben'] }, { prints: 'A review by `ben` is requested' }],
  'not-approved': ready('not-approved'),
  unprotected: ready('unprotected'),

  stopped: [{ polled: { stopped: true } }, { refuses: 'stopped the work' }],
  draft: [draft, { refuses: 'it is a draft' }],
  'by-hand': [{ polled: { mergeReason: 'by-hand' } }, { refuses: 'merge it yourself' }],
  'merge-impossible': [{ polled: { mergeReason: 'merge-impossible' } }, { refuses: 'merge it yourself' }],
};

/** A new `/peer merge` also ends these blockers. */
const overridableBlockers: readonly MergeReasonType[] = ['stopped', 'draft', 'left-queue', 'merge-impossible'];
const overridable = mergeReasonTypes.filter(
  (type) => ['warning', 'approval'].includes(rowOf(type).kind) || overridableBlockers.includes(type),
);

test.each(overridable)('an approval can override %s, so that is printed, or `m` is not offered', (type) => {
  const [situation, outcome] = cases[type] ?? expect.unreachable(`add a case for ${type}`);
  const obstacle = findObstacle(stateOf(situation));
  if ('refuses' in outcome) return expect(obstacle).toContain(outcome.refuses);
  expect([obstacle, summaryOf(situation).split(outcome.prints).length - 1], summaryOf(situation)).toEqual([null, 1]);
  if (rowOf(type).kind === 'warning') expect(findUnseen(stateOf(situation), [])).toContain('it has a warning');
});

test.each<[string, Situation]>([
  ['its checks fail', { result: { verified: false } }],
  [
    'fails without the change too',
    { ...draft, result: { ...oldFailure, checks: [], testProblem: { code: 'not-comparable', subject: 'a' } } },
  ],
  ['CI fails', { polled: { mergeReason: 'check-failed' } }],
  ['a request for a change is waiting', { polled: { mergeReason: 'request-waiting' } }],
  ['`.peer/checks.yml`', { preview: { obstacle: 'edits-checks-file' } }],
  ['merge it yourself', { preview: {}, polled: { mergeReason: 'merge-impossible' } }],
  ['it is a draft', { ...draft, result: removal, isOthers: true }],
])('`m` is not offered if %s', (reason, situation) => {
  expect(findObstacle(stateOf(situation))).toContain(reason);
});

test('a check that fails on the base branch too is named, and `m` is offered', () => {
  const checks = [check('audit', 'failed')];
  const situation = {
    pull: { checks },
    preview: { inheritedChecks: ['audit'] },
    polled: { checks: 'failed' as const },
  };
  expect([findObstacle(stateOf(situation)), summaryOf(situation)]).toEqual([
    null,
    expect.stringContaining('failed on `main` too: `audit`'),
  ]);
});

test("a review bot's failed check without a finding is a note", () => {
  expect(summaryOf({ pull: redReview })).toMatch(/^note .*`Greptile Review`/m);
  expect(findUnseen(stateOf({ pull: redReview }), [])).toBeNull();
});

test('a warning stands once, although the result, the description and a list all have it', () => {
  const result = { oldTests: 'fail' } as const;
  const text = stateOf({ result }).work.concerns[0]?.text ?? expect.unreachable();
  const body = withWarningOf(formatWarning([text, 'An older PC warns.']), 'Closes #1.');
  const summary = summaryOf({ result, pull: { body }, notices: listOf(text) });
  expect([summary.split(text).length - 1, summary.split('An older PC warns.').length - 1]).toEqual([1, 1]);
});

test('what people write stays text', () => {
  const summary = summaryOf({ posts: [post('Wait.\x1b[2J\r\x07\nwarning    none', 3, { by: 'a\x1b[31m' })] });
  expect(summary).not.toMatch(/[^\P{Cc}\n]/u);
  expect(summary).toContain('\n| warning    none');
});

test.each<[string, Situation]>([
  ['The mesh will merge it.', { preview: {} }],
  ['The mesh will test it with the newest `main`, and then merge it.', { preview: { after: { type: 'rechecking' } } }],
  ['The merge waits for CI.', { preview: { after: { type: 'checks-running' } } }],
  ['The merge waits for an approving review.', { preview: { after: { type: 'review-required' } } }],
  ['The mesh will list its warnings. To accept them, run `peer merge 2` again.', removedCommit],
])('after the approval, the command says: %s', (text, situation) => {
  expect(describeNextStep(stateOf(situation))).toBe(text);
});

describe('between the question and the key', () => {
  const shown = { posts: [post('Fine.')] };

  test.each<[string, Situation]>([
    ['a comment', { posts: [...shown.posts, post('Wait.', 4, { id: 6 })] }],
    ['an edit', { posts: [post('Not fine.')] }],
    ['a comment that the forge dates before the work', { posts: [...shown.posts, post('Wait.', 0, { id: 6 })] }],
    ['a warning', { ...shown, result: { hasEntryInRelease: true } }],
    ["a bot's finding", { ...shown, botFindings: [finding] }],
  ])('%s is news', (_, situation) => {
    expect(listNews(stateOf(shown), stateOf(situation))).toHaveLength(1);
  });

  test("CI's progress, a moved base and another approval are none", () => {
    const before = stateOf({ ...shown, pull: { checks: [check('test', 'running')] } });
    const after = stateOf({
      posts: [...shown.posts, post('/peer merge', 4, { id: 6 })],
      pull: { checks: [check('test', 'passed')] },
      baseTip: commit(8),
      polled: { base: 'another', mergeReason: 'other-pull-first' },
    });
    expect(listNews(before, after)).toEqual([]);
  });
});

describe('ID@COMMIT', () => {
  const judge = (one: Post, received?: { readonly body?: string; readonly isRequest: boolean }) => {
    const { id, digest } = passageOfPost({ ...one, body: received?.body ?? one.body });
    return findUnseen(stateOf({ posts: [one] }), received ? [{ id, digest, isRequest: received.isRequest }] : []);
  };

  test.each(['LGTM', 'Thanks!', '/peer merge', '/peer retry'])('lets %s pass', (body) => {
    expect(judge(post(body))).toBeNull();
  });

  test.each(['Do not merge this.', '🛑', '/peer rename it'])('refuses %s', (body) => {
    expect(judge(post(body))).toBe('anna has commented');
  });

  test('lets a comment from before the pull request pass, unless it was edited since', () => {
    expect(judge(post('Mind the rounding.', 1))).toBeNull();
    expect(judge(post('Mind the rounding.', 1, { editedAt: timeOf(3) }))).toBe('anna has commented');
  });

  test('lets a request pass whose present text a finished agent has received', () => {
    expect(judge(post('/peer rename it'), { isRequest: false })).toBeNull();
    expect(judge(post('Rename it.', 3, { place: 'review' }), { isRequest: true })).toBeNull();
    expect(judge(post('/peer delete it'), { body: '/peer rename it', isRequest: true })).toBe('anna has commented');
  });

  test('refuses an objection that an agent has only read, and any stop', () => {
    expect(judge(post('Do not merge this.'), { isRequest: false })).toBe('anna has commented');
    expect(judge(post('/peer stop'), { isRequest: true })).toBe('anna has stopped the work before');
  });
});

describe('what no longer holds', () => {
  test('a stop from before the pull request is shown, and `m` is offered', () => {
    const situation = { posts: [post('/peer stop', 1, { place: 'issue', issue: 1 })] };
    expect(summaryOf(situation)).toContain('| /peer stop');
    expect(findObstacle(stateOf(situation))).toBeNull();
  });

  test('a listed warning that the pull request no longer shows is not stated as a fact', () => {
    const notices = listOf('The pull request contains commit 1234567.');
    expect(summaryOf({ notices })).toContain('Listed earlier by the mesh: The pull request contains');
  });
});

describe('a rejection by another PC', () => {
  const rejected = {
    result: { verified: false, details: { settings: { pc: 'desktop' } } },
    followUps: [passOnOtherPc],
  };
  const asking = { preview: { after: { type: 'awaits-author' } } } as const;

  test('is a wait while the mesh asks that PC', () => {
    expect(summaryOf({ ...rejected, ...asking })).toMatch(/^waits +for desktop to test the change$/m);
    expect(summaryOf({ ...rejected, ...asking })).not.toMatch(/^warning/m);
  });

  test('is also a warning on a later commit, because the approval would merge once that PC is off', () => {
    const fix = followUp('review:5', 3, { ...pushed(2, true), worker: peerIdOf('laptop') });
    expect(summaryOf({ ...rejected, ...asking, followUps: [fix] })).toMatch(/^warning +The checks have failed/m);
  });

  test('stands once, although the result, the peer and a list all have it', () => {
    const warning = { type: 'open-objection', text: stateOf(rejected).work.concerns[0]?.text ?? '' } as const;
    const summary = summaryOf({ ...rejected, ...unlisted(warning), notices: listOf(explain(warning)) });
    expect(summary.split(warning.text)).toHaveLength(2);
  });
});

test('the reviewer who has requested changes learns how to end that request', () => {
  const review = { id: 1, by: 'anna', body: '', at: timeOf(3), verdict: 'changes-requested' } as const;
  const situation = { pull: { decisions: [review] }, preview: { after: { type: 'changes-requested' } } } as const;
  expect(summaryOf(situation)).toContain('your own review still requests changes');
  expect(summaryOf({ ...situation, login: 'ben' })).toContain('the reviewer who requested changes');
});

describe('what an approval settles', () => {
  const declined = followUp('review:5', 3, { ...pushed(1, null), summary: 'The service is missing.' });
  const lateNote = { at: at(3), event: 'note-late', detail: 'anna: Use cents.', by: declined.submitter, attempt: null };
  const fulfilled = followUp('review:6', 4, { ...pushed(1, true), summary: 'Done.' });
  const asks = followUp(`conflict:${commit(1)}`, 3, { state: 'failed', reason: 'it asks', question: 'Which side?' });

  test.each([
    ['a request has led to no commit', declined, /\| The service is missing/],
    [
      'a message has come too late for the agent',
      { ...fulfilled, history: [lateNote] },
      /\| anna: Use cents.*\| Done/s,
    ],
    ['the agent’s question has no answer', asks, /\| Which side/],
  ])('is shown, is news, and is not approved unseen: %s', (cause, open, quote) => {
    const situation = { followUps: [open] };
    expect(summaryOf(situation)).toContain(cause);
    expect(summaryOf(situation)).toMatch(quote);
    expect(listNews(stateOf(), stateOf(situation))[0]?.label).toBe('open');
    expect(findUnseen(stateOf(situation), [])).toBe(cause);
  });

  test('is only a note once a later request has led to a commit', () => {
    const situation = { followUps: [declined, fulfilled] };
    expect(summaryOf(situation)).toMatch(/^note .*no commit.*\n\| The service/m);
    expect(findUnseen(stateOf(situation), [])).toBeNull();
  });

  test('is no request that was fulfilled or deleted', () => {
    const deleted = followUp('review:7', 5, { state: 'cancelled', reason: reasonFor('withdrawal') });
    expect(summaryOf({ followUps: [fulfilled, deleted] })).not.toContain('no commit');
  });
});

describe('without the peer, an earlier `/peer merge`', () => {
  const command = post('/peer merge');
  const inLine = { polled: { placeInLine: 2, mergeReason: 'other-pull-first', head: commit(1) } };

  test.each<[boolean, string, Situation]>([
    [true, 'in the line', inLine],
    [false, 'if the poller has not taken it', {}],
    [false, 'after a push', { ...inLine, pull: { head: commit(2) } }],
    [false, 'after a comment', { ...inLine, posts: [command, post('Wait.', 4)] }],
  ])('stands: %s, %s', (stands, _, situation) => {
    expect(stateOf({ posts: [command], ...situation }).preview.isApproved).toBe(stands);
  });
});

test.each([`conflict:${commit(1)}`, 'review:5'])('the waiting follow-up %s is not called an agent', (event) => {
  expect(findObstacle(stateOf({ followUps: [followUp(event, 3)], preview: { obstacle: 'agent-working' } }))).toMatch(
    /resolve its conflict|waits for a PC/,
  );
});

test('`peer task` has the message of every repair once', () => {
  const repairs = ['It is redundant now.', 'I kept both.'].map((summary, index) =>
    followUp(`conflict:${commit(index + 1)}`, index + 3, { ...pushed(index + 2, true), summary }),
  );
  const steps = [step('Fix it', 1, { ...pushed(1, true), summary: 'Fixed.' }), ...repairs];
  for (const named of steps)
    expect(
      describeTask(named, () => 'pc', null, steps)
        .match(/redundant|kept both/g)
        ?.toSorted(),
    ).toEqual(['kept both', 'redundant']);
});

test('another open result with the same file is a note, but neither news nor a warning', () => {
  const changing = (number: number, path: string, more: Partial<TaskJson> = {}, state: PullJson['state'] = 'open') => {
    const done = pushed(1, true, { number, state });
    const details = { changedFiles: { paths: [path, 'CHANGELOG.md', 'package-lock.json'], count: 3 } };
    return step(`Work ${number}`, number, {
      ...done,
      key: `text:${number}`,
      result: { ...done.result, details },
      ...more,
    });
  };
  const pieces = piecesOfWork([
    changing(2, 'cart.js'),
    changing(3, 'cart.js'),
    changing(4, 'tax.js'),
    changing(5, 'cart.js', { repository: 'acme/other' }),
    changing(6, 'cart.js', {}, 'merged'),
  ]);
  const situation = { overlaps: listOverlaps(pieces[0] ?? expect.unreachable(), pieces) };
  expect(summaryOf(situation).match(/.*PR #.*/g)).toEqual(['note       PR #3 (Work 3) also changes `cart.js`.']);
  expect([listNews(stateOf(), stateOf(situation)), findUnseen(stateOf(situation), [])]).toEqual([[], null]);
});

test.each<[string, Situation]>([
  [
    'the peer',
    {
      preview: {
        after: { type: 'repair-waits' },
        blockers: [{ type: 'hold-label', needs: 'the label `hold` to be removed' }, { type: 'changes-requested' }],
      },
    },
  ],
  ['the pull request, if the peer has no login', { polled: { mergeReason: 'repair-waits' } }],
])('each blocker behind a conflict is named, from %s', (_, situation) => {
  const ownReview = { id: 1, by: 'anna', body: '', at: timeOf(3), commit: commit(1) };
  const pull = { labels: ['hold'], decisions: [{ ...ownReview, verdict: 'changes-requested' as const }] };
  // Only the peer knows whether the forge still counts a request that the approval withdraws.
  const named = situation.preview
    ? /the label `hold` to be removed.*your own review still requests changes/s
    : /the label `hold` to be removed(?!.*your own review)/s;
  expect(summaryOf({ ...situation, pull })).toMatch(named);
  expect(describeNextStep(stateOf({ ...situation, pull }))).toMatch(named);
});

test('a failed check has its link, and a passed one has none', () => {
  const checks = [
    check('lint', 'failed', { url: 'https://ci.test/7' }),
    check('unit', 'passed', { url: 'https://ci.test/8' }),
  ];
  const summary = summaryOf({ pull: { checks } });
  expect(summary).toMatch(/^CI +failed: `lint`\n +`lint`: https:\/\/ci\.test\/7$/m);
  expect(summary).not.toContain('ci.test/8');
});
