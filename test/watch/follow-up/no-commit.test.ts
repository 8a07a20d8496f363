// @module-tag slow
// @module-tag ci

import { describe, expect, test } from 'vitest';
import { Followed, minute } from './followed.ts';

const failed = { name: 'ci', step: 'Run', log: 'expected 1 to be 2\n', conclusion: 'failure' } as const;

describe('no agent is paid for a check', () => {
  test('whose job never started, and people learn why', async () => {
    await using followed = await Followed.start();
    const annotations = [{ path: '.github', line: 1, message: 'Your spending limit needs to be increased.' }];
    followed.github.discussion().check(followed.head(), [{ ...failed, step: null, annotations }]);
    await followed.look();
    await followed.look(minute);
    expect([followed.tasks, followed.said()]).toEqual([
      [],
      [expect.stringMatching(/^The check `ci` never started.*spending limit/)],
    ]);
  });

  test('whose quota is used up, which still counts as failed', async () => {
    await using followed = await Followed.start();
    const log = '##[error]Failed to CreateArtifact: Artifact storage quota has been hit.';
    followed.github.discussion().check(followed.head(), [{ ...failed, log }]);
    await followed.look();
    await followed.look(minute);
    expect([followed.tasks, followed.said()]).toEqual([[], [expect.stringContaining('a quota of its service')]]);
    expect(followed.told).toMatchObject({ checks: 'failed' });
  });

  test('that was skipped, which does not count as CI that has passed', async () => {
    await using followed = await Followed.start();
    followed.github.discussion().check(followed.head(), [{ ...failed, conclusion: 'skipped' }]);
    await followed.look();
    expect([followed.tasks, followed.told]).toMatchObject([[], { checks: null }]);
  });

  test.each([
    { name: 'PR title', log: 'No type in the title: use fix: or feat:' },
    { name: 'Semantic Pull Request' },
    { log: '##[error]No release type found in pull request title "Work".' },
  ])('of the title, which is corrected once and then left to a person: %o', async (check) => {
    await using followed = await Followed.start();
    followed.github.discussion().check(followed.head(), [{ ...failed, ...check }]);
    await followed.look();
    await followed.look(minute / 2);
    expect([followed.github.pulls()[0]?.title, followed.said()]).toEqual(['chore: work', []]);
    await followed.look(minute);
    expect([followed.tasks, followed.said()]).toEqual([[], [expect.stringContaining('fails because of the title')]]);
  });

  test('of the title, whose correction closes no issue', async () => {
    await using followed = await Followed.start({}, {}, '#12 is broken again');
    followed.github.discussion().check(followed.head(), [{ ...failed, name: 'Semantic Pull Request' }]);
    await followed.look();
    await followed.look(minute / 2);
    expect(followed.github.pulls()[0]?.title).toBe('fix: issue #12 is broken again');
  });

  test('of a title that blocks the merge, which stays', async () => {
    await using followed = await Followed.start({}, {}, 'WIP: Round the sum');
    followed.github.discussion().check(followed.head(), [{ ...failed, name: 'Semantic Pull Request' }]);
    await followed.look();
    await followed.look(minute / 2);
    expect(followed.github.pulls()[0]?.title).toBe('WIP: Round the sum');
  });

  test.each([
    [{ step: 'Check the PR description' }, 'description'],
    [{ name: 'require-labels' }, 'label'],
    [{ name: 'PR title', log: 'It must name a ticket.' }, 'title'],
  ])('that only a person can satisfy, while other checks are fixed: %o', async (check, field) => {
    await using followed = await Followed.start();
    const other = { ...failed, name: 'renders the title', log: 'the PR title is shown: failed' };
    followed.github.discussion().check(followed.head(), [{ ...failed, ...check }, other]);
    await followed.look();
    expect(followed.said()).toEqual([expect.stringContaining(`fails because of the ${field}`)]);
    expect(followed.tasks.map(({ prompt }) => prompt.match(/The check `.*?`/g))).toEqual([
      ['The check `renders the title`'],
    ]);
    expect(followed.github.pulls()[0]?.title).toBe('Work');
  });
});

test('a pull request that has become empty is not merged, and people are asked to close it', async () => {
  await using followed = await Followed.start({}, { autoMerge: true });
  followed.github.emptyPull(followed.pull);
  await followed.look();
  await followed.look();
  expect(followed.said()).toEqual([expect.stringContaining('no longer contains any changes')]);
  expect([followed.told?.waitsFor, followed.github.pulls()[0]?.state]).toEqual(['somebody to close it', 'open']);
});

test('a comment that GitHub refuses does not keep reviewers from their answer', async () => {
  await using followed = await Followed.start({ requiredChecks: ['build'] });
  const { github, pull } = followed;
  await followed.look();
  github.discussion().review({ pull, author: 'anna', state: 'COMMENTED', body: 'Please rename it.' });
  github.refuse('issues/create-comment', 403, { message: 'The issue is locked.' });
  await followed.look(11 * minute);
  expect([followed.tasks, followed.warnings]).toMatchObject([
    [{ source: { why: 'reviews' } }],
    [expect.stringContaining('locked')],
  ]);
});
