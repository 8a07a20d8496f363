// @module-tag longest

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CliRun } from '../../support/cli.ts';
import { packAs } from '../../support/programs/packages.ts';
import { waitFor } from '../../support/wait.ts';
import { letGo, untilLetGo } from '../held-agents.ts';
import { generalists, names, Scene } from '../support.ts';

const folder = mkdtempSync(join(tmpdir(), 'update-all-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const issues = [7, 8, 9, 10, 11, 12];

it('one command updates five PCs at work, of which one is off and another is killed meanwhile', async () => {
  const next = await packAs(folder, '9.0.0');
  const starts = generalists.map((start) => ({ ...start, isAsBuilt: true as const }));
  await using scene = await Scene.start(starts, untilLetGo('echo done > done.txt'));
  for (const number of issues.slice(2)) scene.github.addIssue({ number, title: `Issue ${number}` });
  await scene.peer('epsilon').end('SIGTERM');
  const tasks = await Promise.all(issues.map((issue) => scene.submit('alpha', issue)));

  const update = new CliRun(['update', '--all', '--yes', next], scene.peer('alpha').env);
  // The first one that changes its program, other than the one that the person uses.
  const victim = await waitFor(
    'a PC changes its program',
    () => {
      if (update.isOver) throw new Error(`${update.stdout}${update.stderr}`);
      return scene.mesh.peers.find(({ name, log }) => name !== 'alpha' && log.includes('this PC changes to version'));
    },
    () => update.stderr,
  );
  await victim.end('SIGKILL');
  await victim.start();
  expect(await update.ended(), update.stderr).toBe(0);
  await scene.peer('epsilon').start();

  const versionsOf = async (): Promise<readonly string[]> => {
    const all = await Promise.all(scene.mesh.peers.map((peer) => peer.status().catch(() => null)));
    return all.map((status) => status?.peers.find(({ self }) => self)?.version ?? 'away');
  };
  await waitFor(
    'all run the new version',
    async () => (await versionsOf()).every((version) => version === '9.0.0'),
    versionsOf,
  );
  await waitFor('all tasks have ended', async () => {
    letGo(scene.mesh);
    return (await scene.status('alpha')).tasks.every(({ state }) => state === 'done' || state === 'failed');
  });
  for (const [index, id] of tasks.entries()) {
    const { result } = await scene.done('alpha', id);
    expect(scene.pullsFor(issues[index] ?? 0)).toBe(1);
    expect(scene.fileAt(result?.commit ?? '', 'done.txt')).toBe('done\n');
  }
  expect(scene.mesh.peers.map(({ isAlive }) => isAlive)).toEqual(names.map(() => true));
  expect(scene.github.violations()).toEqual([]);
});
