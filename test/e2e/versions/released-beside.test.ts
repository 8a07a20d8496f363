// @module-tag longest

import { describe, expect, it } from 'vitest';
import type { PeerStart, TaskJson } from '../../support/mesh.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { latestRelease } from '../../support/programs/releases.ts';
import { waitFor } from '../../support/wait.ts';
import { letGo, untilLetGo } from '../held-agents.ts';
import { Scene, slug } from '../support.ts';

const pc = (name: string, start: Partial<PeerStart> = {}): PeerStart => ({
  name,
  ...(name === 'old' && { program: releasedProgram(latestRelease) }),
  ...start,
});

describe.skipIf(whyNotReleased !== null).each([
  ['new', 'old'],
  ['old', 'new'],
])(whyNotReleased ?? 'beside the previous release, what begins on the %s PC', (first, second) => {
  it('has one poller, and its plan, its note and its test command apply on the other PC', async () => {
    const build = untilLetGo('cat >> heard.txt');
    const agent = `if grep -q '"plan": "wanted"' "$PEER_TASK_FILE"; then echo Steps; else ${build}; fi`;
    const settings = { capacity: 0, verify: { [slug]: 'grep -q left heard.txt' } };
    await using scene = await Scene.start([pc(first, { config: settings }), pc(second)], agent);
    const [{ github }, sender, worker] = [scene, scene.peer(first), scene.peer(second)];
    await waitFor('the setting', async () => (await worker.cli(['config'])).stdout.includes('heard.txt'));
    await sender.json(['watch', '--repo', slug]);
    const pollers = () =>
      Promise.all([sender, worker].map(async (peer) => (await peer.status()).watches[0]?.poller?.peer));
    await waitFor('one poller', () => pollers().then(([one, other]) => one !== undefined && one === other), pollers);

    const planned = await sender.json<TaskJson>(['submit', '7', '--repo', slug, '--plan']);
    await sender.taskWhere(planned.id, 'the plan', ({ plan }) => plan === 'Steps');
    const { id } = await sender.json<TaskJson>(['answer', planned.id, '--approve']);
    await sender.taskWhere(id, 'an agent works', ({ progress }) => progress?.text === 'working');
    const note = `${'Mind the margin. '.repeat(20)}Take the left one.`;
    await sender.json(['retry', '7', note]);
    const { result } = await sender.taskWhere(id, 'it is done', ({ state }) => {
      letGo(scene.mesh);
      return state === 'done';
    });
    expect(scene.fileAt(result?.commit ?? '', 'heard.txt').split(note)).toHaveLength(2);
    expect(result).toMatchObject({ verified: true, checks: [{ command: settings.verify[slug] }] });

    await worker.json(['pause']);
    github.label(8, 'peer', 'acme');
    const labelled = async () => (await worker.status()).tasks.filter(({ key }) => key.endsWith('#8'));
    const [task] = await waitFor('the labelled task', () => labelled().then((tasks) => tasks.length > 0 && tasks));
    expect(await pollers()).toEqual([task?.submitter, task?.submitter]);
    expect(await labelled()).toHaveLength(1);
  });

  it('moves to the other PC for its tests, without a second agent', async () => {
    const unfit = pc(first, { args: ['--capacity', '4'] });
    const fit = pc(second, { env: { HAS_LIBRARY: 'only-one-pc-has-it' }, config: { passEnv: ['HAS_LIBRARY'] } });
    await using scene = await Scene.start([unfit, fit], "echo run >> runs.c; echo 'Wrote it all.'");
    scene.push('main', 'Makefile', 'test:\n\t@sh test.sh\n');
    scene.push('main', 'test.sh', `[ "$HAS_LIBRARY" ] || { echo 'error: no library'; exit 1; }\necho 'ok 1'\n`);

    const { result, attempts, summary } = await scene.done(first, await scene.submit(first));

    expect(attempts.map(({ worker, why }) => [scene.peer(worker).name, why?.code])).toEqual([
      [first, 'work-moved'],
      [second, undefined],
    ]);
    expect([result?.verified, summary]).toEqual([true, 'Wrote it all.']);
    expect(scene.fileAt(result?.commit ?? '', 'runs.c')).toBe('run\n');
  });
});
