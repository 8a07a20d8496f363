// @module-tag slow

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ControlClient } from '../../src/peer/control/client.ts';
import type { StatusJson } from '../../src/peer/control/schemas/peer.ts';
import { socketPath } from '../../src/peer/home/socket.ts';
import { CliRun, cliPath } from '../support/cli.ts';
import { makeBareRepository } from '../support/git/repository.ts';
import { TerminalRun } from '../support/system/terminal.ts';
import { waitFor } from '../support/wait.ts';

const key = '5'.repeat(64);

const running: CliRun[] = [];
let folder = '';
let home = '';

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'peer-'));
  home = join(folder, 'home');
});

afterEach(async () => {
  for (const one of running.splice(0)) await one.end();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const local = ['--no-mdns', '--listen', '/ip4/127.0.0.1/tcp/0', '--log-format', 'json'];
/** With the mesh of these tests. */
function run(args: readonly string[], at = home, env: Record<string, string> = {}, nodeArgs: readonly string[] = []) {
  const one = new CliRun(args, { PEER_HOME: at, PEER_MESH_KEY: key, ...env }, { nodeArgs });
  running.push(one);
  return one;
}
const start = (more: readonly string[] = [], env: Record<string, string> = {}) =>
  run(['start', '--name', 'alpha', ...local, ...more], home, env);
const peer = (...args: readonly string[]) => run(args);

describe('a peer', () => {
  it('says that it is ready at any log level, can be controlled only by this user, and stops on request', async () => {
    const one = start([], { LOG_LEVEL: 'error' });
    const { peer: id, addresses } = await one.ready();
    expect(one.stderr.trim()).toBe(JSON.stringify({ event: 'ready', peer: id, addresses }));
    expect(id).toMatch(/^12D3/);
    expect(addresses).toEqual([expect.stringMatching(/^\/ip4\/127\.0\.0\.1\/tcp\/\d+\/p2p\/12D3/)]);
    expect(statSync(join(home, 'peer.sock')).mode & 0o777).toBe(0o600);

    const status = peer('status', '--json');
    expect(await status.ended(), status.stderr).toBe(0);
    expect(JSON.parse(status.stdout)).toMatchObject({
      peer: id,
      name: 'alpha',
      peers: [{ self: true, executor: null }],
    });

    const check = peer('status', '--check');
    expect(await check.ended(), check.stderr).toBe(0);
    expect(check.stdout).toBe('alpha is running\n');

    const stop = peer('stop');
    expect(await stop.ended(), stop.stderr).toBe(0);
    expect(one.isOver).toBe(true);
    expect(await one.ended()).toBe(0);
    expect(await peer('stop').ended()).toBe(4);
    expect(await peer('status', '--check').ended()).toBe(4);
  });

  it('takes over the socket of a killed peer, and does not start beside a running one', async () => {
    const killed = start();
    const { peer: id } = await killed.ready();
    killed.child.kill('SIGKILL');
    await killed.ended();
    expect(statSync(join(home, 'peer.sock')).isSocket()).toBe(true);
    expect(await peer('stop').ended()).toBe(4);
    const next = start(['--http', '0.0.0.0:0']);
    const { peer: found, api } = await next.ready();
    expect(found).toBe(id);

    // The other peer is the problem, not the port that it uses.
    const second = start(['--name', 'beta', '--http', new URL((api as { url: string }).url).host]);
    expect(await second.ended()).toBe(2);
    expect(second.stderr).toMatch(
      /another peer is running with the state folder .*: stop it with `peer stop`, or set PEER_HOME to another folder/,
    );
    expect(readFileSync(join(home, 'name'), 'utf8')).toBe('alpha\n');
    // A peer without a terminal ignores the hang-up at the end of a session, as after `nohup`.
    next.child.kill('SIGHUP');
    expect(await peer('status').ended()).toBe(0);
    const warning = { event: 'http', reason: expect.stringMatching(/has no TLS.*SSH tunnel/) };
    expect(next.events()).toContainEqual(expect.objectContaining(warning));

    next.child.kill('SIGTERM');
    expect(await next.ended()).toBe(0);
  });

  it('hands over its work when its terminal is closed, and keeps its name', async () => {
    const bare = makeBareRepository(join(folder, 'r.git'), { 'greeting.txt': 'helo\n' });
    const begun = join(folder, 'begun');
    const agent = `echo half > half; touch ${begun}; exec sleep 600`;
    const work = ['--no-mdns', '--listen', '127.0.0.1:0', '--sandbox', 'off', '--command', agent];
    const inShell = work.map((word) => `'${word}'`).join(' ');
    const env = { PEER_HOME: home, PEER_MESH_KEY: key, NO_COLOR: '1' };
    await using terminal = new TerminalRun(`start --name alpha ${inShell}`, env);
    await terminal.shows(/WARN[\s\S]*ready: alpha/);
    const submit = peer('submit', '--prompt', 'Fix it', '--repo', bare, '--json');
    expect(await submit.ended(), submit.stderr).toBe(0);
    await waitFor('the agent is at work', () => existsSync(begun));
    // biome-ignore lint/suspicious/noControlCharactersInRegex: what a colour is.
    expect(terminal.output).not.toMatch(/\x1b\[[\d;]*m/);
    terminal.hangUp();
    await waitFor('its end', () => !existsSync(join(home, 'peer.sock')));

    await run(['start', '--log-format', 'json', ...work], home).ready();
    const { id } = JSON.parse(submit.stdout) as { id: string };
    const control = new ControlClient(socketPath({ folder: home }));
    const [first] = await waitFor('what became of its work', async () => {
      const { attempts } = await control.task(id);
      return attempts[0]?.outcome && attempts;
    });
    expect(first).toMatchObject({ outcome: 'drained', checkpoints: [expect.anything()] });
    expect(await control.status()).toMatchObject({ name: 'alpha' });
  });

  it('says how to stop it, also in a terminal that does not tell its width', async () => {
    const start = `stty cols 0; "${process.execPath}" "${cliPath}" start --no-mdns --listen 127.0.0.1:0`;
    await using terminal = new TerminalRun('--version', { PEER_HOME: home, PEER_MESH_KEY: key }, start);
    await terminal.shows(/ stop +Ctrl-C; to run it without this terminal: peer start --background/);
    terminal.press('\x03');
    await terminal.ended();
  });

  it('creates a mesh at its first start, and does not log the key', async () => {
    const one = start([], { PEER_MESH_KEY: '' });
    await one.ready();
    const { key: made } = JSON.parse(readFileSync(join(home, 'mesh.json'), 'utf8')) as { key: string };
    expect(made).toMatch(/^[0-9a-f]{64}$/);
    expect(one.stdout + one.stderr).not.toMatch(/im1-/);
    expect(one.stdout + one.stderr).not.toContain(made);
  });

  it('ends with 2 and one line if its port is in use', async () => {
    const { addresses } = (await start().ready()) as { addresses: string[] };
    const taken = addresses[0]?.replace(/\/p2p\/.*/, '') ?? '';
    const other = run(
      ['start', '--no-mdns', '--listen', taken, '--executor', 'command', '--command', 'true'],
      `${home}-2`,
    );
    expect(await other.ended()).toBe(2);
    // A PC without bubblewrap warns of that first.
    const stderr = other.stderr.replace(/^\S+ WARN: no-sandbox: .*\n/, '');
    expect(stderr).toBe(`peer: the port of ${taken} is in use: choose another one, or stop what uses it\n`);
  });
});

describe('a submission on a PC without a running peer', () => {
  it('goes to another peer of the mesh, which also answers `peer task`', async () => {
    const one = start(['--executor', 'command', '--command', 'echo hello > greeting.txt']);
    const { addresses } = await one.ready();
    const elsewhere = join(folder, 'elsewhere');
    mkdirSync(elsewhere);
    writeFileSync(join(elsewhere, 'config.json'), JSON.stringify({ peers: addresses, mdns: false }));
    const bare = makeBareRepository(join(folder, 'r.git'), { 'greeting.txt': 'helo\n' });
    const submit = run(['submit', '--prompt', 'Mend it', '--repo', bare, '--follow', '--json'], elsewhere);
    expect(await submit.ended(), submit.stderr).toBe(0);
    const lines = submit.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    expect(lines.at(0)).toMatchObject({ state: 'open', electors: [expect.stringMatching(/^12D3/)] });
    const { id } = lines[0] ?? {};
    expect(lines.at(-1)).toMatchObject({ id, state: 'done', title: 'Mend it' });
    const task = run(['task', `${id}`, '--json'], elsewhere);
    expect(await task.ended(), task.stderr).toBe(0);
    expect(JSON.parse(task.stdout)).toMatchObject({ id, state: 'done' });

    // Only this PC has heard it, before its peer was stopped.
    const merged = {
      repository: `_/${id}`,
      number: 1,
      state: 'merged',
      checks: null,
      review: null,
      isStopped: false,
    };
    writeFileSync(join(elsewhere, 'pulls.json'), JSON.stringify([{ ...merged, at: Date.now() }]));
    const later = run(['task', `${id}`, '--json'], elsewhere);
    expect(await later.ended(), later.stderr).toBe(0);
    expect(JSON.parse(later.stdout)).toMatchObject({ id, result: { branchState: 'merged' } });
  });

  it('finds all PCs if it knows the address of one, so it does not call the others unreachable', async () => {
    const agent = ['--executor', 'command', '--command', 'sleep 600'];
    const { addresses } = (await start(agent).ready()) as { addresses: string[] };
    const more = ['beta', 'gamma'].map((name) =>
      run(['start', '--name', name, ...local, ...agent, '--peer', addresses[0] ?? ''], join(folder, name)),
    );
    for (const one of more) await one.ready();
    const control = new ControlClient(socketPath({ folder: home }));
    await waitFor('all are there', async () => (await control.status()).peers.length === 3);
    const bare = makeBareRepository(join(folder, 'r.git'), { a: 'a' });
    expect(await peer('submit', '--prompt', 'Mend it', '--repo', bare).ended()).toBe(0);

    const elsewhere = join(folder, 'elsewhere');
    mkdirSync(elsewhere);
    writeFileSync(join(elsewhere, 'config.json'), JSON.stringify({ peers: addresses, mdns: false }));
    const status = run(['status', '--json'], elsewhere);
    expect(await status.ended(), status.stderr).toBe(0);
    const { peers, tasks } = JSON.parse(status.stdout) as StatusJson;
    expect(peers.map(({ name }) => name)).toEqual(['alpha', 'beta', 'gamma']);
    expect(tasks.map(({ waiting }) => waiting)).toEqual([null]);
    expect(tasks[0]?.electors.filter(({ reachable }) => !reachable)).toEqual([]);
  });

  it('ends with 4 if no peer is found', async () => {
    mkdirSync(home);
    writeFileSync(join(home, 'config.json'), '{"mdns":false}');
    const bare = makeBareRepository(join(folder, 'r.git'), { a: 'a' });
    const submit = peer('submit', '--prompt', 'Mend it', '--repo', bare);
    expect(await submit.ended()).toBe(4);
    expect(submit.stdout).toBe('');
    // A person who pipes the output into a program would think that it hangs.
    expect(submit.stderr.trim().split('\n')).toEqual([
      'no peer is running on this PC; searching for other PCs for up to 15 s …',
      expect.stringMatching(/^peer: found no running peer of the mesh \S+\. To start one, run `peer start`\.$/),
    ]);
  });

  it('searches only briefly if the peer on this PC has never met another PC', async () => {
    const withoutKey = { PEER_MESH_KEY: '' };
    const one = start([], withoutKey);
    await one.ready();
    await one.end();
    writeFileSync(join(home, 'config.json'), '{"mdns":false}');
    const status = run(['status'], home, withoutKey);
    expect(await status.ended()).toBe(4);
    expect(status.stderr).toContain('no peer is running on this PC; searching for other PCs for up to 2 s …');
  });
});

describe('the program', () => {
  it('says in one line that Node is too old', async () => {
    const old = `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '24.20.0' } })`;
    const one = run(['status'], home, {}, ['--import', `data:text/javascript,${encodeURIComponent(old)}`]);
    expect(await one.ended()).toBe(2);
    expect(one.stderr).toMatch(/^peer: this is Node 24\.20\.0, and 26 or later is needed: install .*\n$/);
  });

  it('ends without an error if nobody reads its output any more', async () => {
    const help = run(['--help'], home);
    help.child.stdout?.destroy();
    await help.ended();
    expect(help.stderr).toBe('');
  });
});

it('an error that is longer than a line of the terminal is broken between words', async () => {
  await using terminal = new TerminalRun('task 7', { PEER_HOME: home });
  await terminal.ended();
  expect(terminal.lines.join('\n')).toMatch(/peer: no peer .* start one with\n`peer start`, or/);
});
