import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { latestRelease, type Release } from '../../support/programs/releases.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene } from '../support.ts';

const agent = 'echo run >> runs.txt; echo "Rebuild the index."';

describe.skipIf(whyNotReleased !== null).for<{ step: string; from?: Release; to?: Release; runCount: number }>([
  // Its checkpoint does not say that the agent has finished the repair, so the agent runs again.
  { step: 'an update from release 0.4.0', from: '0.4.0', runCount: 3 },
  { step: 'going back to the latest release', to: latestRelease, runCount: 2 },
])(whyNotReleased ?? 'after $step', ({ from, to, runCount }) => {
  async function start(verifyIn: (folder: string) => string) {
    const scene = await Scene.start(
      [{ name: 'alpha', args: ['--sandbox', 'off'], ...(from && { program: releasedProgram(from) }) }],
      agent,
    );
    const alpha = scene.peer('alpha');
    const { folder } = scene.mesh;
    const submit = async () =>
      (
        await alpha.json<{ id: string }>([
          'submit',
          '--prompt',
          'Add a line',
          '--repo',
          scene.bare,
          '--verify',
          verifyIn(folder),
        ])
      ).id;
    return {
      scene,
      alpha,
      folder,
      submit,
      switchVersion: () => alpha.update(to && releasedProgram(to)),
      [Symbol.asyncDispose]: () => scene[Symbol.asyncDispose](),
    };
  }

  it('finished work is published with its message and its verdict, without an agent or checks', async () => {
    await using pc = await start((folder) => `echo checked >> ${folder}/checks`);
    const hook = join(pc.scene.bare, 'hooks', 'pre-receive');
    mkdirSync(dirname(hook), { recursive: true });
    writeFileSync(hook, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
    const id = await pc.submit();
    await pc.alpha.taskWhere(id, 'a refused push', ({ state }) => state === 'failed');
    const checks = readFileSync(join(pc.folder, 'checks'), 'utf8');
    rmSync(hook);
    await pc.switchVersion();
    const { result, summary } = await pc.alpha.done((await pc.alpha.json<{ id: string }>(['retry', id])).id);
    expect([result?.verified, summary]).toEqual([true, 'Rebuild the index.']);
    expect(pc.scene.fileAt(result?.commit ?? '', 'runs.txt')).toBe('run\n');
    expect(readFileSync(join(pc.folder, 'checks'), 'utf8')).toBe(checks);
  });

  it('work goes on that was stopped during the checks of its repair', async () => {
    await using pc = await start(
      (folder) => `case $(grep -c run runs.txt) in 1) exit 1 ;; 2) ! mkdir ${folder}/checking || sleep 600 ;; esac`,
    );
    const id = await pc.submit();
    await waitFor('the checks', () => existsSync(join(pc.folder, 'checking')));
    await pc.switchVersion();
    const { result } = await pc.alpha.done(id);
    expect(result?.verified).toBe(true);
    expect(pc.scene.fileAt(result?.commit ?? '', 'runs.txt')).toBe('run\n'.repeat(runCount));
  });
});
