// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

import { describe, expect, test } from 'vitest';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import { OldTestResults } from '../../../src/protocol/checks.ts';
import type { TaskResult } from '../../../src/protocol/state.ts';
import { noReviewRules } from '../../support/fake-github/given.ts';
import { git } from '../../support/git/repository.ts';
import { branch, startWithPull } from './open-pull.ts';
import { startInMemory } from './open-pull-in-memory.ts';

/** No `--auto-merge`, and no rules. */
const onFreePlan = () => startWithPull({ isOnFreePlan: true, requiredChecks: [], mayBypass: false }, false);
type Mesh = Awaited<ReturnType<typeof onFreePlan>>;

const job = (name: string, conclusion: 'success' | 'failure' | null) => ({ name, step: 'Run', log: '', conclusion });
const report = (mesh: Mesh, ...jobs: ReturnType<typeof job>[]) => mesh.github.discussion().check(mesh.head(), jobs);

/** Commits a file on top of a branch, without moving the branch. */
function commitFile({ bare }: Mesh, file: string, ...parents: readonly string[]): string {
  git(bare, 'read-tree', parents[0] ?? '');
  git(bare, 'update-index', '--add', '--cacheinfo', `100644,${git(bare, 'rev-parse', 'main:a.txt')},${file}`);
  return git(bare, 'commit-tree', git(bare, 'write-tree'), ...parents.flatMap((one) => ['-p', one]), '-m', file);
}
const moveMain = (mesh: Mesh) => git(mesh.bare, 'update-ref', 'refs/heads/main', commitFile(mesh, 'b.txt', 'main'));

