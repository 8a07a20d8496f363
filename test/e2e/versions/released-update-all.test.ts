// @module-tag longest

import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { runCli } from '../../support/cli.ts';
import { packBuild } from '../../support/programs/install.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { packAs, packFolder } from '../../support/programs/packages.ts';
import { latestRelease, type Release } from '../../support/programs/releases.ts';
import { waitFor } from '../../support/wait.ts';
import { heldIn, letGo, untilLetGo } from '../held-agents.ts';
import { Scene, slug } from '../support.ts';

const current = manifest.version;

function startThree(release: Release): Promise<Scene> {
  const starts = ['alpha', 'beta', 'gamma'].map((name) => ({ name, program: releasedProgram(release) }));
  const asks = `if grep -q 'Pick a client'; then echo 'Which client?'; exit 10; fi`;
  return Scene.start(starts, `${asks}; ${untilLetGo('echo done > done.txt')}`);
}

/** Runs the command as a person does: with the `peer` that npm has installed. */
async function update(scene: Scene, name: string, installed: Release, ...args: readonly string[]) {
  return runCli(['update', ...args], scene.peer(name).env, { bin: releasedProgram(installed) });
}

async function waitForVersions({ mesh }: Scene, expected: readonly string[]): Promise<void> {
  const versions = async () => {
    const all = await Promise.all(mesh.peers.map((peer) => peer.status().catch(() => null)));
    return all.map((status) => status?.peers.find(({ self }) => self)?.version ?? 'away');
  };
  await waitFor(`the PCs run ${expected}`, async () => `${await versions()}` === `${expected}`, versions);
  await mesh.connected();
}

async function finish(scene: Scene, tasks: ReadonlyMap<number, string>): Promise<void> {
  await waitFor('all tasks have ended', async () => {
    letGo(scene.mesh);
    return (await scene.status('alpha')).tasks.every(({ state }) => state === 'done' || state === 'failed');
  });
  for (const [issue, id] of tasks) {
    const { result } = await scene.done('gamma', id);
    expect([scene.pullsFor(issue), scene.fileAt(result?.commit ?? '', 'done.txt')]).toEqual([1, 'done\n']);
  }
  expect(scene.github.violations()).toEqual([]);
}

describe.skipIf(whyNotReleased !== null)(whyNotReleased ?? '`peer update --all`', () => {
  it('takes three PCs from the previous release to this version while tasks run, and one PC rolls back', async () => {
    await using scene = await startThree(latestRelease);
    const { folder } = scene.mesh;
    scene.github.addIssue({ number: 9, title: 'Issue 9' });
    const tasks = new Map<number, string>();
    for (const issue of [7, 8, 9]) tasks.set(issue, await scene.submit('alpha', issue));
    await waitFor('three agents work', () => heldIn(scene.mesh).length === 3);

    const updated = await update(scene, 'alpha', latestRelease, '--all', '--yes', await packBuild(folder));
    expect(updated, updated.stderr).toMatchObject({ code: 0 });
    await waitForVersions(scene, [current, current, current]);

    const refused = await update(scene, 'gamma', latestRelease, await packAs(folder, '0.13.0'));
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('0.14.0 or later') });
    const previous = await packFolder(folder, join(releasedProgram(latestRelease), '../..'));
    const rolledBack = await update(scene, 'gamma', latestRelease, previous);
    expect(rolledBack, rolledBack.stderr).toMatchObject({ code: 0 });
    await waitForVersions(scene, [current, current, latestRelease]);

    await finish(scene, tasks);
    await waitForVersions(scene, [current, current, latestRelease]);
    expect((await scene.peer('alpha').cli(['status'])).stdout).toMatch(/different versions: .*peer update --all/s);
  });

  it('also updates a PC that was off, which then learns of a dismissal', async () => {
    await using scene = await startThree(latestRelease);
    const [alpha, gamma] = [scene.peer('alpha'), scene.peer('gamma')];
    const { id } = await alpha.json<{ id: string }>(['submit', '--prompt', 'Pick a client', '--repo', slug]);
    await gamma.taskWhere(id, 'it asks', ({ status }) => status === 'needs-answer');
    await gamma.end('SIGTERM');
    const tasks = new Map<number, string>();
    for (const issue of [7, 8]) tasks.set(issue, await scene.submit('alpha', issue));
    await waitFor('two agents work', () => heldIn(scene.mesh).length === 2);

    const updated = await update(scene, 'alpha', latestRelease, '--all', '--yes', await packBuild(scene.mesh.folder));
    expect(updated, updated.stderr).toMatchObject({ code: 0 });
    await alpha.json(['dismiss', id]);
    await gamma.start();
    await waitForVersions(scene, [current, current, current]);

    for (const peer of scene.mesh.peers) await peer.taskWhere(id, 'it is dismissed', ({ dismissed }) => !!dismissed);
    await finish(scene, tasks);
  });

  it('takes three idle PCs from 0.10.0 to this version', async () => {
    await using scene = await startThree('0.10.0');
    const tasks = new Map([[7, await scene.submit('alpha', 7)]]);
    await finish(scene, tasks);

    const updated = await update(scene, 'alpha', '0.10.0', '--all', '--yes', await packBuild(scene.mesh.folder));
    expect(updated, updated.stderr).toMatchObject({ code: 0 });
    await waitForVersions(scene, [current, current, current]);

    await finish(scene, tasks.set(8, await scene.submit('beta', 8)));
  });
});
