// @module-tag ci

import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { useFolder } from '../../agents/support.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { cliPath, runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const isRoot = process.getuid?.() === 0;
const rootRights = isRoot ? ['--cap-add', 'ALL'] : [];

/** A second sandbox gives the desktop its card, so bubblewrap must work inside itself. */
function whyNotNested(): string | null {
  const outer = ['--dev-bind', '/', '/', '--dev', '/dev', ...rootRights];
  try {
    execFileSync('bwrap', [...outer, 'bwrap', '--unshare-user', '--ro-bind', '/', '/', 'true'], { stdio: 'ignore' });
    return null;
  } catch {
    return 'bubblewrap cannot run inside itself here';
  }
}
const reason = (await whyNoSandbox()) ?? whyNotNested();

const kernelTest = `
const test = require('node:test'), assert = require('node:assert'), kernels = require('./kernels.js');
const skip = !require('node:fs').existsSync('/dev/nvidia0');
test('has a name', () => assert.ok(kernels.name));
`;
const files = {
  'package.json': '{"name":"app","scripts":{"test":"node --test"}}',
  'kernels.js': "exports.name = 'kernels';\n",
  'kernels.test.js': kernelTest,
};

/** Issue 7 gets a broken kernel, and issue 8 a correct one. The agent ends unless it can read the card. */
const agent = `head -c 1 /dev/nvidia0 > /dev/null || exit 1
grep -q 'Fix it again' && factor=2 || factor=3
grep -q double kernels.js && exit 0
echo "exports.double = (x) => x * $factor;" >> kernels.js
echo "test('doubles on the card', { skip }, () => assert.equal(kernels.double(2), 4));" >> kernels.test.js`;

describe.skipIf(reason !== null)(reason ?? 'a PC with a made-up card', () => {
  const folder = useFolder();

  /** Returns a `peer` program for which `source` plays the card. */
  function withCard(source = '/dev/zero', rights = rootRights.join(' ')): string {
    const nodes = ['nvidia0', 'nvidiactl', 'nvidia-uvm'].map((name) => `--dev-bind ${source} /dev/${name}`).join(' ');
    const peer = `${process.execPath} ${process.env.QUICK_PEER ?? cliPath} "$@"`;
    const program = join(folder.path, 'peer');
    const script = `#!/bin/sh\nexec bwrap --die-with-parent --dev-bind / / --dev /dev ${nodes} ${rights} ${peer}\n`;
    writeFileSync(program, script, { mode: 0o755 });
    return program;
  }

  it('refuses a broken kernel, merges a correct one, and is named while it is off', async () => {
    const args = ['--sandbox', 'require'];
    const config = { allowDevices: ['gpu'], maxFixes: 0 };
    const starts = [
      { name: 'desktop', args, config, program: withCard() },
      { name: 'laptop', args },
    ];
    await using scene = await Scene.start(starts, agent, { isOnFreePlan: true });
    const { github } = scene;
    const [desktop, laptop] = [scene.peer('desktop'), scene.peer('laptop')];
    for (const [path, text] of Object.entries(files)) scene.push('main', path, text);
    const watched = await laptop.cli(['watch', '--repo', slug, '--requires', 'gpu']);
    expect([watched.code, watched.stdout + watched.stderr]).toEqual([0, expect.not.stringContaining('will wait')]);

    const broken = await scene.done('laptop', await scene.submit('laptop', 7));
    expect(broken).toMatchObject({
      worker: desktop.id,
      result: { verified: false, failedTests: { count: 1, name: 'doubles on the card' } },
    });

    desktop.allowEnd();
    await desktop.cli(['stop']);
    await desktop.ended();
    const id = await scene.submit('laptop', 8);
    await scene.task('laptop', id, 'the task waits', ({ waiting }) => waiting?.type === 'declined');
    expect((await laptop.cli(['task', id])).stdout.replaceAll(/\s+/g, ' ')).toContain(
      'Start the peer on desktop, which offers gpu.',
    );

    await desktop.start();
    const { worker, result } = await scene.done('laptop', id);
    expect([worker, result?.verified, result?.checks]).toEqual([
      desktop.id,
      true,
      [{ command: 'npm test', result: 'passed', reason: null, tests: 2 }],
    ]);
    const number = result?.pullRequest?.number ?? 0;
    expect(await laptop.cli(['merge', `${number}@${result?.commit}`, '--repo', slug])).toMatchObject({ code: 0 });
    await waitFor(
      'the merge',
      () => github.pulls().some((pull) => pull.number === number && pull.state === 'merged'),
      () => laptop.status(),
    );
  });

  it('is told by the doctor that its card is hidden, and then that it works', async () => {
    const home = join(folder.path, 'state');
    mkdirSync(home, { mode: 0o700 });
    const env = { PEER_HOME: home, GITHUB_API_URL: 'http://127.0.0.1:9' };
    const peer = async (...args: readonly string[]) => {
      const { stdout, stderr } = await runCli(args, env, { cwd: folder.path, bin: withCard() });
      return (stdout + stderr).replaceAll(/\s+/g, ' ');
    };
    const repository = makeBareRepository(join(folder.path, 'app.git'), {
      ...files,
      'kernels.test.js': `${kernelTest}test('needs the card', { skip }, () => {});`,
    });
    const doctor = () => peer('doctor', '--repo', repository);
    expect(await doctor()).toMatch(/the sandbox hides this PC's GPU.*allowDevices gpu.*--requires gpu/);
    expect(await peer('config', 'set', 'allowDevices', '/dev/nvidia0')).toContain('which can be gpu and kvm');
    await peer('config', 'set', 'allowDevices', 'gpu,kvm');
    expect(await doctor()).not.toContain('the sandbox hides this PC');
    const report = await peer('doctor');
    expect(report).toContain('agents and tests can open /dev/nvidia-uvm /dev/nvidia0 /dev/nvidiactl');
    expect(report).toContain('allowDevices has kvm, but this PC has no such device now');
  });

  it('is told which group may open its card', async ({ skip }) => {
    skip(!isRoot, 'only root can make a device node');
    const [home, node] = [join(folder.path, 'state'), join(folder.path, 'node')];
    execFileSync('mknod', ['-m', '660', node, 'c', '1', '5']);
    execFileSync('chown', ['nobody:video', node]);
    mkdirSync(home, { mode: 0o700 });
    writeFileSync(join(home, 'config.json'), '{"allowDevices": ["gpu"], "sandbox": "off"}');
    const bin = withCard(node, '--cap-drop ALL');
    const { stdout } = await runCli(
      ['doctor'],
      { PEER_HOME: home, GITHUB_API_URL: 'http://127.0.0.1:9' },
      { cwd: folder.path, bin },
    );
    expect(stdout.replaceAll(/\s+/g, ' ')).toContain(
      'you may not open /dev/nvidia0, which belongs to the group video: run `sudo usermod -aG video $USER`',
    );
  });
});