describe('`/peer merge`', () => {
  test('merges in a private repository on the free plan, after a recheck and without an agent', async () => {
    await using mesh = await onFreePlan();
    expect(await mesh.settle()).toBe('person');
    mesh.push('main');
    await mesh.say('/Peer merge.\r\n');
    expect(await mesh.settle()).toBe('recheck');
    mesh.endStep();
    expect(await mesh.settle()).toBe('merged');
    expect([mesh.submitted(), mesh.notices()]).toMatchObject([[{ why: 'recheck' }], []]);
    expect(mesh.github.reactions()).toEqual([`eyes on a comment on #${mesh.number} by mesh-bot`]);
  });

  test.each([
    ['by a stranger', '/peer merge', 'eve'],
    ['by a bot', '/peer merge', 'renovate[bot]'],
    ['in a quote', '> /peer merge', 'anna'],
    ['in a code block', '    /peer merge', 'anna'],
    ['in an agent’s reply', '/peer merge\n\n<!-- issue-mesh: event 1 commit -->', 'anna'],
  ] as const)('is no yes %s', async (_, body, by) => {
    await using mesh = await startInMemory();
    await mesh.say(body, by);
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['person', []]);
  });

  test('with more words on its line is a request, and no yes afterwards if it is cut down', async () => {
    await using mesh = await onFreePlan();
    const id = await mesh.say('/peer merge the two loops');
    expect(await mesh.settle()).toBe('step');
    mesh.endStep();
    await mesh.settle();
    mesh.github.editComment(id, '/peer merge');
    expect(await mesh.settle()).toBe('person');
    expect(mesh.notices()).toEqual([expect.stringContaining('ignored a `/peer merge` that was edited')]);
  });

  test.each(['Looks fine.\r\n/peer merge', '/peer merge it'])(
    'is no yes in %j, starts no agent, and gets a hint',
    async (body) => {
      await using mesh = await startInMemory();
      await mesh.say(body);
      expect([await mesh.settle(), mesh.submitted()]).toEqual(['person', []]);
      expect(mesh.notices()).toEqual([
        expect.stringContaining('with other text. To merge this pull request, post a new comment'),
      ]);
    },
  );

  test.each(['/peer merge, please', '/peer merge. Thanks!'])('is a yes in %j', async (body) => {
    await using mesh = await startInMemory();
    await mesh.say(body);
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['merged', []]);
  });

  test('is no yes if an older version has given it to an agent', async () => {
    await using mesh = await startInMemory();
    const id = await mesh.say('/peer x');
    await mesh.settle();
    mesh.endStep();
    const { at } = mesh.forge.commentsOn(mesh.number)[0] ?? expect.unreachable();
    await mesh.clock.pass(at - mesh.clock.now());
    mesh.editComment(id, '/peer merge');
    await mesh.clock.pass(120_000);
    expect(await mesh.settle()).toBe('person');
    expect(mesh.notices()).toEqual([expect.stringContaining('that was already passed to an agent')]);
  });

  test('in the wrong place starts and merges nothing, and says where it belongs', async () => {
    await using mesh = await onFreePlan();
    const { github, number } = mesh;
    await mesh.say('/peer merge', 'anna', 7);
    github.discussion().review({ pull: number, author: 'anna', state: 'COMMENTED', body: '/peer merge' });
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['person', []]);
    expect(github.comments(7).map(({ body }) => body)).toContainEqual(
      expect.stringContaining(`on pull request #${mesh.number} instead`),
    );
    expect(mesh.notices()).toEqual([expect.stringContaining('is part of a review')]);
  });

  test('after a stop merges, and resumes no agent', async () => {
    await using mesh = await startInMemory();
    await mesh.say('/peer stop');
    await mesh.say('/peer merge');
    mesh.lint('failed');
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['ci', []]);
    mesh.lint('passed');
    expect(await mesh.settle()).toBe('merged');
  });

  test('is held by a stop in backticks, which is no command', async () => {
    await using mesh = await startInMemory();
    await mesh.say('/peer merge');
    await mesh.say('`/peer stop`');
    expect(await mesh.settle()).toBe('consent');
  });

  test('stays stopped if the repository is watched anew', async () => {
    await using mesh = await startInMemory();
    await mesh.say('/peer merge');
    await mesh.say('/peer stop');
    await mesh.clock.pass(5_000);
    // The poller has not read the stop, and now never will.
    Object.assign(mesh.service.watched[0]?.watch ?? {}, { since: mesh.clock.now() });
    expect(await mesh.settle()).toBe('stopped');
    await mesh.say('/peer');
    await mesh.settle();
    mesh.endStep();
    expect(await mesh.settle()).toBe('person');
  });

  test('does not pass the rules of the branch with an owner’s token', async () => {
    const rules = [{ type: 'pull_request', parameters: { ...noReviewRules, required_approving_review_count: 1 } }];
    await using mesh = await startWithPull({ requiredChecks: [], rules }, false);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('review');
    expect(mesh.notices()).toEqual([expect.stringContaining('the base branch requires an approving review')]);
  });
});

describe('an approval', () => {
  test.each([
    ['is a yes with `--auto-merge`, also on the free plan', 'any-branch', 'merged'],
    ['is none without that flag', false, 'person'],
    ['is none there if an older version has set the flag', true, 'person'],
  ] as const)('%s', async (_, autoMerge, outcome) => {
    await using mesh = await startWithPull({ isOnFreePlan: true, requiredChecks: [] }, autoMerge);
    expect(await mesh.settle()).not.toBe('merged');
    mesh.approve();
    expect(await mesh.settle()).toBe(outcome);
  });

  test('merges nothing new into a branch without rules, until the flag is given again', async () => {
    await using mesh = await startWithPull({ requiredChecks: [] }, true);
    mesh.approve();
    expect(await mesh.settle()).toBe('unprotected');
  });
});

