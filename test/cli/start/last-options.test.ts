// @module-tag slow

import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { addStartCommand } from '../../../src/cli/commands/start.ts';
import { collectRawOptions, mergeWithSavedOptions, type RawOption } from '../../../src/cli/start/last-options.ts';
import type { StartFlags } from '../../../src/daemon/startup/start-options.ts';
import { locateHome } from '../../../src/peer/home/home.ts';
import { answerMeshQueries } from '../../../src/peer/network/discovery/beacon.ts';
import { LanSocket } from '../../../src/peer/network/discovery/multicast.ts';
import { runCli } from '../../support/cli.ts';
import { CliWorld } from '../world.ts';

let world: CliWorld;
beforeEach(() => {
  world = new CliWorld();
  mkdirSync(world.home, { recursive: true });
  onTestFinished(() => world[Symbol.dispose]());
});

/** What a successful `peer start` with these options would use. The next one gets what it kept. */
async function start(...args: readonly string[]): Promise<StartFlags> {
  const program = new Command();
  addStartCommand(program, world.context());
  const [command = program] = program.commands;
  const typed: readonly RawOption[] = collectRawOptions(command);
  command.action(() => {});
  program.parse(['start', ...args], { from: 'user' });
  const flags = await mergeWithSavedOptions(locateHome(world.context().env), command, typed);
  await flags.savedOptions?.save();
  return flags;
}

it('uses the options of the last start again, and names them', async () => {
  expect((await start('--specialties', 'backend', '--no-mdns', '--capacity=2')).savedOptions?.reusedText).toBe('');
  const again = await start();
  expect(again).toMatchObject({ specialties: ['backend'], mdns: false, capacity: 2 });
  expect(again.savedOptions?.reusedText).toBe('--specialties backend --no-mdns --capacity 2');
  expect(await start()).toMatchObject({ specialties: ['backend'] });
});

it('lets an option that is given now replace the kept one, and keeps the others', async () => {
  await start('--specialties', 'backend', '--peer', '10.0.0.1:4001', '--peer', '10.0.0.2:4001', '--capacity', '2');
  const now = await start('--specialties', 'testing', '--peer', '10.0.0.3:4001');
  expect(now).toMatchObject({ specialties: ['testing'], peer: ['10.0.0.3:4001'], capacity: 2 });
  expect((await start()).savedOptions?.reusedText).toBe('--capacity 2 --specialties testing --peer 10.0.0.3:4001');
});

it('forgets an agent together with its command', async () => {
  await start('--executor', 'command', '--command', "-x 'it'");
  expect(await start()).toMatchObject({ executor: ['command'], command: "-x 'it'" });
  expect(await start('--executor', 'claude-code')).not.toHaveProperty('command');
  expect(await start('--command', 'true')).not.toHaveProperty('executor');
});

it('keeps neither the name nor what is meant for one start', async () => {
  await start('--name', 'alpha', '--log-format', 'json', '--check');
  const next = await start();
  expect(next.savedOptions?.reusedText).toBe('');
  expect(next).toMatchObject({ logFormat: 'text' });
});

it('goes back to the defaults with --defaults', async () => {
  await start('--specialties', 'backend', '--capacity', '2');
  expect(await start('--defaults', '--capacity', '3')).not.toHaveProperty('specialties');
  expect((await start()).savedOptions?.reusedText).toBe('--capacity 3');
});

it('leaves to config.json what it says', async () => {
  await start('--specialties', 'backend', '--capacity', '2', '--peer', '10.0.0.1:4001', '--executor', 'codex');
  writeFileSync(join(world.home, 'config.json'), '{"capacity":5,"peers":[],"executors":["claude-code"]}');
  expect((await start()).savedOptions?.reusedText).toBe('--specialties backend');
});

it('ignores what another version has kept and this one does not know', async () => {
  const file = join(world.home, 'last-options.json');
  writeFileSync(file, '[["--colour","red"],["--capacity","many"],["--capacity","2"],7,["--no-mdns"]]');
  expect((await start()).savedOptions?.reusedText).toBe('--capacity 2 --no-mdns');
  writeFileSync(file, 'damaged');
  expect((await start()).savedOptions?.reusedText).toBe('');
  expect(readFileSync(file, 'utf8')).toBe('[]\n');
});

it('keeps the options of a first start that is refused because of a mesh nearby', async () => {
  const name = `maple ${randomUUID()}`;
  const beacon = new LanSocket(null, () => {});
  onTestFinished(() => beacon.destroy());
  answerMeshQueries(beacon, { name, key: new Uint8Array(32) });
  const env = { PEER_HOME: world.home };
  const first = await runCli(['start', '--command', 'true', '--name', 'attic'], env);
  expect(first).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/found the mesh.* on the local network\. To join, run `peer invite`/),
  });
  const { stdout, stderr } = await runCli(['start', '--check'], env);
  expect([stdout, stderr]).toEqual(['agent: command\n', expect.stringContaining('--command true, as last time')]);
  expect(readFileSync(locateHome(env).name, 'utf8')).toContain('attic');
});
