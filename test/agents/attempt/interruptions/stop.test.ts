// @module-tag slow

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { secrets } from '../../../../src/base/secrets/secrets.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { inNewSession } from '../../../support/system/new-session.ts';
import { waitFor } from '../../../support/wait.ts';
import { usePc, validMs, writes } from '../../pc.ts';
import { alive, Reports } from '../../support.ts';

const pc = usePc();

describe('stopping an attempt', () => {
  test('ends all processes of the agent, and is reported once', async () => {
    const { agents, reports, job, said } = pc.start(`${inNewSession} sleep 300 & echo up; wait`);
    await said('up');
    expect(alive(pc.mark)).toBeGreaterThan(1);
    agents.stop(job.run, 'cancelled');
    await reports.wait('stopped');
    expect(alive(pc.mark)).toBe(0);
    expect(pc.clones()).toEqual([]);
    expect(reports.all.at(-1)).toEqual({ type: 'stopped' });
  });

  test('for a cancel saves what the agent has written, and publishes nothing', async () => {
    const { agents, reports, job, said } = pc.start('echo new > feature.txt; echo up; sleep 300');
    await said('up');
    agents.stop(job.run, 'cancelled');
    await reports.wait('stopped');
    expect(reports.all.filter(({ type }) => type === 'checkpoint')).toMatchObject([
      { checkpoint: { finished: false } },
    ]);
    expect([pc.forge.pushes, pc.clones()]).toEqual([[], []]);
  });

  test('while it waits for a grant prevents the push', async () => {
    const { agents, reports, job } = pc.start(writes);
    await reports.wait('ready');
    agents.stop(job.run, 'superseded');
    agents.publish(job.run, 'push', validMs);
    await reports.wait('stopped');
    expect(pc.forge.pushes).toEqual([]);
  });

  test('right after its start prevents all work', async () => {
    const { agents, reports, job } = pc.start(writes);
    agents.stop(job.run, 'draining');
    await reports.wait('stopped');
    expect(reports.all).toEqual([{ type: 'stopped' }]);
  });

  test('also happens when the runner is closed, which then starts nothing new', async () => {
    const { agents, reports, job } = pc.start('sleep 300');
    await waitFor('the agent', () => alive(pc.mark) > 0);
    await agents.close();
    expect(reports.all.at(-1)).toEqual({ type: 'stopped' });
    expect(alive(pc.mark)).toBe(0);
    const late = new Reports();
    agents.start(job, late.take);
    await late.wait('refused');
  });
});

describe('a cancel keeps the clone, without its ignored files, if the save', () => {
  /** Returns the log of the cancelled attempt. */
  async function expectKeptClone(command: string, beforeCancel = () => {}): Promise<string> {
    const ignored = 'echo junk > .gitignore; mkdir junk; echo built > junk/output';
    const { agents, reports, job, said, log } = pc.start(
      `echo new > feature.txt; ${ignored}; ${command}; echo up; sleep 300`,
    );
    await said('up');
    beforeCancel();
    agents.stop(job.run, 'cancelled');
    await reports.wait('stopped');
    expect(reports.lastCheckpoint).toBeNull();
    expect(pc.clones()).toEqual([expect.stringMatching(/^kept-/)]);
    const folder = join(pc.home, 'work', pc.clones()[0] ?? '');
    expect(readdirSync(join(folder, 'clone'))).toContain('feature.txt');
    expect(readdirSync(join(folder, 'clone'))).not.toContain('junk');
    expect(await log()).toContain(folder);
    return log();
  }

  test('is too large', async () => {
    const limit = vi.spyOn(Limits as { checkpoint: number }, 'checkpoint', 'get').mockReturnValue(1024 ** 2);
    onTestFinished(() => limit.mockRestore());
    const log = await expectKeptClone('head -c 2000000 /dev/urandom > weights.bin');
    expect(log).toMatch(/no checkpoint: .*MiB/);
  });

  test('holds a secret', async () => {
    secrets.register('a key', 'c4ncel'.repeat(5));
    const log = await expectKeptClone('for i in 1 2 3 4 5; do printf c4ncel; done > key.txt');
    expect(log).toMatch(/no checkpoint: .*a key/);
  });

  test('times out', async () => {
    const log = await expectKeptClone('true', () => {
      // The save sets the first time limit after the cancel.
      const timedOut = AbortSignal.abort(new DOMException('The operation timed out', 'TimeoutError'));
      const timeout = vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(timedOut);
      onTestFinished(() => timeout.mockRestore());
    });
    expect(log).toMatch(/no checkpoint: .*timed out/);
  });
});

test('folders and processes that a killed peer has left behind are removed at the start', async () => {
  mkdirSync(join(pc.home, 'work', 'abcdef12-1', 'clone'), { recursive: true });
  const env = { PATH: process.env.PATH, ISSUE_MESH_RUN: `${pc.mark}old` };
  const old = spawn('sleep', ['300'], { env, stdio: 'ignore', detached: true });
  const exit = once(old, 'exit');
  const { reports } = pc.start(writes);
  expect((await exit)[1]).toBe('SIGKILL');
  await reports.wait('ready');
  expect(pc.clones().length).toBe(1);
});
