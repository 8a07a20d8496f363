// @module-tag slow
// @module-tag ci

import { expect, it } from 'vitest';
import { whyNotReleased } from '../../support/programs/other-programs.ts';
import { load, programOf } from '../pc/programs.ts';
import { run } from '../run.ts';
import { peerIdOf, World } from '../world.ts';

const names = ['ada', 'bea', 'cid', 'dan'];
const specs = names.map((name) => ({ name }));
const key = new Uint8Array(32).fill(7);

/** What the thief of a PC has got since this time. */
const leaked = (world: World, sinceMs: number) =>
  world.observed.filter((one) => one.type === 'leaked' && one.at >= sinceMs);

const remove = (world: World, on: string, name: string): void => {
  const reply = world.reply(world.command(on, { type: 'remove-member', peer: peerIdOf(name), key }));
  expect(reply).toEqual({ type: 'member-removed' });
};

it('a stolen PC gets nothing from the moment in which it is removed, and the others go on', () => {
  const world = new World(specs);
  world.runFor(5_000);
  expect(world.steal('dan')).toBe(true);
  world.prowl('dan');
  world.runFor(1_000);
  world.submit('bea');
  world.runFor(1_000);
  expect(leaked(world, 0)).not.toEqual([]);
  remove(world, 'ada', 'dan');
  const removedAt = world.nowMs;
  const id = world.submit('bea');
  for (let look = 0; look < 20; look += 1) {
    world.prowl('dan');
    world.runFor(1_000);
  }
  expect(leaked(world, removedAt + 1_000)).toEqual([]);
  expect(world.reply(id)).toMatchObject({ type: 'submitted' });
  expect(world.peers('cid')).toEqual(['ada', 'bea', 'cid']);
  expect(new Set(['ada', 'bea', 'cid'].map((name) => world.members(name))).size).toBe(1);
  expect(world.members('cid')).toContain('+ada +bea +cid -dan');
});

it('a PC that was off meanwhile gets the new key, and shuts the stolen one out within 5 s', () => {
  const world = new World(specs);
  world.runFor(5_000);
  world.exit('cid');
  expect(world.steal('dan')).toBe(true);
  remove(world, 'ada', 'dan');
  world.runFor(10_000);
  world.prowl('dan');
  world.start('cid');
  const startedAt = world.nowMs;
  for (let look = 0; look < 20; look += 1) {
    world.prowl('dan');
    world.runFor(1_000);
  }
  expect(world.peers('cid')).toEqual(['ada', 'bea', 'cid']);
  expect(leaked(world, startedAt + 5_000)).toEqual([]);
});

it('a PC that crashed while the mesh was idle still knows whom it must not shut out', () => {
  const world = new World(specs);
  world.runFor(5_000);
  for (const name of names) world.kill(name);
  world.start('ada');
  remove(world, 'ada', 'dan');
  for (const name of ['bea', 'cid']) world.start(name);
  world.runFor(30_000);
  expect(world.peers('ada')).toEqual(['ada', 'bea', 'cid']);
});

it.each(['an invitation', 'the key'])('a PC that came by %s keeps the PCs that were off meanwhile', (way) => {
  const world = new World(names.map((name) => ({ name, later: name === 'dan' })));
  world.runFor(5_000);
  for (const name of ['ada', 'bea']) world.exit(name);
  world.runFor(5_000);
  if (way === 'an invitation') {
    world.reply(world.command('cid', { type: 'admit', peer: peerIdOf('dan'), name: 'dan' }));
    world.exit('cid');
  }
  world.copyMesh('cid', 'dan');
  world.start('dan');
  world.runFor(2_000);
  world.kill('dan');
  if (world.isUp('cid')) world.exit('cid');
  world.start('dan');
  remove(world, 'dan', 'cid');
  for (const name of ['ada', 'bea', 'cid']) world.start(name);
  world.runFor(30_000);
  expect(world.peers('dan')).toEqual(['ada', 'bea', 'dan']);
  expect(world.members('ada')).toContain('+ada +bea +dan -cid');
});

it.skipIf(whyNotReleased !== null)('a PC keeps the first PC, which has invited with an older version', async () => {
  await load('479453b2');
  const program = programOf('479453b2');
  const world = new World([
    { name: 'ada', program },
    { name: 'bea', program, later: true },
    { name: 'cid', later: true },
  ]);
  for (const [host, guest] of [
    ['ada', 'bea'],
    ['bea', 'cid'],
  ] as const) {
    world.reply(world.command(host, { type: 'admit', peer: peerIdOf(guest), name: guest }));
    world.exit(host);
    world.copyMesh(host, guest);
    world.start(guest);
  }
  remove(world, 'cid', 'bea');
  world.start('ada');
  world.runFor(30_000);
  expect(world.peers('cid')).toEqual(['ada', 'cid']);
});

it('an invitation brings along no PC that its author met after the mesh had closed', () => {
  const world = new World(names.map((name) => ({ name, later: name === 'cid' || name === 'dan' })));
  world.runFor(5_000);
  const cut = world.cut(['ada'], ['bea', 'cid', 'dan'], { loud: true });
  world.reply(world.command('ada', { type: 'remove-member', peer: null, key }));
  world.start('cid');
  world.runFor(2_000);
  world.reply(world.command('bea', { type: 'admit', peer: peerIdOf('dan'), name: 'dan' }));
  world.heal(cut);
  world.runFor(60_000);
  expect(world.members('ada')).toBe('07070707 +ada +bea +dan');
});

it('two people who remove different PCs at once agree in the end', () => {
  const world = new World(specs);
  world.runFor(5_000);
  const cut = world.cut(['ada', 'cid'], ['bea', 'dan'], { loud: true });
  world.runFor(2_000);
  world.command('ada', { type: 'remove-member', peer: peerIdOf('dan'), key });
  world.command('bea', { type: 'remove-member', peer: peerIdOf('cid'), key: new Uint8Array(32).fill(9) });
  world.runFor(2_000);
  world.heal(cut);
  world.runFor(60_000);
  expect(world.members('ada')).toBe(world.members('bea'));
  expect(world.members('ada')).toContain('+ada +bea -cid -dan');
  expect(world.peers('ada')).toEqual(['ada', 'bea']);
});

it('a PC that was removed may come back by an invitation', () => {
  const world = new World(specs);
  world.runFor(5_000);
  world.exit('dan');
  remove(world, 'ada', 'dan');
  world.until('bea to hear of it', () => world.members('bea').includes('-dan'));
  const id = world.command('bea', { type: 'admit', peer: peerIdOf('dan'), name: 'dan' });
  expect(world.reply(id)).toEqual({ type: 'admitted' });
  world.start('dan');
  world.runFor(10_000);
  expect(world.peers('cid')).toEqual(names);
});

it.each([160, 1111])('all PCs agree on a PC whose inviter was removed and has no admission (seed %i)', (seed) => {
  expect(run({ profile: 'members', peers: 0, tasks: 0, durationMs: 30 * 60_000, seed }).violations).toEqual([]);
});

it('two PCs with different keys connect once each has learned that the other is a member', () => {
  const options = { profile: 'members', peers: 0, tasks: 0, durationMs: 30 * 60_000, seed: 1195 } as const;
  expect(run(options).violations).toEqual([]);
});

it('a PC that hears of its own removal does not drop the members that it had admitted', () => {
  const options = { profile: 'members', peers: 0, tasks: 0, durationMs: 30 * 60_000, seed: 1550 } as const;
  expect(run(options).violations).toEqual([]);
});
