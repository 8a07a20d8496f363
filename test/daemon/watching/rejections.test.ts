// @module-tag slow

import { describe, expect, test } from 'vitest';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import type { TaskResult } from '../../../src/protocol/state.ts';
import { packCheck } from '../../../src/protocol/stored/result.ts';
import { authorRunOf } from '../../../src/protocol/task/source.ts';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { noCommand } from '../../../src/view/concerns/objections.ts';
import { Replies } from '../../../src/watch/replies/replies.ts';
import { peerIdOf } from '../../sim/world.ts';
import { branch, startWithOthersPull, startWithPull, updateBranch } from './open-pull.ts';

type Mesh = Awaited<ReturnType<typeof startWithPull>>;

const bug = { verified: false, checks: [packCheck('npm test', 'failed')], failedTests: { count: 1 } };

const switchPc = (mesh: Mesh, name: string, isAvailable: boolean) =>
  mesh.testers.set(name, { peer: peerIdOf(name), command: noCommand, isAvailable });

async function endOn(mesh: Mesh, name: string, findings: Partial<TaskResult> = {}): Promise<void> {
  mesh.endStep(findings, '', undefined, undefined, peerIdOf(name));
  await mesh.settle();
}

const reservedPcOf = (mesh: Mesh) => authorRunOf(mesh.openStep() ?? expect.unreachable())?.peer;

/** The recheck of an approved pull request has failed on `desktop`, and `laptop` has passed its own repair. */
async function guessRepair(isDesktopOn: boolean, isAutomatic = false, repair: Partial<TaskResult> = {}): Promise<Mesh> {
  const mesh = await startWithPull(isAutomatic ? {} : { requiredChecks: [], mayBypass: false }, isAutomatic);
  switchPc(mesh, 'desktop', isDesktopOn);
  mesh.push('main');
  mesh.passCi();
  if (!isAutomatic) await mesh.say('/peer merge');
  await mesh.settle();
  await endOn(mesh, 'desktop', bug);
  expect(mesh.openStep()?.source).toMatchObject({ why: 'checks', objections: { rejectedBy: [peerIdOf('desktop')] } });
  expect(mesh.openStep()?.source).not.toHaveProperty('isRejectedAgain');
  mesh.push(branch);
  mesh.passCi();
  await endOn(mesh, 'laptop', repair);
  return mesh;
}

describe.each([
  ['`/peer merge`', false],
  ['`--auto-merge`', true],
])('under %s, a repair that another PC has passed', (_, isAutomatic) => {
  test('merges without a second approval or comment once the rejecting PC has passed it', async () => {
    await using mesh = await guessRepair(true, isAutomatic);
    expect([await mesh.reason(), reservedPcOf(mesh)]).toEqual(['approved-awaits-author', peerIdOf('desktop')]);
    expect([mesh.pull().draft, mesh.pull().body]).toEqual([true, expect.not.stringMatching(/^Verified/m)]);
    await endOn(mesh, 'desktop');
    expect([await mesh.reason(), mesh.notices().length]).toEqual(['merged', 1]);
  });

  test('is repaired on that PC if it fails there again', async () => {
    await using mesh = await guessRepair(true, isAutomatic);
    await endOn(mesh, 'desktop', bug);
    expect(mesh.openStep()?.source).toMatchObject({
      objections: { rejectedBy: [peerIdOf('desktop')] },
      isRejectedAgain: true,
    });
  });

  test('merges only at a `/peer merge` after the warning, while that PC is off', async () => {
    await using mesh = await guessRepair(false, isAutomatic);
    expect([await mesh.reason(), mesh.openStep()]).toEqual(['open-objection', undefined]);
    expect(mesh.notices().at(-1)).toMatch(/failed on one PC.*To accept this warning/s);
    await mesh.say('/peer merge');
    await mesh.settle();
    expect(await mesh.reason()).toBe('merged');
  });

  test('loses its warning when that PC is back, and passes it', async () => {
    await using mesh = await guessRepair(false, isAutomatic);
    switchPc(mesh, 'desktop', true);
    await mesh.settle();
    await endOn(mesh, 'desktop');
    expect(await mesh.reason()).toBe('merged');
  });
});

