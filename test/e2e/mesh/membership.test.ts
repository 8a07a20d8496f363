import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Mesh, PeerProcess } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { generalists } from '../support.ts';

const command = ['--executor', 'command', '--command', 'echo done > done.txt'];

it('init, invite, join and start on two fresh homes make one mesh', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'two-pcs-'));
  const first = new PeerProcess({ name: 'first', args: command }, join(folder, 'first'), {});
  const second = new PeerProcess({ name: 'second', args: command }, join(folder, 'second'), {});
  try {
    expect(await first.cli(['init'])).toMatchObject({ code: 0 });
    const { stdout: code } = await first.cli(['invite']);
    await first.start();
    expect(await second.cli(['join', code.trim()])).toMatchObject({ code: 0 });
    await second.start();
    await waitFor('both in one mesh', async () => (await second.status()).peers.length === 2);
    expect((await first.status()).peers.map(({ name }) => name)).toEqual(['first', 'second']);

    // A third PC without a mesh finds this one. It is told how to join, and does not make another mesh.
    const third = await runCli(['start'], { PEER_HOME: join(folder, 'third') });
    expect(third.code).toBe(2);
    expect(third.stderr).toContain('peer join CODE');
  } finally {
    await first.end();
    await second.end();
    rmSync(folder, { recursive: true, force: true });
  }
});

it('of a peer and a copy of its state folder, the one that was started later ends, also without multicast', async () => {
  const mesh = Mesh.empty();
  try {
    const args = [...command, '--no-mdns'];
    const hub = mesh.add({ name: 'hub', args });
    await hub.start();
    const near = [...args, '--peer', hub.addresses.at(-1) ?? ''];
    const [original, copy] = ['original', 'copy'].map((name) => mesh.add({ name, args: near })) as [
      PeerProcess,
      PeerProcess,
    ];
    await original.start();
    await original.end('SIGTERM');
    cpSync(original.home, copy.home, { recursive: true });
    await original.start();
    await waitFor('both are linked', async () => (await hub.status()).peers.length === 2);
    await copy.start();
    await copy.ended();
    expect(copy.log).toContain("runs with a copy of this peer's state folder");
    expect(original.isAlive).toBe(true);
    await waitFor('the original is linked again', async () => (await hub.status()).peers.length === 2);
  } finally {
    await mesh[Symbol.asyncDispose]();
  }
});

describe('a mesh of three', () => {
  let mesh: Mesh;
  let bare = '';
  beforeAll(async () => {
    mesh = await Mesh.start(generalists.slice(0, 3).map((start) => ({ ...start, args: command })));
    bare = makeBareRepository(join(mesh.folder, 'sample.git'), { 'README.md': 'A sample.\n' });
  });
  afterAll(() => mesh[Symbol.asyncDispose]());

  const names = ['alpha', 'beta', 'gamma'];
  const submit = (from: string, prompt: string) =>
    mesh.peer(from).cli(['submit', '--repo', bare, '--follow', '--prompt', prompt]);
  /** Waits until the peer shows the prompt's task as done. */
  const heard = (peer: PeerProcess, prompt: string) =>
    waitFor(`${peer.name} has heard of it`, async () => {
      const { tasks } = await peer.status();
      return tasks.find(({ title, state }) => title === prompt && state === 'done');
    });

  it('a killed peer that starts again is who it was, and learns what it has missed', async () => {
    const away = mesh.peer('gamma');
    const { id } = away;
    await away.end('SIGKILL');
    expect(await submit('alpha', 'While it is away')).toMatchObject({ code: 0 });

    await away.start();
    expect(away.id).toBe(id);
    await mesh.connected();
    expect((await heard(away, 'While it is away')).key).toMatch(/^prompt:/);
    expect(await submit('gamma', 'Now that it is back')).toMatchObject({ code: 0 });
  });

  it('a peer with another key is never seen, and sees nobody', async () => {
    await using other = await Mesh.start([
      { name: 'stranger', args: mesh.peers.flatMap(({ addresses }) => ['--peer', addresses[0] ?? '']) },
    ]);
    const stranger = other.peer('stranger');
    // By then, mDNS and several attempts to connect to the given addresses have failed.
    await waitFor('the warning', () => stranger.events().some(({ event }) => event === 'no-answer'));
    expect((await stranger.status()).peers.map(({ name }) => name)).toEqual(['stranger']);
    for (const peer of mesh.peers) expect((await peer.status()).peers.map(({ name }) => name)).toEqual(names);
  });

  it('a peer that has lost its store joins as a new one, and the mesh goes on', async () => {
    const gamma = mesh.peer('gamma');
    const { id: old } = gamma;
    expect(await submit('gamma', 'While it has a store')).toMatchObject({ code: 0 });
    await gamma.end('SIGKILL');
    rmSync(join(gamma.home, 'store'), { recursive: true });

    await gamma.start();
    expect(gamma.id).not.toBe(old);
    expect(gamma.events().filter(({ event }) => event === 'new-identity')).toHaveLength(1);
    await mesh.connected();
    await heard(gamma, 'While it has a store');
    expect((await mesh.peer('alpha').status()).peers.map(({ name }) => name)).toEqual(names);
    expect(await submit('gamma', 'Now that it is another')).toMatchObject({ code: 0 });
  });
});
