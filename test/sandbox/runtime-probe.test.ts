import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { openRuntime } from '../../src/sandbox/open-sandboxes.ts';
import { RuntimeSandbox } from '../../src/sandbox/runtime/runtime.ts';
import { useFolder } from '../agents/support.ts';
import { loginIn, placesIn } from './support.ts';

const folder = useFolder();
afterEach(() => vi.unstubAllEnvs());

const unconfined = "require('node:child_process').execSync(process.argv.at(-1), { stdio: 'inherit' })";

it.each([
  [
    'confines nothing',
    unconfined,
    'read a hidden file, list your home, write to a read-only folder, reach a forbidden port',
  ],
  ['runs nothing', '', 'it runs no command'],
  ['fails', "console.error('no socat'); process.exit(1)", 'no socat'],
])('a sandbox-runtime that %s is not reported as a sandbox', async (_, code, reason) => {
  const [home, dist] = [join(folder.path, 'home'), join(folder.path, 'package', 'dist')];
  for (const path of [join(home, 'private'), dist]) mkdirSync(path, { recursive: true });
  vi.stubEnv('HOME', home);
  const runtime = join(dist, 'cli.cjs');
  writeFileSync(runtime, code, { mode: 0o755 });
  const opened = await openRuntime({ mode: 'auto', peerHome: folder.path, allowHosts: [], runtimeExecutable: runtime });
  expect(opened).toEqual({ type: 'none', reason: expect.stringContaining(reason) });
});

it('with sandbox-runtime, a CLI can read its token once, and no process has it in a variable', async () => {
  const homes = { userHome: folder.path, peerHome: folder.path };
  const runtimePath = join(folder.path, 'runtime.cjs');
  writeFileSync(runtimePath, unconfined);
  const deps = { ...homes, runtimePath, allowHosts: [], lookup: async () => [], allowsServers: true, isMac: false };
  const sandbox = new RuntimeSandbox(deps, () => {});
  onTestFinished(() => sandbox.close());
  const script = 'cat; cat <&"$TOKEN_FD"; echo; cat <&"$TOKEN_FD"; env; grep -r made-up "$TMPDIR"';
  const env = { TOKEN: 'made-up', PATH: '/usr/bin:/bin' };
  const command = { file: '/bin/sh', args: ['-c', script], cwd: '/', env, processTag: '', stdin: '/dev/null' };
  const needs = { readablePaths: [], writablePaths: [], hosts: [], login: loginIn(null) };
  const confined = await sandbox.confine(command, needs, placesIn(folder.path));
  const { stdout } = spawnSync(confined.file, confined.args, { env: confined.env, input: 'input, ', encoding: 'utf8' });
  expect(stdout.split('\n').filter((line) => line.includes('made-up'))).toEqual(['input, made-up']);
  expect(JSON.stringify(confined)).not.toContain('"made-up');
});
