// @module-tag slow
// @module-tag ci

import { describe, expect, test } from 'vitest';
import { Followed, minute } from './followed.ts';

const failed = { name: 'test', step: 'Run npm test', log: 'expected 1 to be 2\n', conclusion: 'failure' } as const;
const passed = { ...failed, conclusion: 'success' } as const;

describe('a required check', () => {
  test.each([
    ['a ruleset', { requiredChecks: ['DCO'] }],
    ['the protection of the branch, without rules', { protectedChecks: ['DCO'], lacksRules: true }],
  ])('that waits for a person is named once, if %s requires it', async (_, repository) => {
    await using followed = await Followed.start(repository);
    const cla = { state: 'failure', description: 'Please sign: @anna <b>' } as const;
    followed.github.discussion().status(followed.head(), { ...cla, context: 'DCO' });
    followed.github.discussion().status(followed.head(), { ...cla, context: 'optional sign-off' });
    await followed.look();
    await followed.look();
    expect(followed.said()).toEqual([
      'The required check `DCO` is waiting for someone to act. The check says:\n\nPlease sign: @\u200Banna \\<b\\>',
    ]);
    expect([followed.tasks, followed.told]).toMatchObject([[], { waitsFor: 'DCO' }]);
  });

  test('that is pending stays pending, however long it takes', async () => {
    await using followed = await Followed.start({ requiredChecks: ['ci'] });
    followed.github.discussion().status(followed.head(), { context: 'ci', state: 'pending', description: 'Running' });
    await followed.look();
    await followed.look(11 * minute);
    expect([followed.said(), followed.told?.waitsFor, followed.told?.checks]).toEqual([[], undefined, 'running']);
  });

  test('that nothing reports is named after a while', async () => {
    await using followed = await Followed.start({ requiredChecks: ['build', 'test'] });
    followed.github.discussion().check(followed.head(), [passed]);
    await followed.look();
    expect(followed.told).not.toHaveProperty('waitsFor');
    await followed.look(11 * minute);
    expect(followed.said()).toEqual([expect.stringMatching(/^The required check `build` has not reported a result/)]);
    expect(followed.told).toMatchObject({ waitsFor: 'build' });
  });

  test('is not called missing if this login cannot see all checks', async () => {
    await using followed = await Followed.start({ requiredChecks: ['build'] });
    for (const _ of ['first', 'after a minute']) followed.github.refuse('checks/list-for-ref', 403);
    await followed.look();
    await followed.look(11 * minute);
    expect([followed.said(), followed.told?.waitsFor]).toEqual([[], undefined]);
  });

  test('that fails on the base too stops all merging, which the comment says', async () => {
    await using followed = await Followed.start({ requiredChecks: ['test'] });
    for (const commit of [followed.head('main'), followed.head()]) followed.github.discussion().check(commit, [failed]);
    await followed.look();
    expect(followed.tasks).toEqual([]);
    expect(followed.said()).toEqual([
      'The check `test` also fails on `main`, so this pull request cannot fix it. A required check blocks the merge until `main` is fixed.',
    ]);
  });
});

describe('with --auto-merge, a pull request', () => {
  test('whose required checks passed before anybody looked is merged at once', async () => {
    await using followed = await Followed.start({ requiredChecks: ['test'] }, { autoMerge: true });
    followed.github.discussion().check(followed.head(), [passed, { ...passed, name: 'optional' }]);
    await followed.look();
    expect(followed.github.pulls()[0]?.state).toBe('merged');
    expect([followed.tasks, followed.warnings]).toEqual([[], []]);
  });

  test('is brought up to date if its base demands that, but only after its checks have passed', async () => {
    await using followed = await Followed.start({ requiredChecks: ['test'], isStrict: true }, { autoMerge: true });
    const { github } = followed;
    await followed.look();
    followed.moveBase();
    const head = followed.head();
    github.discussion().check(head, [{ ...failed, attempt: 1 }]);
    await followed.look();
    expect(followed.head()).toBe(head);
    github.discussion().check(head, [passed]);
    await followed.look();
    const updated = followed.head();
    expect(updated).not.toBe(head);
    followed.moveBase();
    for (const _ of ['first', 'second', 'third']) await followed.look();
    // The checks of the new commit run first.
    expect(followed.head()).toBe(updated);
    github.discussion().check(updated, [passed]);
    await followed.look();
    github.discussion().check(followed.head(), [passed]);
    await followed.look();
    expect([github.pulls()[0]?.state, followed.tasks]).toEqual(['merged', []]);
  });

  test('still gets answers to reviewers if GitHub refuses to bring it up to date', async () => {
    await using followed = await Followed.start({ requiredChecks: ['test'], isStrict: true }, { autoMerge: true });
    const { github, pull } = followed;
    followed.moveBase();
    github.discussion().check(followed.head(), [passed]);
    const message = 'refusing to allow a Personal Access Token to create or update workflow without `workflow` scope';
    for (const _ of ['first', 'second']) github.refuse('pulls/update-branch', 403, { message });
    await followed.look(3 * minute);
    expect(followed.told?.merge).toBe('refused');
    github.discussion().review({ pull, author: 'anna', state: 'COMMENTED', body: 'Please rename it.' });
    await followed.look();
    expect(followed.tasks).toMatchObject([{ source: { why: 'reviews' } }]);
    expect(followed.warnings).toEqual([expect.stringContaining('give the token the Workflows permission')]);
    // One try, which the HTTP layer has repeated.
    expect(github.requests.filter(({ operation }) => operation === 'pulls/update-branch')).toHaveLength(2);
  });

  test('for which nothing is required stays open', async () => {
    await using followed = await Followed.start({ requiredChecks: [] }, { autoMerge: true });
    followed.github.discussion().check(followed.head(), [passed]);
    await followed.look();
    expect([followed.github.pulls()[0]?.state, followed.told?.merge]).toEqual(['open', 'unprotected']);
  });
});

