// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

/** An approval merges what the person has seen, into the branch that they have seen. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import * as repairDiffs from '../../../src/forge/git/repair-diffs.ts';
import { commitFiles, git } from '../../support/git/repository.ts';
import { branch, startWithOthersPull, startWithPull, updateBranch } from './open-pull.ts';
import { startInMemory } from './open-pull-in-memory.ts';

const start = () => startWithPull({ requiredChecks: [] }, false);
type Mesh = Awaited<ReturnType<typeof start>>;

const reportLint = (mesh: Mesh, conclusion: 'success' | 'failure' | null) =>
  mesh.github.discussion().check(mesh.head(), [{ name: 'lint', log: null, conclusion }]);

function retarget(mesh: Mesh, base: string): void {
  git(mesh.bare, 'branch', base, 'main');
  mesh.github.retargetPull(mesh.number, base);
}

function closeAndReopen({ github, number }: Mesh): void {
  github.closePull(number);
  github.reopenPull(number);
}

describe.each([
  ['retargeted', (mesh: Mesh) => retarget(mesh, 'staging')],
  ['reopened', closeAndReopen],
])('a pull request that was %s', (reason, change) => {
  test('needs a new `/peer merge`, also if no poll has seen the change', async () => {
    await using mesh = await start();
    reportLint(mesh, null);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('checks-running');
    change(mesh);
    reportLint(mesh, 'success');
    expect([await mesh.reason(), mesh.notices()]).toEqual([reason, [expect.stringContaining('a new `/peer merge`')]]);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test('needs an approval where `--auto-merge` needed none', async () => {
    await using mesh = await startWithPull();
    change(mesh);
    mesh.passCi();
    expect(await mesh.reason()).toBe(reason);
  });
});

test('an approval in the second in which the pull request was opened counts', async () => {
  await using mesh = await startWithOthersPull();
  git(mesh.bare, 'branch', 'quick', mesh.commit);
  const number = mesh.github.openPull({ title: 'Quick', head: 'quick', base: 'main' });
  mesh.github.pulls();
  mesh.github.comment(number, 'anna', '/peer merge');
  await mesh.settle();
  expect([mesh.submitted(), mesh.github.comments(number).length]).toMatchObject([[{ why: 'recheck', number }], 1]);
});

describe('what was refused stays refused', () => {
  test.each(['/peer merge', '/peer use cents', '/peer stop'])('%s, once its author may write', async (command) => {
    await using mesh = await startInMemory();
    await mesh.say(command, 'eve');
    await mesh.settle();
    mesh.letWrite('eve');
    await mesh.clock.pass(10 * 60_000);
    await mesh.say('Welcome, Eve.');
    expect(await mesh.reason()).toBe('not-approved');
    const pollElsewhere = mesh.start('beta');
    await mesh.say('Anything else?');
    for (const _ of [1, 2]) await pollElsewhere();
    expect([mesh.pull().state, mesh.submitted(), mesh.notices()]).toEqual(['open', [], []]);
    await mesh.say('/peer merge', 'eve');
    expect(await mesh.reason()).toBe('merged');
  });

  test('but a stranger’s reaction refuses nothing', async () => {
    await using mesh = await start();
    mesh.github.react(mesh.number, await mesh.say('/peer merge'), 'eve', 'confused');
    expect(await mesh.reason()).toBe('merged');
  });

  test.each(['not merged ID ended', 'not merged ID ci', 'not merged ID startup 1f3a', 'silence 1f3a lint'])(
    'a `/peer merge` with the answer `%s`, also where `--auto-merge` needs no approval',
    async (marker) => {
      await using mesh = await startWithPull();
      const id = await mesh.say('/peer merge');
      await mesh.say(`Not merged.\n\n<!-- issue-mesh: ${marker.replace('ID', `${id}`)} -->`, 'mesh-bot');
      mesh.passCi();
      expect(await mesh.reason()).toBe('cancelled-earlier');
      await mesh.say('/peer merge');
      expect(await mesh.reason()).toBe('merged');
    },
  );

  test('a stranger’s `/peer merge`, if the first attempt to react to it has failed', async () => {
    await using mesh = await start();
    mesh.github.plan('reactions/create-for-issue-comment', { type: 'answer', status: 502 });
    await mesh.say('/peer merge', 'eve');
    await mesh.settle();
    mesh.github.setAccess('eve', 'write');
    const pollElsewhere = mesh.start('beta');
    for (const _ of [1, 2]) await pollElsewhere();
    expect(mesh.pull().state).toBe('open');
  });

  test('and a reaction that keeps failing delays no other merge', async () => {
    await using mesh = await start();
    for (const _ of [1, 2, 3, 4, 5, 6])
      mesh.github.plan('reactions/create-for-issue-comment', { type: 'answer', status: 502 });
    await mesh.say('/peer', 'eve', 7);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test('an approval that a comment has cancelled, once that comment is deleted', async () => {
    await using mesh = await startInMemory();
    await mesh.say('/peer merge');
    const id = await mesh.say('Wait.');
    await mesh.settle();
    mesh.removeComment(id);
    expect([await mesh.reason(), mesh.notices().length]).toEqual(['cancelled-earlier', 1]);
  });
});

test.each([
  ['keeps the update', { 'caller.js': 'new' }, 'merged'],
  ['goes back to the old version', { 'vendor.js': null, 'NOTES.md': 'It has a bug.' }, 'change-undone'],
])('an approved update whose repair %s', async (_, files, outcome) => {
  await using mesh = await startWithOthersPull();
  commitFiles(mesh.bare, updateBranch, { 'vendor.js': 'v2' });
  await mesh.say('/peer');
  await mesh.say('/peer merge');
  await mesh.settle();
  mesh.endStep({ verified: false });
  await mesh.settle();
  expect(mesh.openStep()?.prompt).toMatch(/Leave its change in place.*ask what to do/);
  commitFiles(mesh.bare, updateBranch, files);
  mesh.endStep();
  expect(await mesh.reason()).toBe(outcome);
  if (outcome === 'merged') return;
  expect(mesh.notices().at(-1)).toContain('the approved change in `vendor.js`');
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});

describe.each(['`/peer merge`', '`--auto-merge`'])('repairs of the mesh’s own pull request after %s', (approval) => {
  /** CI fails, and an agent commits the next files, until none are left. */
  async function repairWith(...repairs: readonly Readonly<Record<string, string | null>>[]) {
    const mesh = await startWithPull({}, approval === '`--auto-merge`');
    commitFiles(mesh.bare, branch, { 'fix.js': 'floor();\n', 'more.js': 'more();\n' });
    if (approval === '`/peer merge`') await mesh.say('/peer merge');
    for (const files of repairs) {
      mesh.github.discussion().check(mesh.head(), [{ name: 'test', step: 'Run', log: 'no', conclusion: 'failure' }]);
      await mesh.settle();
      expect(mesh.openStep()?.prompt).toContain('Keep its change');
      await mesh.clock.pass(1_000);
      commitFiles(mesh.bare, branch, files);
      mesh.endStep({}, 'Please check this, @anna.\n\n/peer merge\n\n<!-- issue-mesh: warnings -->');
    }
    mesh.passCi();
    return mesh;
  }

  test('may take back an earlier try', async () => {
    await using mesh = await repairWith({ 'try.js': 'first();\n' }, { 'try.js': null, 'fix.js': 'clamp();\n' });
    expect(await mesh.reason()).toBe('merged');
  });

  test('cancel the approval if they revert a file, and the notice quotes the agent', async () => {
    await using mesh = await repairWith({ 'try.js': 'first();\n' }, { 'fix.js': null });
    expect(await mesh.reason()).toBe('change-undone');
    expect(mesh.notices().at(-1)).toMatch(/the approved change in `fix.js`.*\n> Please check this/s);
    expect(mesh.notices().at(-1)).not.toMatch(/@anna|^\/peer|[^\\]<!-- issue-mesh: warnings/m);

    const comparisons = vi.spyOn(repairDiffs, 'fetchRepairDiffs');
    onTestFinished(() => comparisons.mockRestore());
    await mesh.say('Look!', 'eve');
    expect([await mesh.reason(), comparisons.mock.calls]).toEqual(['change-undone', []]);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });
});

