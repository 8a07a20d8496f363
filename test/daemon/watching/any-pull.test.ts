// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { packCheck } from '../../../src/protocol/stored/result.ts';
import { git } from '../../support/git/repository.ts';
import { branch, startWithOthersPull, startWithPull, updateBranch } from './open-pull.ts';
import { startOthersInMemory } from './open-pull-in-memory.ts';

type Mesh = Awaited<ReturnType<typeof startWithOthersPull>>;
type MemoryMesh = Awaited<ReturnType<typeof startOthersInMemory>>;

const passes = { checks: [packCheck('npm test', 'passed')] };
const fails = { verified: false, checks: [packCheck('npm test', 'failed')] };
const conflicts = { conflicts: true, verified: undefined, base: undefined } as const;
const dayMs = 24 * 3_600_000;

const stepsOf = (mesh: Mesh | MemoryMesh) => mesh.submitted().map((source) => source.type === 'pull' && source.why);

async function label(mesh: MemoryMesh): Promise<void> {
  await mesh.clock.pass(1_000);
  mesh.label('peer');
}

async function push(mesh: Mesh | MemoryMesh): Promise<void> {
  await mesh.clock.pass(1_000);
  mesh.push(updateBranch);
}

function commitChecksFile({ bare }: Mesh, branch: string): void {
  git(bare, 'read-tree', branch);
  git(bare, 'update-index', '--add', '--cacheinfo', `100644,${git(bare, 'rev-parse', 'main:a.txt')},.peer/checks.yml`);
  const commit = git(bare, 'commit-tree', git(bare, 'write-tree'), '-p', branch, '-m', 'Change the checks');
  git(bare, 'update-ref', `refs/heads/${branch}`, commit);
}

test('`--auto-merge` leaves a change of the checks to a person, also on the mesh’s own pull request', async () => {
  await using mesh = await startWithPull();
  commitChecksFile(mesh, branch);
  mesh.passCi();
  expect(await mesh.reason()).toBe('edits-checks-file');
});

describe('`/peer merge` on somebody else’s pull request', () => {
  test('tests and merges it at any age, and leaves its description and a person’s branch alone', async () => {
    await using mesh = await startWithOthersPull(false, {}, 'bert');
    mesh.github.pulls();
    await mesh.clock.pass(40 * dayMs);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('recheck');
    mesh.endStep(passes);
    expect([await mesh.settle(), stepsOf(mesh)]).toEqual(['merged', ['recheck']]);
    expect(mesh.notices()).toEqual([expect.stringMatching(/Verified.*npm test/s)]);
    await mesh.settle();
    expect([mesh.pull().body, mesh.head()]).toEqual(['My text.', mesh.commit]);
  });

  test.each([
    ['fails its tests', fails, 'fix'],
    ['conflicts', conflicts, 'conflict'],
  ])('starts no agent if it %s, and says that `/peer` would', async (_, findings, wait) => {
    await using mesh = await startOthersInMemory();
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.endStep(findings);
    expect([await mesh.settle(), stepsOf(mesh), mesh.pull().isDraft]).toEqual([wait, ['recheck'], false]);
    // These words must stay true after a repair.
    expect(mesh.notices().at(-1)).toMatch(
      /has not merged commit \w{7}\.(?!.*resolve the).*only after a `\/peer` comment/,
    );

    await mesh.say('/peer');
    expect(await mesh.settle()).toBe('step');
    await push(mesh);
    mesh.endStep(passes);
    expect(await mesh.settle()).toBe('merged');
  });

  test('takes no comment for a request, but a newer one blocks the merge', async () => {
    await using mesh = await startOthersInMemory();
    mesh.review('commented', 'Rename this.');
    await mesh.say('/peer merge');
    await mesh.settle();
    await mesh.say('Wait for the release.');
    mesh.endStep(passes);
    expect([await mesh.settle(), stepsOf(mesh)]).toEqual(['consent', ['recheck']]);
  });

  test.each(['before', 'after'])('does not cover a commit that is pushed later, %s the first test', async (when) => {
    await using mesh = await startOthersInMemory();
    await mesh.say('/peer merge');
    if (when === 'after') {
      await mesh.settle();
      mesh.endStep(passes);
    }
    await push(mesh);
    expect(await mesh.settle()).toBe('consent');
    expect(mesh.openStep()).toBeUndefined();
  });

  test('does not cover a later commit that a label has had tested', async () => {
    await using mesh = await startOthersInMemory();
    await label(mesh);
    await mesh.say('/peer merge');
    await push(mesh);
    await mesh.settle();
    mesh.endStep(passes);
    expect(await mesh.settle()).toBe('consent');
  });

  test('is needed again if the tests could not run, and there is no CI', async () => {
    await using mesh = await startWithOthersPull();
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.endStep({ verified: null, testProblem: { code: 'blocked-host', subject: 'example.test' } });
    expect(await mesh.settle()).toBe('consent');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('merged');
  });

  test('leaves a change of the checks to a person', async () => {
    await using mesh = await startWithOthersPull();
    commitChecksFile(mesh, updateBranch);
    await mesh.say('/peer merge');
    expect([await mesh.settle(), stepsOf(mesh)]).toEqual(['person', []]);
    expect(mesh.notices()).toEqual([expect.stringContaining('by hand, because it changes `.peer/checks.yml`')]);
  });

  test('does not take the base branch’s change of the checks for its own', async () => {
    await using mesh = await startWithOthersPull();
    commitChecksFile(mesh, 'main');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('recheck');
  });

  test('stays refused if an older version has refused it', async () => {
    await using mesh = await startOthersInMemory();
    const id = await mesh.say('/peer merge');
    await mesh.say(`<!-- issue-mesh:answer to ${id} -->\nMerge this one yourself.`, 'mesh-bot');
    expect([await mesh.settle(), stepsOf(mesh)]).toEqual([undefined, []]);
  });
});

