import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { withoutClosedFolders } from '../../src/base/processes/closed-folders.ts';
import { type RunOptions, run } from '../../src/base/processes/run.ts';
import { useFolder } from '../agents/support.ts';

const folder = useFolder();
const shell = (script: string, options: RunOptions = {}) => run('/bin/sh', ['-c', script], options);

describe('a program', () => {
  test('returns its output without the last line break', async () => {
    const { failed, exitCode, stdout, stderr } = await shell('echo; echo é; echo why >&2; exit 3');
    expect({ failed, exitCode, stdout, stderr }).toEqual({ failed: true, exitCode: 3, stdout: '\né', stderr: 'why' });
  });

  test('reads its input from a text or a file, or gets none', async () => {
    const file = join(folder.path, 'file');
    writeFileSync(file, 'a file');
    expect((await shell('cat', { input: 'a text' })).stdout).toBe('a text');
    expect((await shell('cat', { inputFile: file })).stdout).toBe('a file');
    expect(await shell('cat')).toMatchObject({ failed: false, stdout: '' });
    expect(await shell('exit 0', { input: 'x'.repeat(1024 ** 2) })).toMatchObject({ failed: false });
  });

  test('that is missing is reported as missing, once a closed folder has left the PATH', async ({ skip }) => {
    skip(process.getuid?.() === 0, 'root ignores permissions');
    const [closed, absent] = [join(folder.path, 'closed'), join(folder.path, 'absent')];
    mkdirSync(closed, { mode: 0o600 });
    const PATH = withoutClosedFolders(`${closed}:${closed}/bin:${absent}:/bin`);
    expect(PATH).toBe(`${absent}:/bin`);
    expect(await run('no-such-program', [], { env: { PATH } })).toMatchObject({ errno: 'ENOENT' });
    expect((await shell('no-such-program', { env: { PATH } })).stderr).toContain('not found');
  });

  test('that cannot be started is reported with the reason', async () => {
    expect(await run('no-such-program', [])).toMatchObject({ failed: true, errno: 'ENOENT' });
    const long = await run('/bin/echo', ['x'.repeat(4 * 1024 ** 2)]);
    expect(long).toMatchObject({ failed: true, errno: 'E2BIG' });
    expect(await shell('cat', { inputFile: join(folder.path, 'none') })).toMatchObject({ errno: 'ENOENT' });
  });

  test('whose signal is already aborted does not start', async () => {
    const result = await shell('echo ran', { signal: AbortSignal.abort() });
    expect(result).toMatchObject({ failed: true, exitCode: null, errno: null, stdout: '' });
  });

  test('that prints more than 100 MiB is stopped', async () => {
    const { failed, reason } = await shell('yes');
    expect({ failed, reason }).toEqual({ failed: true, reason: 'it printed more than 100 MiB' });
  });

  test('that exceeds its time limit is killed with its child processes, even if they ignore SIGTERM', async () => {
    const stubborn = `trap '' TERM; (trap '' TERM; while :; do sleep 0.1; done) & while :; do sleep 0.1; done`;
    expect(await shell(stubborn, { timeoutMs: 100 })).toMatchObject({ failed: true, timedOut: true, exitCode: null });
  });
});