test('`--auto-merge` does not replace a person’s approval that a repair has cancelled', async () => {
  await using mesh = await startWithPull();
  for (const text of ['first();\n', null]) {
    if (text === null) await mesh.say('/peer merge');
    mesh.github.discussion().check(mesh.head(), [{ name: 'test', step: 'Run', log: 'no', conclusion: 'failure' }]);
    await mesh.settle();
    await mesh.clock.pass(1_000);
    commitFiles(mesh.bare, branch, { 'try.js': text });
    mesh.endStep();
  }
  mesh.passCi();
  expect(await mesh.reason()).toBe('change-undone');
});

describe('a pull request from a long-lived branch', () => {
  async function startWithRelease(isStrict = false) {
    const mesh = await startWithOthersPull(false, { isStrict });
    mesh.github.protectBranches(updateBranch);
    return mesh;
  }

  test('is not updated, and the mesh says who must do it', async () => {
    await using mesh = await startWithRelease(true);
    mesh.push('main');
    await mesh.say('/peer merge');
    expect([await mesh.reason(), mesh.head()]).toEqual(['long-lived-head', mesh.commit]);
    expect(mesh.notices()).toEqual([expect.stringContaining('Make the change yourself')]);
  });

  test('gets no agent, and the answered request does not block the merge', async () => {
    await using mesh = await startWithRelease();
    await mesh.say('/peer fix the typo');
    await mesh.settle();
    expect(mesh.notices()).toEqual([expect.stringContaining('has not started an agent')]);
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.endStep();
    expect([await mesh.reason(), mesh.submitted()]).toMatchObject(['merged', [{ why: 'recheck' }]]);
  });
});