describe('after a yes,', () => {
  test.each(['the pull request', 'its issue'])(
    'words on %s hold the merge, and the mesh says so once',
    async (place) => {
      await using mesh = await startInMemory('any-branch');
      mesh.review('approved');
      for (const words of ['Wait, do not merge yet', 'I mean it']) {
        await mesh.say(words, 'anna', place === 'its issue' ? 7 : mesh.number);
        expect(await mesh.settle()).toBe('consent');
      }
      await mesh.say('/peer');
      await mesh.settle();
      if (mesh.openStep()) mesh.endStep();
      expect([await mesh.settle(), mesh.waitsFor()]).toEqual([
        'consent',
        'a `/peer merge` after what anna has written',
      ]);
      expect(mesh.notices()).toEqual([
        expect.stringContaining('the pull request needs a `/peer merge` after what anna has written'),
      ]);
      await mesh.say('/peer merge');
      expect(await mesh.settle()).toBe('merged');
    },
  );

  test('words in the same second, an edit, and a quote of the mesh hold it too', async () => {
    await using mesh = await onFreePlan();
    const { github, number } = mesh;
    const earlier = await mesh.say('Fine');
    await mesh.say('/peer merge');
    github.comment(number, 'anna', '> Done.\n> <!-- issue-mesh: event 1 commit -->\n\nIs it?');
    expect(await mesh.settle()).toBe('consent');
    await mesh.say('/peer merge');
    await mesh.clock.pass(1_000);
    github.editComment(earlier, 'Not fine');
    expect(await mesh.settle()).toBe('consent');
  });

  test('a label on GitHub holds it, and a stranger or a bot there has given none', async () => {
    await using mesh = await onFreePlan();
    for (const by of ['eve', 'renovate[bot]']) await mesh.say('/peer merge', by);
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['person', []]);
    mesh.github.label(mesh.number, 'do-not-merge', 'anna');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('hold-label');
    mesh.github.label(mesh.number, 'do-not-merge', 'anna', 'unlabeled');
    expect(await mesh.settle()).toBe('merged');
  });

  test('strangers, bots and the mesh with a person’s token hold nothing', async () => {
    await using mesh = await onFreePlan();
    await mesh.say('/peer merge');
    await mesh.say('Do not merge', 'eve');
    await mesh.say('Coverage fell', 'codecov[bot]');
    await mesh.say('Done.\n\n<!-- issue-mesh: event 1 commit -->');
    expect(await mesh.settle()).toBe('merged');
  });

  test('words count from the opening where the branch requires only checks', async () => {
    await using mesh = await startWithPull();
    await mesh.say('Let me look first');
    mesh.passCi();
    expect(await mesh.settle()).toBe('consent');
    mesh.approve();
    expect(await mesh.settle()).toBe('merged');
  });

  test.each(['do-not-merge', 'do-not-merge/hold', '⛔ DON’T MERGE', 'status: on hold'])(
    'the label %s holds it',
    async (label) => {
      await using mesh = await startInMemory();
      for (const name of [label, 'threshold']) mesh.label(name);
      await mesh.say('/peer merge');
      expect([await mesh.settle(), mesh.notices()]).toEqual(['consent', [expect.stringContaining(label)]]);
      mesh.label(label, false);
      expect(await mesh.settle()).toBe('merged');
    },
  );

  test('a marker in the title holds it', async () => {
    await using mesh = await onFreePlan();
    await mesh.forge.reviews.retitle(mesh.number, '[DO NOT MERGE] Fix it');
    await mesh.say('/peer merge');
    expect([await mesh.reason(), mesh.notices()]).toEqual(['hold-title', [expect.stringContaining('[DO NOT MERGE]')]]);
    await mesh.forge.reviews.retitle(mesh.number, 'Blocked users can still log in');
    expect(await mesh.settle()).toBe('merged');
  });

  test('words take it out of the merge queue', async () => {
    await using mesh = await startWithPull({ requiredChecks: [], hasMergeQueue: true }, false);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('queue');
    await mesh.say('Wait');
    await mesh.settle();
    expect(await mesh.forge.reviews.mergeQueue?.fetchState(mesh.number)).toMatchObject({ type: 'withdrawn' });
  });
});

