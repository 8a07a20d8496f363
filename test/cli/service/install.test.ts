// @module-tag slow

import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { ServiceStatus } from '../../../src/cli/service/status.ts';
import { serveControl } from '../../../src/peer/control/server.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';
import { CliRun, type Env } from '../../support/cli.ts';
import { packAs } from '../../support/programs/packages.ts';
import { standIn } from '../../support/system/stand-in.ts';
import { CliWorld } from '../world.ts';
import { Pc } from './pc.ts';

const install = ['service', 'install', '--no-mdns'];
const key = 'sk-ant-secret';

describe.concurrent('a peer as a service', () => {
  it('starts by systemd with the agent and the API keys of the terminal, and can be removed', async () => {
    await using pc = new Pc('systemd');
    standIn(pc.bin, 'claude', 'echo 2.1.332');
    const installed = await pc.peer(install, { ANTHROPIC_API_KEY: key });
    expect(installed, installed.stderr).toMatchObject({ code: 0 });
    expect(installed.stderr).toMatch(/^agent: claude-code$/m);
    expect(installed.stderr).toMatch(
      /^the service uses ANTHROPIC_API_KEY, PEER_MESH_KEY from \S+, which only you can read$/m,
    );
    expect(installed.stdout + installed.stderr).not.toContain(key);
    const environment = pc.path('.issue-mesh/service/environment');
    expect(readFileSync(environment, 'utf8')).toContain(key);
    expect(statSync(environment).mode & 0o777).toBe(0o600);
    expect(await pc.status()).toMatchObject({ running: true, agent: 'claude-code', startsAt: 'boot' });

    const removed = await pc.peer(['service', 'uninstall']);
    expect(removed).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^removed the service\. .* remain in \S+-mesh\n$/),
    });
    expect((await pc.peer(['stop'])).code).toBe(4);
    expect(await pc.status()).toMatchObject({ installed: false, running: false });
    expect(existsSync(environment)).toBe(false);
    expect(existsSync(pc.path('.issue-mesh/identity.key'))).toBe(true);
    expect((await pc.peer(['service', 'uninstall'])).code).toBe(0);
  });

  it.each(['systemd', 'launchd'] as const)('starts again by %s, with the agent that it finds now', async (name) => {
    await using pc = new Pc(name);
    const none = { code: 2, stderr: expect.stringMatching(/install`\n$/) };
    expect(await pc.peer(['service', 'restart'])).toMatchObject(none);
    expect(await pc.peer(install)).toMatchObject({ code: 0 });
    const first = await pc.status();
    expect(first).toMatchObject({ running: true, agent: null });
    standIn(pc.bin, 'claude', 'echo 2.1.332');
    expect(await pc.peer(['service', 'restart'])).toMatchObject({ code: 0 });
    const second = await pc.status();
    expect(second).toMatchObject({ running: true, agent: 'claude-code' });
    expect(second.pid).not.toBe(first.pid);
    expect(await pc.peer(['restart'])).toMatchObject({ code: 0 });
    expect((await pc.status()).pid).not.toBe(second.pid);
  });

  it('changes to another version, and goes back if that does not start', async () => {
    await using pc = new Pc('systemd');
    expect(await pc.peer(install)).toMatchObject({ code: 0 });
    const updated = await pc.peer(['update', await packAs(pc.folder, '9.0.0')]);
    expect(updated, updated.stderr).toMatchObject({ code: 0, stdout: 'updated: the peer runs version 9.0.0\n' });
    const failed = await pc.peer(['update', await packAs(pc.folder, '9.0.1', 'process.exit(1)')]);
    expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining('the peer rolled back to version 9.0.0') });
    expect(await pc.status()).toMatchObject({ running: true });
  });

  it('starts by launchd, and a second installation changes its options and keeps its API keys', async () => {
    await using pc = new Pc('launchd');
    standIn(pc.bin, 'claude', 'echo 2.1.332');
    const first = await pc.peer([...install, '--name', 'old', '--json'], { ANTHROPIC_API_KEY: key });
    const before = JSON.parse(first.stdout) as ServiceStatus;
    expect(before, first.stderr).toMatchObject({ running: true, agent: 'claude-code', startsAt: 'login' });
    const again = await pc.peer([...install, '--name', "it's new", '--json']);
    expect(JSON.parse(again.stdout), again.stderr).toMatchObject({ running: true, agent: 'claude-code' });
    expect(JSON.parse(again.stdout)).not.toMatchObject({ pid: before.pid });
    expect(JSON.parse((await pc.peer(['status', '--json'])).stdout)).toMatchObject({ name: "it's new" });
    expect(await pc.peer(['service', 'uninstall'])).toMatchObject({ code: 0 });
    expect(readdirSync(pc.path('Library'), { recursive: true }).toSorted()).toEqual(['LaunchAgents', 'Logs']);
  });

  it.each([
    [['--speciality', 'backend'], /^peer: unknown option '--speciality' \(Did you mean --specialties\?\)/],
    [['--command', './agent.sh'], /^peer: --command: \.\/agent\.sh is .* absolute path, \S+\/agent\.sh$/m],
  ])('is not installed with the invalid options %j, and nothing changes', async (options, message) => {
    await using pc = new Pc('systemd');
    standIn(pc.folder, 'agent.sh', 'true');
    const { code, stderr } = await pc.peer([...install, ...options]);
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringMatching(message) });
    expect(stderr.trim().split('\n')).toHaveLength(1);
    expect(readdirSync(pc.path('.issue-mesh')).filter((name) => name.startsWith('service'))).toEqual([]);
    expect(existsSync(pc.path('.config'))).toBe(false);
  });

  it.each<readonly [string, Env, RegExp]>([
    ['there is no service manager', { PATH: '/nowhere' }, /neither systemd nor launchd: configure your init/],
    ['systemd does not answer', { BROKEN: '1' }, /show --property=Version` fails \(no bus\): log in as \S+ without su/],
    ...(process.getuid?.() === 0 ? [['it is run by sudo', { SUDO_USER: 'me' }, /without sudo$/m] as const] : []),
  ])('is not installed if %s, and one line says what to do', async (_, env, message) => {
    await using pc = new Pc('systemd');
    expect(await refusal(pc, env)).toMatch(message);
  });

  it('creates a mesh on a fresh PC, as `peer start` does, and asks systemd at most every two seconds', async () => {
    await using pc = new Pc('systemd');
    const startedAtMs = performance.now();
    const { code, stderr } = await pc.peer(install, { PEER_MESH_KEY: '' });
    const maxQuestions = 2 + (performance.now() - startedAtMs) / 2_000;
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringContaining('created the mesh') });
    const questions = readFileSync(pc.path('manager/calls'), 'utf8').match(/is-active/g) ?? [];
    expect(questions.length).toBeLessThanOrEqual(maxQuestions);
    expect(await pc.status()).toMatchObject({ running: true });
  });

  it('is not installed beside a peer that was started by hand', async () => {
    await using pc = new Pc('systemd');
    const folder = pc.path('.issue-mesh');
    mkdirSync(folder);
    const control = await serveControl(new FakeService(makeView('Fix it')), socketPath({ folder }), () => {});
    expect(await refusal(pc)).toMatch(/a peer is already running on this PC: stop it with `peer stop`, then install/);
    await control.close();
  });

  it.each(['systemd', 'launchd'] as const)('does not start by %s beside a peer of the person', async (name) => {
    await using pc = new Pc(name);
    expect(await pc.peer(install)).toMatchObject({ code: 0 });
    expect(await pc.peer(['stop'])).toMatchObject({ code: 0 });
    const run = new CliRun(['start', '--no-mdns', '--listen', '127.0.0.1:0', '--log-format', 'json'], pc.env);
    await run.ready();
    expect(await pc.peer(['service', 'restart'])).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/a peer is already running on this PC: stop it with `peer stop`/),
    });
    const restarted = await pc.peer(['restart', '--json']);
    expect(JSON.parse(restarted.stdout), restarted.stderr).toMatchObject({ pid: run.child.pid });
    // Expect the end before it comes, or the waits of a concurrent test take it for a crash.
    const ended = run.ended();
    expect(await pc.peer(['stop'])).toMatchObject({ code: 0 });
    expect(await ended).toBe(0);
  });

  it('says where its log is if it does not start', async () => {
    await using pc = new Pc('systemd');
    const { code, stderr } = await pc.peer(install, { DEAD: '1' });
    expect(code).toBe(1);
    expect(stderr).toMatch(/^peer: .*did not start\. To see why, run `journalctl --user -u issue-mesh`\.$/m);
  });
});

/** The one line that `peer service install` prints if it refuses. */
async function refusal(pc: Pc, env: Env = {}): Promise<string> {
  using world = new CliWorld();
  expect(await world.run(install, { ...pc.env, ...env })).toBeGreaterThan(0);
  expect(world.stderr).toHaveLength(1);
  return world.stderr[0] ?? '';
}
