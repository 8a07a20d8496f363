// @module-tag slow

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, vi } from 'vitest';
import { connectPeers } from '../../scripts/demo/connect.ts';
import { openDemoMesh } from '../../scripts/demo/mesh.ts';
import { ProcessTree } from '../../src/sandbox/processes/process-tree.ts';
import { ProcessTagVariable } from '../../src/sandbox/processes/processes.ts';
import { cleanEnv } from '../support/cli.ts';
import { waitFor } from '../support/wait.ts';

const script = fileURLToPath(new URL('../../scripts/demo.ts', import.meta.url));

it('Ctrl-C ends the demo, its five peers and their folder', async () => {
  const temporary = mkdtempSync(join(tmpdir(), 'demo-'));
  const tree = new ProcessTree(temporary);
  const env = cleanEnv({ TMPDIR: temporary, [ProcessTagVariable]: temporary });
  // A group of its own, as a shell makes for each command: Ctrl-C reaches all of it.
  const demo = spawn(process.execPath, [script, '--keep'], {
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    const ended = once(demo, 'exit');
    await waitFor('the five peers have been started', () => tree.scan().length > 5);
    process.kill(-(demo.pid ?? 0), 'SIGINT');
    expect(await ended).toEqual([130, null]);
    await waitFor('no process is left', () => tree.scan().length === 0);
    expect(readdirSync(temporary).filter((name) => name.startsWith('mesh-'))).toEqual([]);
  } finally {
    await tree.kill();
    rmSync(temporary, { recursive: true, force: true });
  }
});

it('ends without a word about a peer that the person has killed', async () => {
  const demo = spawn(process.execPath, [script, '--keep'], { env: cleanEnv(), detached: true });
  try {
    let [printed, errors] = ['', ''];
    demo.stdout.on('data', (chunk: Buffer) => (printed += chunk));
    demo.stderr.on('data', (chunk: Buffer) => (errors += chunk));
    const [, pid] = await waitFor(
      'the commands to look around with',
      () => /^ +kill -9 (\d+) .*Ctrl-C here ends/ms.exec(printed),
      () => printed + errors,
    );
    process.kill(Number(pid), 'SIGKILL');
    await waitFor('it is gone', () => !existsSync(`/proc/${pid}`));
    process.kill(-(demo.pid ?? 0), 'SIGINT');
    await once(demo, 'close');
    expect([printed.split('\n').at(-2), errors]).toEqual(['Ending the five peers …', '']);
  } finally {
    demo.kill('SIGKILL');
  }
});

it('a wrong option ends the demo with one line, which names its help', () => {
  const demo = (flag: string) => spawnSync(process.execPath, [script, flag], { env: cleanEnv(), encoding: 'utf8' });
  expect(demo('--jsn')).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringMatching(/^demo: Unknown option '--jsn'.*: see `npm run demo -- --help`\n$/),
  });
  expect(demo('--help')).toMatchObject({ status: 0, stdout: expect.stringContaining('--keep'), stderr: '' });
});

it('connects its peers over loopback if they do not meet by mDNS, also after a restart', async () => {
  await using demo = await openDemoMesh(1);
  for (const peer of demo.mesh.peers) peer.addArgs('--no-mdns');
  const onNoMdns = vi.fn();
  expect(await connectPeers(demo.mesh, onNoMdns)).toBe('loopback');
  expect(onNoMdns).toHaveBeenCalledOnce();
  await demo.mesh.peer('backend-pc').end('SIGKILL');
  await demo.mesh.makeWhole();
});

it('an unknown request to the fake GitHub does not make the demo fail at its end', async () => {
  const demo = await openDemoMesh(1);
  expect((await fetch(`${demo.github.apiUrl}/no/such/thing`)).status).toBe(404);
  await demo[Symbol.asyncDispose]();
});

it('the token of the fake GitHub in a command line does not make the demo fail at its end', async () => {
  const demo = await openDemoMesh(1);
  const typed = spawn('sh', ['-c', 'read line', demo.gitHubEnv.GITHUB_TOKEN]);
  await once(typed, 'spawn');
  try {
    await demo[Symbol.asyncDispose]();
  } finally {
    typed.kill();
  }
});

it('the scripted agent of the demo writes a prompt that it does not understand into a file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'demo-agent-'));
  const task = join(folder, 'task.json');
  writeFileSync(task, JSON.stringify({ prompt: 'Fix the typo in the README' }));
  const agent = fileURLToPath(new URL('../../scripts/demo/agent.ts', import.meta.url));
  execFileSync(process.execPath, [agent, '1'], { cwd: folder, env: cleanEnv({ PEER_TASK_FILE: task }) });
  expect(readFileSync(join(folder, 'prompt.md'), 'utf8')).toBe('Fix the typo in the README\n');
  rmSync(folder, { recursive: true });
});

it('the picture of the demo does not mention who leads a task, which concerns nobody', () => {
  const picture = readFileSync(new URL('../../docs/images/demo.svg', import.meta.url), 'utf8');
  expect(picture).toContain(' works on it');
  expect(picture).not.toMatch(/leader|elect/);
});