describe('a yes', () => {
  /** Says yes, and lets an agent repair a red check. */
  async function repaired(mesh: Awaited<ReturnType<typeof startInMemory>>, findings: Partial<TaskResult>) {
    mesh.lint('failed');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('step');
    mesh.push(branch);
    mesh.endStep(findings);
    mesh.lint('passed');
    return mesh.settle();
  }

  test('lasts through the mesh’s own repair', async () => {
    await using mesh = await onFreePlan();
    report(mesh, job('lint', 'failure'));
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('step');
    mesh.push(branch);
    mesh.endStep();
    report(mesh, job('lint', 'success'));
    expect(await mesh.settle()).toBe('merged');
  });

  test('ends with a person’s commit that a repair has built on', async () => {
    await using mesh = await startInMemory();
    mesh.lint('failed');
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.push(branch);
    await mesh.poll();
    mesh.push(branch);
    mesh.endStep();
    mesh.lint('passed');
    expect(await mesh.settle()).toBe('consent');
  });

  test('approves the changes to old tests before it, and not those of a later repair', async () => {
    await using mesh = await startInMemory();
    expect(await repaired(mesh, { oldTests: OldTestResults.indexOf('fail') })).toBe('expectations');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('merged');
  });

  test('still approves the changes to old tests after a repair that has touched none', async () => {
    await using mesh = await startInMemory();
    expect(await repaired(mesh, { oldTests: OldTestResults.indexOf('fail'), sameTests: true })).toBe('merged');
  });

  test('lasts through an approval that only says thanks', async () => {
    await using mesh = await startInMemory();
    expect(await repaired(mesh, { oldTests: OldTestResults.indexOf('fail') })).toBe('expectations');
    mesh.review('approved', 'Thanks!');
    expect(await mesh.settle()).toBe('merged');
  });

  test('brings an agent for a conflict that a recheck finds before the forge does', async () => {
    await using mesh = await startInMemory();
    mesh.push('main');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('recheck');
    mesh.endStep({ conflicts: true, verified: undefined, base: undefined });
    expect(await mesh.settle()).toBe('step');
    expect([mesh.submitted(), mesh.notices()]).toMatchObject([[{ why: 'recheck' }, { why: 'conflict' }], []]);
  });

  test('ends with a person’s commit, also if no PC saw the two apart', async () => {
    await using mesh = await onFreePlan();
    await mesh.say('/peer merge');
    await mesh.clock.pass(1_000);
    mesh.push(branch);
    await mesh.settle();
    mesh.endStep();
    expect(await mesh.settle()).toBe('consent');
    expect(mesh.notices()).toEqual([expect.stringContaining(`after the commit ${mesh.head().slice(0, 7)}`)]);
  });

  test('covers a person’s commit before it, also if no PC saw the two apart', async () => {
    await using mesh = await startInMemory();
    mesh.push(branch);
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.endStep();
    expect(await mesh.settle()).toBe('merged');
  });

  test('does not cover the commit for a request that was still open', async () => {
    await using mesh = await startInMemory();
    await mesh.say('/peer use cents');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('step');
    mesh.push(branch);
    mesh.endStep();
    expect(await mesh.settle()).toBe('consent');
  });

  test.each([
    ['lasts through a clean merge of the base', false, 'merged'],
    ['ends with a merge of the base that changes more', true, 'consent'],
  ])('%s', async (_, changesMore, outcome) => {
    await using mesh = await onFreePlan();
    await mesh.say('/peer merge');
    moveMain(mesh);
    await mesh.clock.pass(1_000);
    if (changesMore) git(mesh.bare, 'update-ref', `refs/heads/${branch}`, commitFile(mesh, 'evil.txt', branch, 'main'));
    else mesh.github.updatePull(mesh.number);
    await mesh.settle();
    mesh.endStep();
    expect(await mesh.settle()).toBe(outcome);
  });
});