describe('a pull request that the merge queue removes', () => {
  test('gets one follow-up for the checks that failed there, and is queued again with auto-merge', async () => {
    await using followed = await Followed.start({ requiredChecks: ['test'], hasMergeQueue: true }, { autoMerge: true });
    const { github, pull } = followed;
    github.discussion().check(followed.head(), [passed]);
    await followed.look();
    await followed.look(minute);
    expect(followed.told?.merge).toBe('queue');
    const tested = followed.merged();
    github.discussion().check(tested, [failed]);
    github.removeFromQueue(pull, 'failed_checks', tested);
    await followed.look();
    expect(followed.tasks).toMatchObject([{ source: { why: 'checks' } }]);
    expect(followed.tasks[0]?.prompt).toMatch(
      /Keep its change.*\n\nThese checks pass on the branch alone\. .*the newest `main`\.\n\nThe check `test` failed[\s\S]*expected 1/,
    );
    followed.end(followed.push('repaired'));
    github.discussion().check(followed.head(), [passed]);
    await followed.look();
    await followed.look();
    expect([followed.told?.merge, followed.tasks.length, followed.said()]).toEqual(['queue', 1, []]);
  });

  test('needs a person if the follow-up has changed nothing', async () => {
    await using followed = await Followed.start();
    for (const _ of ['first', 'second']) {
      const tested = followed.merged();
      followed.github.discussion().check(tested, [failed]);
      followed.github.removeFromQueue(followed.pull, 'failed_checks', tested);
      await followed.look();
      followed.end(null);
    }
    await followed.look();
    expect(followed.tasks).toHaveLength(1);
    expect(followed.said()).toEqual([
      'The merge queue removed this pull request: `test` failed in the queue. Fix the cause, then add the pull request to the queue again.',
    ]);
  });

  test.each([
    ['checks_timed_out', /`build` must pass, but did not run in the queue\. .* `merge_group`\./],
    ['branch_protections', /`build` must pass/],
    ['merge_conflict', /it conflicts with a pull request that was ahead of it\./],
  ])('needs a person if no check has failed: %s', async (reason, text) => {
    await using followed = await Followed.start({ requiredChecks: ['build'] });
    followed.github.discussion().check(followed.head(), [{ ...passed, name: 'build' }]);
    followed.github.removeFromQueue(followed.pull, reason, followed.merged());
    await followed.look();
    await followed.look();
    expect([followed.tasks, followed.said()]).toEqual([[], [expect.stringMatching(text)]]);
  });

  test('is left alone if a person has removed it, or has pushed since', async () => {
    await using followed = await Followed.start();
    followed.github.change('removed_from_merge_queue', followed.pull, 'anna');
    await followed.look();
    const tested = followed.merged();
    followed.github.discussion().check(tested, [failed]);
    followed.github.removeFromQueue(followed.pull, 'failed_checks', tested);
    followed.push('by anna');
    await followed.look();
    expect([followed.tasks, followed.said()]).toEqual([[], []]);
  });
});

describe('a conversation that is not resolved', () => {
  const ask = (followed: Followed) =>
    followed.github
      .discussion()
      .comment({ pull: followed.pull, author: 'eve', body: 'Why?', path: 'a.txt', replyTo: null });

  test.each(['ruleset', 'protection'] as const)(
    'is named as what the pull request waits for, if a %s demands that it is resolved',
    async (resolvedBy) => {
      await using followed = await Followed.start({ resolvedBy });
      await followed.look();
      expect(followed.told).not.toHaveProperty('waitsFor');
      const first = ask(followed);
      await followed.look();
      expect([followed.told?.waitsFor, followed.said()]).toEqual(['a conversation to be resolved', []]);
      const second = ask(followed);
      await followed.look();
      expect(followed.told?.waitsFor).toBe('2 conversations to be resolved');
      for (const { id } of [first, second]) followed.github.discussion().resolved.add(id);
      await followed.look(minute);
      expect(followed.told).not.toHaveProperty('waitsFor');
    },
  );

  test('is not named elsewhere, and GitHub is seldom asked about it', async () => {
    await using followed = await Followed.start();
    ask(followed);
    for (const _ of ['first', 'second', 'third']) await followed.look(minute);
    expect(followed.told).not.toHaveProperty('waitsFor');
    // The others are the overviews.
    expect(followed.github.requests.filter(({ path }) => path.includes('graphql'))).toHaveLength(1 + 3);
  });
});

describe('the owners of the changed code', () => {
  test('are asked by GitHub alone, and named as what the pull request waits for', async () => {
    await using followed = await Followed.start({ codeOwners: ['acme/web', 'anna'] });
    await followed.look();
    expect(followed.told?.waitsFor).toBe('a review by @acme/web or @anna');
    const writes = followed.github.requests.filter(({ method, path }) => method !== 'GET' && !path.includes('graphql'));
    expect([followed.said(), writes]).toEqual([[], []]);
    followed.github.discussion().review({ pull: followed.pull, author: 'anna', body: '', state: 'APPROVED' });
    await followed.look();
    expect(followed.told).toMatchObject({ review: 'approved' });
    expect(followed.told).not.toHaveProperty('waitsFor');
  });
});
