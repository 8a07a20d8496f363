// @module-tag longest

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CliRun } from '../../support/cli.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { packAs } from '../../support/programs/packages.ts';
import { waitFor } from '../../support/wait.ts';

const folder = mkdtempSync(join(tmpdir(), 'update-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

let next = '';
beforeAll(async () => {
  next = await packAs(folder, '9.0.0');
});

const versionOf = async (peer: PeerProcess): Promise<string> => (await peer.cli(['--version'])).stdout.trim();
const runs = async (peer: PeerProcess): Promise<string | undefined> =>
  (await peer.status()).peers.find(({ self }) => self)?.version;

describe.concurrent('peer update', () => {
  it('changes a running peer to another version, with its options and its work', async () => {
    await using mesh = Mesh.empty();
    const [begun, gate] = [join(mesh.folder, 'begun'), join(mesh.folder, 'gate')];
    const agent = `echo half >> half; touch ${begun}; until test -e ${gate}; do sleep 0.2; done; echo done > done`;
    const peer = mesh.add({
      name: 'solo',
      isAsBuilt: true,
      args: ['--specialties', 'backend', '--sandbox', 'off', '--command', agent],
    });
    await peer.start();
    const { pid } = peer;
    const bare = makeBareRepository(join(mesh.folder, 'r.git'), { a: 'a' });
    const { id } = await peer.json<{ id: string }>(['submit', '--prompt', 'Do it', '--repo', bare]);
    await waitFor('the agent works', () => existsSync(begun));

    const updated = await peer.cli(['update', next]);
    expect(updated, updated.stderr).toMatchObject({ code: 0, stdout: 'updated: the peer runs version 9.0.0\n' });
    expect(await versionOf(peer)).toBe('9.0.0');
    expect(peer.pid).toBe(pid);
    expect((await peer.status()).peers).toMatchObject([{ version: '9.0.0', specialties: ['backend'] }]);
    expect((await peer.cli(['update', next])).stdout).toBe('this PC already has version 9.0.0\n');
    writeFileSync(gate, '');
    const { result } = await peer.done(id);
    expect(filesAt(bare, result?.commit ?? '')).toEqual(['a', 'done', 'half']);
  });

  it('names the line of config.json that the new version cannot read, before it changes anything', async () => {
    await using mesh = Mesh.empty();
    const peer = mesh.add({ name: 'solo', isAsBuilt: true });
    await peer.start();
    const before = await runs(peer);
    writeFileSync(join(peer.home, 'config.json'), '{\n# mine\n}');
    const { code, stderr } = await peer.cli(['update', next]);
    expect(code).toBe(1);
    expect(stderr).toMatch(/9\.0\.0 does not start: .*config\.json:2 is not JSON \(begin a comment with/);
    expect(await runs(peer)).toBe(before);
  });

  it.each([
    ['ends', 'process.exit(1)', /^peer: the new version ended with exit code 1: going back to the one before$/m],
    [
      'dies by a signal',
      "process.kill(process.pid, 'SIGTRAP')",
      /^peer: the new version ended by SIGTRAP: going back/m,
    ],
    ['never gets ready', 'setInterval(() => {}, 1000)', /^peer: the new version is not ready after 60 s: going back/m],
  ])('goes back if the new version %s', async (what, cli, message) => {
    const bad = await packAs(mkdtempSync(join(folder, 'bad-')), '9.0.1', cli);
    await using mesh = Mesh.empty();
    const peer = mesh.add({ name: 'solo', isAsBuilt: true });
    await peer.start();
    const before = await runs(peer);
    const { code, stderr } = await peer.cli(['update', bad]);
    expect({ what, code, stderr }).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/9\.0\.1 did not start, so the peer rolled back/),
    });
    expect(peer.log).toMatch(message);
    expect(await runs(peer)).toBe(before);
    expect(await versionOf(peer)).toBe(before);
    expect(peer.isAlive).toBe(true);
  });

  it('runs nothing of a package for all PCs before a person has confirmed it', async () => {
    await using mesh = Mesh.empty();
    const peer = mesh.add({ name: 'solo', isAsBuilt: true });
    await peer.start();
    const asked = await peer.cli(['update', '--all', next]);
    expect(asked).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^version 9\.0\.0, SHA-256 .*\n.*add --yes/),
    });
    // A program runs only from there.
    expect(existsSync(join(peer.home, 'programs'))).toBe(false);
  });

  it('takes only a package of this program', async () => {
    await using mesh = Mesh.empty();
    const peer = mesh.add({ name: 'solo', isAsBuilt: true });
    for (const [source, message] of [
      ['/nowhere.tgz', /^peer: there is no file or folder \/nowhere\.tgz: /],
      [process.execPath, /^peer: \S+ has more than 64 MiB/],
      ['/dev/zero', /^peer: \/dev\/zero is not a regular file: /],
      [mesh.folder, /^peer: npm cannot get /],
    ] as const) {
      expect(await peer.cli(['update', source])).toMatchObject({ stderr: expect.stringMatching(message) });
    }
    expect(existsSync(join(peer.home, 'programs'))).toBe(false);
  });

  /** What the files of the state folder show after each step. */
  const steps: readonly (readonly [string, (programs: string) => boolean])[] = [
    ['unpacking', (programs) => names(programs).some((name) => name.endsWith('.new'))],
    ['keeping the program', (programs) => names(programs).some((name) => /^[0-9a-f]{64}$/.test(name))],
    ['choosing it', (programs) => choiceOf(programs)?.trial !== undefined],
    ['the end', (programs) => typeof choiceOf(programs)?.current === 'string'],
  ];

  it.each(steps)('leaves a working program if all is killed after %s', async (_, isReached) => {
    await using mesh = Mesh.empty();
    const peer = mesh.add({ name: 'solo', isAsBuilt: true });
    await peer.start();
    const before = await runs(peer);
    const update = new CliRun(['update', next], peer.env);
    await waitFor('the step', () => update.isOver || isReached(join(peer.home, 'programs')));
    await Promise.all([update.end('SIGKILL'), peer.end('SIGKILL')]);
    await peer.start();
    expect([before, '9.0.0']).toContain(await runs(peer));
    const again = await peer.cli(['update', next]);
    expect(again, again.stderr).toMatchObject({ code: 0 });
    expect(await runs(peer)).toBe('9.0.0');
  });
});

const names = (programs: string): readonly string[] => (existsSync(programs) ? readdirSync(programs) : []);

function choiceOf(programs: string): { trial?: { starts: number } | null; current: string | null } | null {
  const file = join(programs, 'choice.json');
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null;
}

const filesAt = (bare: string, commit: string): readonly string[] =>
  git(bare, 'ls-tree', '--name-only', commit).split('\n');
