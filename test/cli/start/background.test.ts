// @module-tag slow

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { lowMemorySettings } from '../../../src/daemon/updater/re-exec.ts';
import { type CliResult, CliRun, runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { standIn } from '../../support/system/stand-in.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';

let folder = '';
let home = '';
const key = '5'.repeat(64);
const local = ['--no-mdns', '--listen', '127.0.0.1:0'];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'background-'));
  home = join(folder, 'home');
});
afterEach(async () => {
  await peer(['stop']);
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

const peer = (args: readonly string[], env: Record<string, string> = {}): Promise<CliResult> =>
  runCli(args, { PEER_HOME: home, PEER_MESH_KEY: key, ...env });

it('a peer in the background is ready when the command returns, and `peer stop` stops it', async () => {
  const started = await peer(['start', '--background', '--name', 'alpha', '--specialties', 'backend', ...local]);
  expect(started, started.stderr).toMatchObject({ code: 0 });
  expect(started.stderr).toMatch(/^ready: alpha in the mesh/m);
  expect(started.stdout).toMatch(/\(process \d+\)\nto read its log: tail -F \S+\nto stop it: peer stop$/m);
  expect(readFileSync(join(home, 'peer.log'), 'utf8')).toContain('ready: alpha');
  expect((await peer(['status', '--check'])).stdout).toBe('alpha is running\n');

  const second = await peer(['start', '--background']);
  expect(second).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/^peer: a peer is already running on this PC\. .+\n$/),
  });
  expect((await peer(['stop'])).code).toBe(0);
  expect((await peer(['status', '--check'])).code).toBe(4);

  const again = await peer(['start', '--background']);
  expect(again.stderr).toMatch(/options: --specialties backend --no-mdns --listen 127\.0\.0\.1:0, as last time/);
  expect(JSON.parse((await peer(['status', '--json'])).stdout)).toMatchObject({
    name: 'alpha',
    peers: [{ specialties: ['backend'] }],
  });
});

it('a peer starts again in the same process, with its options and its environment', async () => {
  const env = { PEER_HOME: home, PEER_MESH_KEY: key, LOG_LEVEL: 'warn' };
  const run = new CliRun(['start', '--name', 'alpha', '--capacity', '3', '--log-format', 'json', ...local], env);
  const { peer: id } = await run.ready();
  const restarted = await peer(['restart', '--json']);
  expect(restarted, restarted.stderr).toMatchObject({ code: 0 });
  expect(JSON.parse(restarted.stdout)).toMatchObject({ pid: run.child.pid });
  // Only Linux shows it as a file.
  const line = existsSync('/proc')
    ? readFileSync(`/proc/${run.child.pid}/cmdline`, 'utf8')
    : lowMemorySettings.nodeOption;
  expect(line.split(lowMemorySettings.nodeOption)).toHaveLength(2);
  const { peers } = JSON.parse((await peer(['status', '--json'])).stdout);
  expect(peers).toMatchObject([{ peer: id, name: 'alpha', capacity: 3 }]);
  expect(run.events().filter(({ event }) => event === 'ready')).toHaveLength(2);
  expect(run.events().filter(({ level }) => level === 'info')).toEqual([]);
  expect((await peer(['stop'])).code).toBe(0);
  expect(await run.ended()).toBe(0);
  expect((await peer(['restart'])).code).toBe(4);
});

it('a peer with a bug hands over its work, and starts again under the same process id', async () => {
  const bug = "data:text/javascript,process.on('SIGUSR2', () => Promise.reject(new Error('a bug')))";
  const env = { PEER_HOME: home, PEER_MESH_KEY: key };
  const run = new CliRun(['start', '--log-format', 'json', ...local], env, { nodeArgs: ['--import', bug] });
  await run.ready();
  run.child.kill('SIGUSR2');
  const events = () =>
    run.events().flatMap(({ event }) => (/^(?:ready|fatal|stopping)$/.test(`${event}`) ? event : []));
  await waitFor(
    'it is ready again',
    () => events().length === 4,
    () => run.stderr,
  );
  expect(events()).toEqual(['ready', 'fatal', 'stopping', 'ready']);
  expect(JSON.parse((await peer(['stop', '--json'])).stdout)).toMatchObject({ pid: run.child.pid });
  expect(await run.ended()).toBe(0);
});

it('a peer goes on if it could not start again because of a mistake in its files', async () => {
  const started = await peer(['start', '--background', ...local]);
  expect(started, started.stderr).toMatchObject({ code: 0 });
  writeFileSync(join(home, 'config.json'), '{ "capacity": "two" }');
  expect(await peer(['restart'])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/^peer: \S+config\.json:1: "capacity": "two" is not valid/),
  });
  rmSync(join(home, 'config.json'));
  mkdirSync(join(home, 'agents'));
  writeFileSync(join(home, 'agents', 'mobile.md'), '---\nname: mobile\ntools: { a: 1 }\n---\nYou know phones.\n');
  expect(await peer(['restart'])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/^peer: \S+mobile\.md:3: tools: .+: fix or remove it/),
  });
  expect((await peer(['status', '--check'])).code).toBe(0);
});

