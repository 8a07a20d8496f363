// @module-tag soak

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { makeBareRepository } from '../support/git/repository.ts';
import { Mesh, type PeerProcess } from '../support/mesh.ts';
import { connectAsStranger } from '../support/network/strangers.ts';

/** Connections without the mesh key. */
const connections = Number(process.env.STRANGERS ?? 5_500);

const here = ['--listen', '/ip4/127.0.0.1/tcp/0', '--no-mdns', '--executor', 'command', '--command', 'echo > done.txt'];

it(`a mesh works and grows while a stranger opens ${connections} connections`, async () => {
  await using mesh = Mesh.empty();
  const alpha = mesh.add({ name: 'alpha', args: here });
  await alpha.start();
  const address = alpha.addresses[0] ?? '';
  const near = [...here, '--peer', address];
  mesh.add({ name: 'beta', args: near });
  await mesh.makeWhole();
  const bare = makeBareRepository(join(mesh.folder, 'sample.git'), { 'README.md': 'A sample.\n' });

  let isOver = false;
  const begun = performance.now();
  const strangers = connectAsStranger(address, { count: connections, atOnce: 50, manner: 'brief' }).finally(() => {
    isOver = true;
  });
  mesh.add({ name: 'gamma', args: near });
  await mesh.makeWhole();
  let tasks = 0;
  do {
    tasks += 1;
    const prompt = ['submit', '--prompt', `Task ${tasks}`, '--repo', bare, '--follow'];
    expect(await mesh.peer('gamma').cli(prompt)).toMatchObject({ code: 0 });
  } while (!isOver);
  await strangers;

  expect(mesh.peers.filter(({ isAlive }) => !isAlive).map(({ log }) => log)).toEqual([]);
  const seconds = Math.round((performance.now() - begun) / 1_000);
  const memory = mesh.peers.map(memoryMb);
  console.log(`strangers: ${connections} connections in ${seconds} s, ${tasks} tasks done, ${memory.join(', ')} MB`);
});

/** The most that the peer has ever held; 0 elsewhere than on Linux. */
function memoryMb({ pid }: PeerProcess): number {
  if (process.platform !== 'linux') return 0;
  const [, kb] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Math.round(Number(kb) / 1_024);
}
