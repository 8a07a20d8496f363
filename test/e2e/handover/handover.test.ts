import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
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

describe.skipIf(whyNotReleased !== null)(whyNotReleased ?? 'in a mesh with a released program', () => {
  it('the oldest never works on what a person has handed over, and they can take it back', async () => {
    await using scene = await Scene.start(
      [{ name: 'laptop' }, { name: 'desktop' }, { name: 'old', program: releasedProgram('f9048fa5') }],
      agent,
    );
    for (const name of ['laptop', 'desktop']) await scene.peer(name).cli(['pause']);
    const clone = cloneIn(scene.mesh.folder, scene);
    writeFileSync(join(clone, 'parser.txt'), 'begun\n');
    const sent = await inClone(scene.peer('laptop'), clone)('submit', '--here', '--prompt', 'Finish the parser');
    expect(sent.stderr).toContain('your work is on desktop:');
    const id = sent.stdout.trim();
    await scene.task('desktop', id, 'no PC takes it', ({ waiting }) => waiting?.type === 'declined');
    const other = cloneIn(scene.mesh.folder, scene, 'other');
    await inClone(scene.peer('desktop'), other)('checkout', id, '--take');
    expect(readFileSync(join(other, 'parser.txt'), 'utf8')).toBe('begun\n');
    expect(await scene.peer('desktop').task(id)).toMatchObject({ status: 'continued', attempt: 0 });
    await scene.mesh.connected();
  });
});