it('a peer in the background survives the end of its terminal', async () => {
  const words = ['start', '--background', ...local].join(' ');
  await using terminal = new TerminalRun(words, { PEER_HOME: home, PEER_MESH_KEY: key });
  await terminal.shows(/to stop it: peer stop/);
  terminal.hangUp();
  expect((await peer(['status', '--check'])).code).toBe(0);
});

it('a PC that a person has paused takes no tasks after a restart either', async () => {
  const repo = makeBareRepository(join(folder, 'r.git'), { a: '1\n' });
  const started = await peer(['start', '--background', '--no-notify', '--command', 'echo 2 > a', ...local]);
  expect(started, started.stderr).toMatchObject({ code: 0 });
  await peer(['pause']);
  await peer(['submit', '--prompt', 'write 2', '--repo', repo]);
  expect((await peer(['stop'])).code).toBe(0);

  expect((await peer(['start', '--background'])).stderr).toContain('takes no new tasks until `peer resume`');
  const waits = async (): Promise<boolean> => (await peer(['status'])).stdout.includes('is paused');
  await waitFor('the task to wait for `peer resume`', waits);
  await peer(['resume']);
  await waitFor('the task to be done', async () => (await peer(['status'])).stdout.includes('To review 1'));
  expect(existsSync(join(home, 'paused'))).toBe(false);
});

it('a peer in the background begins a new log if somebody has removed the old one', async () => {
  const started = await peer(['start', '--background', ...local]);
  expect(started, started.stderr).toMatchObject({ code: 0 });
  const log = join(home, 'peer.log');
  rmSync(log);
  expect((await peer(['restart'])).code).toBe(0);
  expect(readFileSync(log, 'utf8')).toContain('ready: ');
});

it('the command says why the peer does not start, with its exit code', async () => {
  const { code, stdout, stderr } = await peer(['start', '--background', ...local, '--command', '/nowhere/agent']);
  expect({ code, stdout, stderr }).toEqual({
    code: 2,
    stdout: '',
    stderr: 'peer: --command: program /nowhere/agent not found: check the command\n',
  });
  expect(existsSync(join(home, 'last-options.json'))).toBe(false);
});

it('no second peer starts beside a service', async () => {
  mkdirSync(join(home, 'service'), { recursive: true });
  writeFileSync(join(home, 'service', 'start.sh'), '');
  mkdirSync(join(folder, 'systemd', 'user'), { recursive: true });
  writeFileSync(join(folder, 'systemd', 'user', 'issue-mesh.service'), '');
  standIn(join(folder, 'bin'), 'systemctl', 'exit 3');
  const env = { XDG_CONFIG_HOME: folder, PATH: `${folder}/bin:${process.env.PATH}` };
  const { code, stderr } = await peer(['start', '--background', ...local], env);
  expect(stderr).toBe('peer: the peer is installed as a service on this PC. To start it, run `peer restart`.\n');
  expect(code).toBe(2);
});

it('a peer names the edits that it does not apply yet, and the named command applies them', async () => {
  const said = async (...args: readonly string[]): Promise<string> => (await peer(args)).stdout;
  const capacity = async (): Promise<unknown> => JSON.parse(await said('status', '--json')).peers[0].capacity;
  await peer(['start', '--background', '--capacity', '2', ...local]);
  expect(await said('status')).not.toContain('You have changed');

  writeFileSync(join(home, 'config.json'), '{ "dailyBudgetUsd": 5, "maxFixes": 0 }');
  mkdirSync(join(home, 'agents'));
  writeFileSync(join(home, 'agents', 'docs.md'), '---\nname: docs\n---\nWrite well.');
  expect(await said('config')).toMatch(/^dailyBudgetUsd +5 +this PC \(does not apply yet\)\nmaxFixes +0 +this PC$/m);
  expect(await said('status')).toMatch(/changed dailyBudgetUsd and the specialist docs .* run `peer restart`/);
  expect(await said('config', 'set', 'dailyBudgetUsd', '5')).toContain('does not apply this yet: run `peer restart`');
  await peer(['restart']);
  expect(await said('config')).not.toContain('apply yet');
  expect(JSON.parse(await said('status', '--json')).spend.dailyBudgetUsd).toBe(5);

  expect(await said('config', 'set', 'capacity', '1')).toContain('after `peer stop; peer start --background`');
  expect(await capacity()).toBe(2);
  await peer(['stop']);
  await peer(['start', '--background']);
  expect(await capacity()).toBe(1);
  expect(await said('config')).not.toContain('apply yet');
});