describe('a check that is not required', () => {
  test('holds the merge while it runs, and when it is red after a failed repair', async () => {
    await using mesh = await onFreePlan();
    report(mesh, job('lint', null));
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.notices()]).toEqual(['ci', []]);
    report(mesh, job('lint', 'failure'));
    expect(await mesh.settle()).toBe('step');
    mesh.endStep({ verified: null, base: undefined });
    expect([await mesh.settle(), mesh.notices()]).toEqual([
      'ci',
      [expect.stringContaining('waits for you: CI failed')],
    ]);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('ci');
    mesh.github.discussion().check(git(mesh.bare, 'rev-parse', 'main'), [job('lint (push)', 'failure')]);
    expect(await mesh.settle()).toBe('merged');
  });

  test('holds it if only GitHub’s summary shows it to this token', async () => {
    await using mesh = await onFreePlan();
    for (let count = 0; count < 10; count += 1) mesh.github.refuse('checks/list-for-ref', 403);
    mesh.github.discussion().check(mesh.head(), [{ name: 'codecov', log: null, conclusion: 'failure' }]);
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.notices()]).toEqual(['ci', []]);
    await mesh.clock.pass(3_600_000);
    expect([await mesh.settle(), mesh.notices()]).toEqual(['ci', [expect.stringContaining('cannot see')]]);
  });

  test('of the previous head counts as running, is named after five minutes, and is then passed over', async () => {
    await using mesh = await startInMemory();
    mesh.lint('passed');
    mesh.push(branch);
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.endStep();
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.notices()]).toEqual(['ci', []]);
    await mesh.clock.pass(300_000);
    expect([await mesh.settle(), mesh.waitsFor()]).toEqual(['ci', 'a result from lint']);
    expect(mesh.notices()).toEqual([expect.stringMatching(/`lint` ran on an earlier commit.*comment `\/peer merge`/s)]);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('merged');
  });
});

test('a required check is not passed over, however long it is silent', async () => {
  await using mesh = await startWithPull({}, false);
  report(mesh, job('test', null));
  await mesh.say('/peer merge');
  await mesh.clock.pass(3_700_000);
  await mesh.settle();
  await mesh.say('/peer merge');
  const answer = expect.stringContaining('The base branch requires');
  expect([await mesh.settle(), mesh.notices()]).toEqual(['ci', [answer, answer]]);
});

describe('the way to merge', () => {
  test.each([
    ['a writer', 'write', true, 'SQUASH'],
    ['an owner, from whom GitHub hides the rule', 'admin', true, 'SQUASH'],
    ['a writer', 'write', false, 'MERGE'],
  ] as const)('with the token of %s (%s) and a linear history (%s) is %s', async (_, rights, isLinear, method) => {
    const rules = { requiresLinearHistory: isLinear, protectedChecks: ['test'] };
    await using mesh = await startWithPull({ ...rules, people: { anna: 'write', 'mesh-bot': rights } }, false);
    mesh.passCi();
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.pull().mergeMethod]).toEqual(['merged', method]);
  });

  test('needs an update that the token may not make, and the pull request names the permission once', async () => {
    await using mesh = await startWithPull({ isStrict: true, requiredChecks: [] }, false);
    const message =
      'refusing to allow a GitHub App to create or update workflow `ci.yml` without `workflows` permission';
    for (let count = 0; count < 10; count += 1) mesh.github.refuse('pulls/update-branch', 403, { message });
    mesh.push('main');
    await mesh.say('/peer merge');
    for (const _ of [1, 2, 3]) await mesh.settle();
    expect(mesh.notices()).toEqual([expect.stringContaining('give the App the Workflows permission')]);
  });
});

describe('a pull request that lags behind a push', () => {
  test('stays a draft if the new commit fails', async () => {
    await using mesh = await onFreePlan();
    await mesh.say('/peer use cents');
    await mesh.settle();
    mesh.github.lagPull(mesh.number);
    mesh.push(branch);
    const hold = { commit: mesh.head(), reason: 'it fails.', mayDraft: true };
    await new PullRequestForge(mesh.forge).hold(mesh.number, hold);
    mesh.endStep({ verified: false });
    expect([await mesh.settle(), mesh.pull().draft]).toEqual(['draft', true]);
  });

  test.each(['its head and its conflict', 'only its conflict'])(
    'starts no second agent while it shows %s',
    async (what) => {
      await using mesh = await onFreePlan();
      const oldHead = mesh.head();
      mesh.github.lagPull(mesh.number, { isMergeable: false });
      await mesh.settle();
      mesh.push(branch);
      mesh.github.lagPull(mesh.number, { isMergeable: false, commit: what.startsWith('only') ? mesh.head() : oldHead });
      mesh.endStep();
      await mesh.say('/peer merge');
      expect([await mesh.settle(), mesh.submitted()]).toMatchObject(['forge', [{ why: 'conflict' }]]);
    },
  );
});