test.each([
  ['is open', () => {}, 'merged'],
  ['was merged', ({ github }: Mesh, pull: number) => github.mergePull(pull), 'base-ended'],
  ['was closed', ({ github }: Mesh, pull: number) => github.closePull(pull), 'base-ended'],
  [
    'was merged, but which is long-lived',
    ({ github }: Mesh, pull: number) => [github.mergePull(pull), github.protectBranches('first')],
    'merged',
  ],
])('a merge into a branch whose own pull request %s', async (_, end, outcome) => {
  await using mesh = await start();
  retarget(mesh, 'first');
  const below = mesh.github.openPull({ title: 'First', head: 'first', base: 'main' });
  reportLint(mesh, null);
  await mesh.say('/peer merge');
  await mesh.settle();
  end(mesh, below);
  reportLint(mesh, 'success');
  expect(await mesh.reason()).toBe(outcome);
  expect(mesh.notices()).toEqual(outcome === 'merged' ? [] : [expect.stringContaining(`belongs to #${below}`)]);
});

test('a repair with typed instructions cancels the approval, also if the history has lost their event', async () => {
  await using mesh = await startWithPull({}, false);
  await mesh.say('/peer merge');
  mesh.github.discussion().check(mesh.head(), [{ name: 'test', step: 'Run', log: 'no', conclusion: 'failure' }]);
  await mesh.settle();
  await mesh.clock.pass(2_000);
  commitFiles(mesh.bare, branch, { 'cache.js': 'cache();\n' });
  mesh.endStep({}, '', [{ key: 'typed', by: null, at: mesh.clock.now(), text: 'Add a cache too.' }]);
  mesh.passCi();
  expect(await mesh.reason()).not.toBe('merged');
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});