describe('the label on somebody else’s pull request', () => {
  test('tests each new commit, and keeps the result in one comment', async () => {
    await using mesh = await startWithOthersPull();
    mesh.github.pulls();
    await mesh.clock.pass(1_000);
    mesh.github.label(mesh.number, 'peer', 'anna');
    await mesh.settle();
    expect(mesh.openStep()?.title).toBe(`Test #${mesh.number}: Update left-pad`);
    mesh.endStep(passes);
    expect([await mesh.settle(), mesh.notices()]).toEqual(['person', [expect.stringContaining('Verified')]]);

    await push(mesh);
    await mesh.settle();
    expect(mesh.notices()).toEqual([expect.stringContaining('Not checked')]);
    mesh.endStep(passes);
    await mesh.settle();
    expect(mesh.notices()).toEqual([expect.stringMatching(`Verified[^]*${mesh.head().slice(0, 7)}`)]);
    expect([stepsOf(mesh), mesh.pull().body]).toEqual([['recheck', 'recheck'], 'My text.']);
  });

  test('brings an agent for a failure, and never makes it a draft', async () => {
    await using mesh = await startOthersInMemory();
    await label(mesh);
    await mesh.settle();
    mesh.endStep(fails);
    expect([await mesh.settle(), stepsOf(mesh)]).toEqual(['step', ['recheck', 'checks']]);
    await push(mesh);
    mesh.endStep(fails);
    expect([await mesh.settle(), mesh.pull().isDraft]).toEqual(['fix', false]);
  });

  test('keeps the pull request followed until the agent of a withdrawn request is cancelled', async () => {
    await using mesh = await startOthersInMemory();
    const id = await mesh.say('/peer fix the lint');
    expect(await mesh.settle()).toBe('step');
    mesh.editComment(id, 'I will fix the lint.');
    await mesh.settle();
    expect(mesh.openStep()).toBeUndefined();
  });

  test('does not bring `--auto-merge` with it', async () => {
    await using mesh = await startOthersInMemory('any-branch');
    await label(mesh);
    await mesh.settle();
    mesh.endStep(passes);
    mesh.review('approved');
    expect(await mesh.settle()).toBe('person');
  });
});

test('the mesh’s own pull request needs a new `/peer merge` after its two weeks', async () => {
  await using mesh = await startWithPull({ requiredChecks: [] }, false);
  await mesh.clock.pass(12 * dayMs);
  await mesh.say('/peer merge');
  await mesh.say('/peer stop', 'anna', 7);
  await mesh.clock.pass(3 * dayMs);
  vi.useFakeTimers({ toFake: ['Date'], now: mesh.clock.now() });
  onTestFinished(() => void vi.useRealTimers());
  expect(await mesh.settle()).not.toBe('merged');
  await mesh.say('/peer merge');
  expect(await mesh.settle()).toBe('merged');
});
