import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { cloneIn, inClone } from '../person.ts';
import { Scene } from '../support.ts';

const agent = `grep -q 'The answer is' || { echo half >> parser.txt; echo 'Which client?'; exit 10; }; echo rest >> parser.txt`;

it('work goes to the mesh from a PC whose peer is off, and comes back when the agent asks and when it is done', async () => {
  await using scene = await Scene.start([{ name: 'desktop' }], agent);
  const desktop = scene.peer('desktop');
  const clone = cloneIn(scene.mesh.folder, scene);
  const laptop = inClone(desktop, clone, { PEER_HOME: join(scene.mesh.folder, 'laptop') });
  writeFileSync(join(clone, 'parser.txt'), 'begun\n');
  const sent = await laptop('submit', '7', '--here');
  expect(sent.stderr).toContain('your work is on desktop: you can switch this PC off');
  const id = sent.stdout.trim();
  await desktop.taskWhere(id, 'it asks', ({ status }) => status === 'needs-answer');
  expect((await laptop('diff', '7')).stdout).toContain(' begun\n+half');

  const other = cloneIn(scene.mesh.folder, scene, 'other');
  const here = inClone(desktop, other);
  await here('checkout', '7');
  expect(readFileSync(join(other, 'parser.txt'), 'utf8')).toBe('begun\nhalf\n');
  const done = await desktop.done((await here('answer', '7', 'The new one.')).stdout.trim());
  expect(scene.fileAt(done.result?.commit ?? '', 'parser.txt')).toBe('begun\nhalf\nrest\n');
  expect((await here('logs', '7')).stdout).toMatch(/^\d\d:\d\d:\d\d {2}\[mesh\] task: /);
  await here('checkout', '7');
  expect(git(other, 'rev-parse', 'HEAD')).toBe(done.result?.commit);
  expect(git(clone, 'status', '--porcelain')).toBe('?? parser.txt');
});
