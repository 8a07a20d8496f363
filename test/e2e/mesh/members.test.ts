import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { MembersJson } from '../../../src/peer/control/schemas/mesh.ts';
import { PeerProcess } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

const folder = mkdtempSync(join(tmpdir(), 'members-'));
const args = [
  '--listen',
  '/ip4/127.0.0.1/tcp/0',
  '--no-mdns',
  '--executor',
  'command',
  '--command',
  'echo done > done.txt',
];
const [alpha, beta, gamma] = ['alpha', 'beta', 'gamma'].map(
  (name) => new PeerProcess({ name, args }, join(folder, name), {}),
) as [PeerProcess, PeerProcess, PeerProcess];

const names = async (peer: PeerProcess): Promise<readonly string[]> =>
  (await peer.status()).peers.map(({ name }) => name);
const sees = (peer: PeerProcess, all: readonly string[]) =>
  waitFor(`${peer.name} to see ${all}`, async () => `${await names(peer)}` === `${all}`);
const invitation = async (from: PeerProcess): Promise<string> => (await from.json<{ code: string }>(['invite'])).code;
const statesIn = ({ members }: MembersJson) => Object.fromEntries(members.map(({ name, state }) => [name, state]));

beforeAll(async () => {
  expect(await alpha.cli(['init', '--name', 'home'])).toMatchObject({ code: 0 });
  await alpha.start();
});
afterAll(async () => {
  for (const peer of [alpha, beta, gamma]) await peer.end();
  rmSync(folder, { recursive: true, force: true });
});

it('an invitation lets one PC in, and no second one', async () => {
  const code = await invitation(alpha);
  expect(code).toMatch(/^im2-[\w-]{60,200}$/);
  expect(await beta.cli(['join', code])).toMatchObject({ code: 0 });
  const refused = await gamma.cli(['join', code]);
  expect(refused.code).toBe(2);
  expect(refused.stderr).toContain('the join code has expired, or was already used');
  await beta.start();
  expect(await gamma.cli(['join', await invitation(alpha)])).toMatchObject({ code: 0 });
  await gamma.start();
  for (const peer of [alpha, beta, gamma]) await sees(peer, ['alpha', 'beta', 'gamma']);
});

it('a PC that is removed stops, and PCs that were off get the new key', async () => {
  await gamma.end('SIGTERM');
  const stolen = readFileSync(join(beta.home, 'mesh.json'), 'utf8');
  const { stdout } = await alpha.cli(['remove', 'beta']);
  expect(stdout).toContain('removed beta');
  await beta.ended();
  expect((await alpha.status()).lost).toEqual([]);
  expect((await alpha.status()).versions).not.toHaveProperty(beta.id);
  expect((await alpha.cli(['remove', 'beta'])).stderr).toContain('beta was removed before');
  expect(beta.log).toContain('alpha has removed this PC from the mesh home');
  expect((await beta.cli(['start'])).stderr).toContain('run `peer invite` there and `peer join` here');

  // A thief has everything that was on its disk.
  writeFileSync(join(beta.home, 'mesh.json'), stolen);
  const again = Promise.all([beta.start().catch(() => {}), beta.ended()]);
  await gamma.start();
  await sees(gamma, ['alpha', 'gamma']);
  await sees(alpha, ['alpha', 'gamma']);
  await again;
  expect(statesIn(await gamma.json<MembersJson>(['members']))).toEqual({ alpha: 'on', beta: 'removed', gamma: 'here' });
});

it('a command without a running peer still reaches the mesh', async () => {
  await gamma.end('SIGTERM');
  const { peers } = await gamma.json<{ peers: { name: string }[] }>(['status']);
  expect(peers.map(({ name }) => name)).toContain('alpha');
  await gamma.start();
});

it('a removed PC comes back by an invitation', async () => {
  expect(await beta.cli(['join', await invitation(alpha)])).toMatchObject({ code: 0 });
  await beta.start();
  for (const peer of [alpha, beta, gamma]) await sees(peer, ['alpha', 'beta', 'gamma']);
});

it('a command reaches the mesh also if the key has changed since its peer was off', async () => {
  await gamma.end('SIGTERM');
  expect(await alpha.cli(['remove', '--codes'])).toMatchObject({ code: 0 });
  const { peers } = await gamma.json<{ peers: { name: string }[] }>(['status']);
  expect(peers.map(({ name }) => name)).toContain('alpha');
  await gamma.start();
});

it('a changed key makes codes with the old one useless, and takes nobody out', async () => {
  const mesh = JSON.parse(readFileSync(join(alpha.home, 'mesh.json'), 'utf8'));
  expect(await alpha.cli(['remove', '--codes'])).toMatchObject({ code: 0 });
  await waitFor('gamma to have it too', () => {
    const key = (peer: PeerProcess): string => JSON.parse(readFileSync(join(peer.home, 'mesh.json'), 'utf8')).key;
    return key(gamma) === key(alpha) && key(alpha) !== mesh.key;
  });
  for (const peer of [alpha, beta, gamma]) await sees(peer, ['alpha', 'beta', 'gamma']);
  expect((await alpha.cli(['invite', '--with-key'])).stderr).toContain('accepts only one-time codes');
});
