// @module-tag slow

import { describe, expect, test, vi } from 'vitest';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import { OldTestResults } from '../../../src/protocol/checks.ts';
import { DecidingEvents } from '../../../src/protocol/deciding-events.ts';
import { packCheck } from '../../../src/protocol/stored/result.ts';
import { branch, startWithPull as start } from './open-pull.ts';

describe('the merge', () => {
  test('waits for every rule, although the token may bypass them, and uses an allowed method', async () => {
    await using mesh = await start({
      codeOwners: ['anna'],
      settings: { allow_auto_merge: true, allow_merge_commit: false },
    });
    expect(await mesh.settle()).toBe('rules');
    expect(await mesh.forge.reviews.fetchRuleState(mesh.number)).toEqual({ demand: 'review', wait: 'review' });
    mesh.approve();
    expect(await mesh.settle()).toBe('ci');
    mesh.passCi();
    expect(await mesh.settle()).toBe('merged');
    expect([mesh.pull().mergeMethod, mesh.submitted()]).toEqual(['SQUASH', []]);
  });

  test.each([
    ['without `--auto-merge`', {}, false],
    ['if the repository does not allow it', { settings: { allow_auto_merge: false } }, true],
  ])('is left to a person %s', async (_, rules, autoMerge) => {
    await using mesh = await start(rules, autoMerge);
    mesh.passCi();
    expect(await mesh.settle()).toBe('person');
  });

  test('is called off by a stop or by `--no-auto-merge` in the middle of the poll', async () => {
    await using mesh = await start();
    const { service } = mesh;
    const { watched } = service;
    mesh.passCi();
    service.watched = watched.map((one) => ({ ...one, watch: { ...one.watch, autoMerge: false } }));
    expect(await mesh.settle()).not.toBe('merged');
    service.watched = watched;
    vi.spyOn(service, 'peersAtTaskLimit').mockImplementationOnce(() => {
      mesh.github.comment(mesh.number, 'anna', '/peer stop');
      return [];
    });
    expect(await mesh.settle()).toBe('stopped');
  });

  test('waits while the claims of a missing PC cannot be read, also if only the last read fails', async () => {
    await using mesh = await start();
    mesh.passCi();
    const unread = vi.spyOn(mesh.service, 'hasUnreadClaims');
    unread.mockReturnValueOnce(false).mockReturnValueOnce(false).mockReturnValue(true);
    expect(await mesh.reason()).toBe('claims-unread');
    unread.mockReturnValue(false);
    expect(await mesh.settle()).toBe('merged');
  });

  test('needs a new approval after a request that brought no commit', async () => {
    await using mesh = await start();
    mesh.approve();
    mesh.passCi();
    mesh.github.comment(mesh.number, 'anna', '/peer use cents');
    expect(await mesh.settle()).toBe('step');
    mesh.endStep({ verified: null, base: undefined });
    expect(await mesh.settle()).toBe('consent');
    mesh.github.comment(mesh.number, 'anna', '/peer retry');
    await mesh.settle();
    mesh.endStep();
    expect(await mesh.settle()).toBe('consent');
    mesh.approve();
    expect(await mesh.settle()).toBe('merged');
  });

  test.each(['fail', 'unknown'] as const)(
    'needs a writer’s approval of the head if the old tests say: %s',
    async (result) => {
      await using mesh = await start();
      mesh.approve();
      mesh.push(branch);
      mesh.passCi();
      mesh.approve('eve');
      await mesh.settle();
      mesh.endStep({ oldTests: OldTestResults.indexOf(result) });
      expect(await mesh.settle()).toBe('expectations');
      mesh.github.comment(mesh.number, 'anna', '/peer retry');
      await mesh.settle();
      mesh.endStep();
      expect(await mesh.settle()).toBe('expectations');
      mesh.approve();
      expect(await mesh.settle()).toBe('merged');
    },
  );

  test.each(['an approval', '/peer merge'])('needs %s if an agent has left work out', async (approval) => {
    await using mesh = await start();
    mesh.push(branch);
    mesh.passCi();
    await mesh.settle();
    mesh.endStep({ incomplete: true });
    expect(await mesh.settle()).toBe('consent');
    expect(mesh.waitsFor()).toContain('left some of its work out');
    await mesh.clock.pass(1_000);
    if (approval === '/peer merge') await mesh.say(approval);
    else mesh.approve();
    expect(await mesh.settle()).toBe('merged');
  });

  test('of a result that has replaced a cancel needs a `/peer merge` after the mesh has said so', async () => {
    await using mesh = await start();
    const [view = expect.unreachable()] = mesh.service.tasks();
    const event = {
      at: mesh.clock.now(),
      by: view.task.body.submitter,
      event: DecidingEvents.cancelOverruled,
      detail: '',
    };
    mesh.service.change({ ...view, story: [...view.story, event] });
    mesh.passCi();
    expect(await mesh.reason()).toBe('request-ignored');
    expect(mesh.notices().at(-1)).toContain('The task was cancelled on one PC');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test('asks again, and starts no agent, if the recheck finds a change log entry in a release', async () => {
    await using mesh = await start({}, false);
    mesh.passCi();
    mesh.push('main');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('rechecking');
    await mesh.clock.pass(1_000);
    mesh.endStep({ inRelease: true });
    expect([await mesh.reason(), mesh.openStep()]).toEqual(['entry-in-release', undefined]);
    expect(mesh.notices().at(-1)).toContain('change log entry under a released version');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test.each([
    ['`--auto-merge`', true],
    ['an earlier `/peer merge`', false],
  ])(
    "does not follow %s if the recheck skips the change's tests, until a person accepts that",
    async (_, isAutomatic) => {
      await using mesh = await start({}, isAutomatic);
      mesh.passCi();
      mesh.push('main');
      if (!isAutomatic) await mesh.say('/peer merge');
      expect(await mesh.reason()).toBe('rechecking');
      await mesh.clock.pass(1_000);
      mesh.endStep({
        verified: null,
        testProblem: { code: 'own-tests-skipped', subject: 'pytest' },
        checks: [packCheck('pytest', 'passed', 'own-tests-skipped')],
      });
      expect([await mesh.reason(), mesh.openStep(), mesh.pull().draft]).toEqual([
        'own-tests-skipped',
        undefined,
        false,
      ]);
      expect(mesh.notices().at(-1)).toContain('Tests of this change were skipped');
      await mesh.say('/peer merge');
      expect(await mesh.reason()).toBe('merged');
    },
  );

  test('gives up its turn if the forge accepts an update and does nothing, and asks again later', async () => {
    await using mesh = await start({ isStrict: true });
    mesh.passCi();
    mesh.push('main');
    mesh.github.plan('pulls/update-branch', { type: 'answer', status: 202 });
    expect(await mesh.settle()).toBe('update');
    await mesh.clock.pass(120_000);
    expect(await mesh.settle()).toBe('refused');
    await mesh.clock.pass(600_000);
    expect(await mesh.settle()).toBe('ci');
  });

  test('goes through the merge queue, which a stop leaves', async () => {
    await using mesh = await start({ hasMergeQueue: true });
    mesh.passCi();
    expect(await mesh.settle()).toBe('queue');
    mesh.github.comment(mesh.number, 'anna', '/peer stop');
    await mesh.settle();
    expect(await mesh.forge.reviews.mergeQueue?.fetchState(mesh.number)).toMatchObject({ type: 'withdrawn' });
  });

  test('that the mesh’s account has ordered is taken back once, and a person’s stays', async () => {
    await using mesh = await start();
    for (const [by, left] of [
      ['anna', 'merge'],
      ['mesh-bot', null],
      ['mesh-bot', 'merge'],
    ] as const) {
      mesh.github.enableAutoMerge(mesh.number, by);
      await mesh.settle();
      expect(mesh.pull().autoMerge).toBe(left);
    }
  });
});

describe('a recheck', () => {
  test('comes only if somebody waits, as after an approval, and has no budget', async () => {
    await using mesh = await start({}, false);
    mesh.push('main');
    await mesh.clock.pass(24 * 3_600_000);
    expect([await mesh.settle(), mesh.openStep()]).toEqual(['person', undefined]);
    mesh.approve();
    await mesh.settle();
    const key = expect.stringContaining(`:recheck:${mesh.head()}-${mesh.tip()}`);
    expect(mesh.openStep()).toMatchObject({ key, limits: { budgetUsd: null } });
    mesh.endStep();
    mesh.push('main');
    expect([await mesh.settle(), mesh.openStep()]).toEqual(['person', undefined]);
  });

  test('that could not run the tests allows no merge, and is tried three times', async () => {
    await using mesh = await start();
    mesh.passCi();
    mesh.push('main');
    for (const _ of [1, 2, 3]) {
      await mesh.settle();
      mesh.endStep({ verified: null, testProblem: { code: 'download', subject: 'npm ci' } });
    }
    expect([await mesh.settle(), mesh.openStep()]).toEqual(['recheck', undefined]);
  });

  test('says so if main moves faster', async () => {
    await using mesh = await start();
    mesh.passCi();
    for (const wait of ['recheck', 'recheck', 'outrun']) {
      mesh.push('main');
      expect(await mesh.settle()).toBe(wait);
      mesh.endStep();
    }
    expect(await mesh.settle()).toBe('merged');
  });

  test('that fails leaves an approved pull request in line, also while it is a draft', async () => {
    await using mesh = await start({}, false);
    mesh.passCi();
    mesh.push('main');
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.endStep({ verified: false });
    const places = [];
    for (const step of ['hold', 'repair', 'work', 'ready']) {
      if (step === 'ready') {
        mesh.push(branch);
        mesh.endStep();
      }
      await mesh.poll();
      places.push([mesh.pull().draft, mesh.service.tasks()[0]?.pull?.place]);
    }
    expect(places).toEqual([true, true, true, false].map((isDraft) => [isDraft, 1]));
  });

  test('that fails starts a follow-up with its output, and a person’s passing push ends the draft', async () => {
    await using mesh = await start();
    mesh.passCi();
    mesh.push('main');
    await mesh.settle();
    mesh.endStep({ verified: false }, 'total is not a function');
    await mesh.settle();
    const output = expect.stringContaining('total is not a function');
    expect([mesh.openStep(), mesh.pull()]).toMatchObject([
      { source: { why: 'checks' }, prompt: output },
      { draft: true, body: output },
    ]);
    mesh.endStep({ verified: null, base: undefined });
    mesh.push(branch);
    await mesh.settle();
    mesh.endStep();
    expect([await mesh.settle(), mesh.pull().draft]).toEqual(['ci', false]);
  });
});

test('the mesh says how its own draft ends, and asks nobody to mark it as ready', async () => {
  await using mesh = await start();
  await mesh.say('/peer use cents');
  await mesh.settle();
  mesh.push(branch);
  mesh.endStep({ verified: false });
  await mesh.settle();
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('draft');
  expect(mesh.notices().at(-1)).toContain('stays a draft until its checks pass');
});

describe('a draft for old failures that cannot be compared', () => {
  async function drafted() {
    const mesh = await start();
    mesh.github.comment(mesh.number, 'anna', '/peer use cents');
    await mesh.settle();
    mesh.push(branch);
    mesh.endStep({ verified: false, testProblem: { code: 'not-comparable', subject: 'npm test' } });
    expect(await mesh.settle()).toBe('draft');
    return mesh;
  }

  test.each(['/peer retry', 'a push to main'])('gets a recheck after %s, and ends if that passes', async (event) => {
    await using mesh = await drafted();
    if (event.startsWith('/')) mesh.github.comment(mesh.number, 'anna', event);
    else mesh.push('main');
    await mesh.settle();
    expect(mesh.openStep()).toMatchObject({ source: { why: 'recheck' }, priority: 'high' });
    mesh.endStep();
    expect([await mesh.settle(), mesh.pull().draft, mesh.openStep()]).toEqual(['consent', false, undefined]);
  });

  test('ends when CI passes, but is not merged', async () => {
    await using mesh = await drafted();
    mesh.passCi();
    expect([await mesh.settle(), mesh.pull().draft]).toEqual(['fix', false]);
  });

  test('that a person has ended comes back only for a new reason', async () => {
    await using mesh = await drafted();
    await mesh.forge.reviews.markReady(mesh.number, mesh.clock.now());
    for (const cause of ['base', 'change'] as const) {
      mesh.push(branch);
      await new PullRequestForge(mesh.forge).hold(mesh.number, {
        commit: mesh.head(),
        reason: 'it fails.',
        cause,
        mayDraft: true,
      });
      expect(mesh.pull().draft).toBe(cause === 'change');
    }
  });
});

test('a review after the issue was closed and reopened is told how to continue', async () => {
  await using mesh = await start();
  for (const event of ['closed', 'reopened'] as const) mesh.github.change(event, 7, 'anna');
  mesh.github.discussion().review({ pull: mesh.number, author: 'anna', state: 'COMMENTED', body: 'Rename it.' });
  await mesh.settle();
  expect(mesh.said()).toEqual([expect.stringContaining('the issue was closed. To continue, comment `/peer`')]);
  mesh.github.comment(mesh.number, 'anna', '/peer');
  await mesh.settle();
  expect(mesh.openStep()?.prompt).toContain('Rename it.');
});
