import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { openRuntime } from '../../src/sandbox/open-sandboxes.ts';
import { useFolder } from '../agents/support.ts';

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