describe('the recheck for a rejecting PC', () => {
  test('is cancelled if that PC goes off', async () => {
    await using mesh = await guessRepair(true);
    switchPc(mesh, 'desktop', false);
    await mesh.settle();
    expect([await mesh.reason(), mesh.openStep()]).toEqual(['open-objection', undefined]);
  });

  test('is given up after three tries without a result', async () => {
    await using mesh = await guessRepair(true);
    const noResult = { verified: null, testProblem: { code: 'download', subject: 'npm ci' } };
    for (const _ of [1, 2, 3]) await endOn(mesh, 'desktop', noResult);
    expect([await mesh.reason(), mesh.openStep()]).toEqual(['open-objection', undefined]);
  });

  test('is not needed if that PC has passed the repair itself', async () => {
    await using mesh = await guessRepair(true);
    await endOn(mesh, 'desktop', bug);
    mesh.push(branch);
    mesh.passCi();
    await endOn(mesh, 'desktop');
    const rechecks = mesh.service.tasks().filter(({ task }) => isRecheck(task.body));
    expect([await mesh.reason(), rechecks.length]).toEqual(['merged', 2]);
  });

  test('is noticed if it ends while the poller reads the pull request', async () => {
    await using mesh = await guessRepair(true);
    const { testers } = mesh;
    const list = testers.values.bind(testers);
    let readCount = 0;
    // A comment makes the poller read. It asks for the PCs before that, and once more right after it has read the tasks.
    await mesh.say('/peer merge');
    testers.values = () => {
      readCount += 1;
      if (readCount === 2) mesh.endStep({}, '', undefined, undefined, peerIdOf('desktop'));
      return list();
    };
    await mesh.settle();
    await mesh.settle();
    expect(await mesh.reason()).toBe('merged');
  });
});

describe("a person's own commit, after a rejection by a PC that is off,", () => {
  async function pushAndApprove(mesh: Mesh): Promise<void> {
    mesh.push(updateBranch);
    mesh.passCi();
    await mesh.say('/peer merge');
    await mesh.settle();
  }

  async function startRejected(): Promise<Mesh> {
    const mesh = await startWithOthersPull(false, {}, 'anna');
    await pushAndApprove(mesh);
    await endOn(mesh, 'desktop', bug);
    return mesh;
  }

  test('merges on its first approval', async () => {
    await using mesh = await startRejected();
    await pushAndApprove(mesh);
    await endOn(mesh, 'laptop');
    expect(await mesh.reason()).toBe('merged');
  });

  test('needs an acceptance for each head if the pass skips more tests', async () => {
    await using mesh = await startRejected();
    for (const _ of [1, 2]) {
      await pushAndApprove(mesh);
      await endOn(mesh, 'laptop', { checks: [packCheck('npm test', 'passed')], skips: [1] });
      expect(await mesh.reason()).toBe('open-objection');
    }
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });
});

test("a merge label does not merge a bot's rebase that only another PC has passed", async () => {
  await using mesh = await startWithOthersPull();
  mesh.github.label(mesh.number, 'peer:merge', 'anna');
  await mesh.settle();
  await endOn(mesh, 'desktop', bug);
  mesh.push('main');
  await mesh.settle();
  await endOn(mesh, 'laptop');
  expect(await mesh.reason()).toBe('open-objection');
});

test.each([
  ['only runs the tests after a pass elsewhere', {}, true],
  [
    'starts an agent after the removal of a test',
    { verified: null, testProblem: { code: 'removed', subject: 'npm test' }, removed: 1 },
    undefined,
  ],
] as const)('`peer retry` for a rejected change %s', async (_, findings, onlyTests) => {
  await using mesh = await guessRepair(false, false, findings);
  const replies = new Replies(
    connectMesh({}, mesh.service, () => {}),
    expect.unreachable,
  );
  const { task } = mesh.service.tasks()[0] ?? expect.unreachable();
  const decision = replies.decide(task.id, { channel: 'terminal', intent: 'retry', text: '' });
  expect(decision.type === 'branch' ? decision.continues.onlyTests : decision).toBe(onlyTests);
});
