import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { openRuntime } from '../../src/sandbox/open-sandboxes.ts';
import { RuntimeSandbox } from '../../src/sandbox/runtime/runtime.ts';
import { useFolder } from '../agents/support.ts';
import { placesIn } from './support.ts';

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

it('a login in a variable works with sandbox-runtime, with a warning that the agent can read it', async () => {
  const warnings: string[] = [];
  const homes = { userHome: folder.path, peerHome: folder.path };
  const deps = { ...homes, runtimePath: process.execPath, allowHosts: [], lookup: async () => [], allowsServers: true };
  const sandbox = new RuntimeSandbox({ ...deps, isMac: false }, (warning) => warnings.push(warning));
  onTestFinished(() => sandbox.close());
  const names = { program: 'Claude Code', key: 'ANTHROPIC_API_KEY' };
  const login = { names, folder: null, credentialsFileName: 'a', variables: ['TOKEN'], mountOverrides: {} };
  const command = { file: 'true', args: [], cwd: '/', env: { TOKEN: 'made-up' }, processTag: '', stdin: '/dev/null' };
  const needs = { readablePaths: [], writablePaths: [], hosts: [], login };
  expect(Object.values((await sandbox.confine(command, needs, placesIn(folder.path))).env)).toContain('made-up');
  expect(warnings).toEqual([
    'the agent can read the credentials of Claude Code in sandbox-runtime: to prevent this, set ANTHROPIC_API_KEY',
  ]);
});
