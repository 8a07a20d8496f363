import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { prepareSystemdScope } from '../../../src/sandbox/limits/scope.ts';
import { useFolder } from '../../agents/support.ts';

const folder = useFolder();
const limits = { tasks: 200, memoryBytes: 2 ** 30 };
const slice = '/user.slice/user-1000.slice/user@1000.service/app.slice';
let groups = '';

/** Makes no scope, but says so. It then starts what follows the `--`, as the real one does. */
const systemdRun = `#!/bin/sh
[ "$XDG_RUNTIME_DIR" = /run/user/1000 ] || exit 1
while [ "$1" != -- ]; do shift; done
shift
[ "$*" != 'cat /proc/self/cgroup' ] || exec printf '4:memory:/\\n0::${slice}/run-r1.scope\\n'
exec "$@"
`;

beforeEach(() => {
  groups = join(folder.path, 'cgroup');
  writeFileSync(groups, `0::${slice}/terminal.scope\n`);
  writeFileSync(join(folder.path, 'systemd-run'), systemdRun, { mode: 0o700 });
  vi.stubEnv('PATH', `${folder.path}${delimiter}${process.env.PATH}`);
  vi.stubEnv('XDG_RUNTIME_DIR', '/run/user/1000');
});
afterEach(() => void vi.unstubAllEnvs());

test.each([
  ['its own folder for sockets', { XDG_RUNTIME_DIR: "/tmp/of the 'agent'" }, "/tmp/of the 'agent'"],
  ['none', {}, 'unset'],
])('a command in a scope of systemd gets %s', async (_, own: Readonly<Record<string, string>>, seen) => {
  const scope = await prepareSystemdScope(limits, own, groups);
  const [file = '', ...args] = scope?.commandPrefix ?? [];
  const show = ['sh', '-c', `echo "\${XDG_RUNTIME_DIR-unset}" "$@"`, 'sh', 'a b', '$HOME'];
  const env = { PATH: process.env.PATH, ...own, ...scope?.env };
  expect(execFileSync(file, [...args, ...show], { env, encoding: 'utf8' })).toBe(`${seen} a b $HOME\n`);
});

test('the cgroup of all scopes is known, because that of one is gone when its command has ended', async () => {
  expect((await prepareSystemdScope(limits, {}, groups))?.slice).toBe(slice);
});
