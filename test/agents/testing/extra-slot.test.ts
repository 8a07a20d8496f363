// @module-tag slow
// @module-tag ci

import { describe, expect, test, vi } from 'vitest';
import { allowsExtraSlot, doubtFailureInExtraSlot } from '../../../src/agents/testing/extra-slot.ts';
import * as devices from '../../../src/base/systems/devices.ts';
import { createVerdict } from '../../../src/project/judge/verdict.ts';
import { defaultSetup } from '../../../src/project/settings.ts';
import { pullKey } from '../../../src/protocol/values/task-key.ts';
import { noSandboxFactory } from '../../../src/sandbox/sandbox.ts';
import { usePc } from '../pc.ts';
import { jobFor, person } from '../support.ts';

describe('an attempt in the extra slot', () => {
  const pc = usePc();
  const branch = 'peer/issue-7';
  const head = (): string => person(pc.origin, 'rev-parse', branch);

  /** For a conflict, both sides add an entry to the change log. */
  function start(why: 'recheck' | 'conflict', verify: string) {
    const log = (entry: string) => ({ 'CHANGELOG.md': `# Log\n\n${entry}- old\n` });
    pc.opensPullRequests();
    pc.personPushes(log(''));
    pc.personPushes(log('- ours\n'), branch);
    person(`${pc.folder}/checkout`, 'reset', '--quiet', '--hard', 'HEAD~1');
    pc.personPushes(why === 'conflict' ? log('- theirs\n') : { 'other.txt': 'other\n' });
    const key = pullKey({ owner: 'acme', name: 'widgets' }, 12, { kind: why, id: head() });
    const source = { type: 'pull' as const, number: 12, url: 'u', branch, why, threads: [] };
    const funds = why === 'conflict' && ({ spendableUsd: 0, isUnfunded: true } as const);
    const job = jobFor(pc.task({ base: 'main', key, source, verify }));
    return pc.start('echo ran > agent.js', { ...job, ...funds, isInExtraSlot: true });
  }

  test.each(['recheck', 'conflict'] as const)('verifies a %s whose checks pass', async (why) => {
    const attempt = start(why, 'grep -q ours CHANGELOG.md');
    if (why === 'conflict') await attempt.answered();
    expect(await attempt.reports.wait('done')).toMatchObject({ result: { verified: true } });
  });

  test.each(['recheck', 'conflict'] as const)('neither reports nor saves the failure of a %s', async (why) => {
    const attempt = start(why, '! grep -q ours CHANGELOG.md');
    const before = head();
    expect(await attempt.reports.wait('refused')).toMatchObject({ why: { needsAgent: true } });
    expect([attempt.reports.of('tested'), attempt.reports.of('checkpoint'), head()]).toEqual([[], [], before]);
    expect(await attempt.log()).toContain('ended: the task waits for a free slot');
  });
});

test('a failure on both commits is doubted only if the checks share their ports with other tasks', () => {
  const verdict = createVerdict('failed', { problem: { code: 'fails-on-base', subject: 'npm test' } });
  const doubt = (isInExtraSlot: boolean, isInPlace: boolean) => () =>
    doubtFailureInExtraSlot({ isInExtraSlot, sandboxes: { ...noSandboxFactory, isInPlace } }, verdict);
  expect(doubt(true, true)).toThrow('beside another task');
  expect(doubt(true, false)).not.toThrow();
  expect(doubt(false, true)).not.toThrow();
});

test("a GPU and the user's own setup command rule the extra slot out", () => {
  using _nodes = vi
    .spyOn(devices, 'findUsableNodes')
    .mockImplementation((kinds) =>
      kinds.map((kind) => ({ kind }) as ReturnType<typeof devices.findUsableNodes>[number]),
    );
  const names = [{ type: 'github', owner: 'acme', name: 'widgets' }] as const;
  const plain = { sandboxes: noSandboxFactory, setup: defaultSetup };
  const withSetup = (repository: string) => ({
    ...plain,
    setup: { ...defaultSetup, commands: { [repository]: 'make db' } },
  });
  const withDevice = (kind: 'gpu' | 'kvm') => ({ ...plain, sandboxes: { ...noSandboxFactory, allowDevices: [kind] } });
  const allowed = [plain, withSetup('acme/other'), withDevice('kvm'), withSetup('acme/widgets'), withDevice('gpu')];
  expect(allowed.map((deps) => allowsExtraSlot(names, deps))).toEqual([true, true, true, false, false]);
});
