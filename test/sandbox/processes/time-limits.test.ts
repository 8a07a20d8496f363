import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { runWithTimeLimits } from '../../../src/sandbox/limits/time-limits.ts';
import { useFolder } from '../../agents/support.ts';
import { inVirtualTime } from '../../support/virtual-time.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();
afterEach(() => vi.restoreAllMocks());

test('what Node says about the proxy of the sandbox is left out', async () => {
  const warning =
    '(node:10) [UNDICI-EHPA] Warning: EnvHttpProxyAgent is experimental, expect them to change at any time.';
  const script = `echo begun; echo '${warning}' >&2; echo '(node:10) Warning: old' >&2`;
  const [cwd, env] = [folder.path, { PATH: '/usr/bin:/bin' }];
  const lines: string[] = [];
  await runWithTimeLimits(
    { file: '/bin/sh', args: ['-c', script], cwd, env, processTag: cwd, stdin: '/dev/null' },
    { idleMs: 600_000, wallMs: 3_600_000 },
    new AbortController().signal,
    (line) => lines.push(line),
  );
  expect(lines.toSorted()).toEqual(['(node:10) Warning: old', 'begun']);
});

test('a PC that has slept for a night does not end its agents when it wakes up', async () => {
  const cwd = folder.path;
  const args = ['-c', 'echo begun; until [ -e awake ]; do sleep 0.1; done'];
  const command = {
    file: '/bin/sh',
    args,
    cwd,
    env: { PATH: '/usr/bin:/bin' },
    processTag: cwd,
    stdin: '/dev/null',
  };
  const lines: string[] = [];
  const exit = await inVirtualTime(async (pass) => {
    const limits = { idleMs: 600_000, wallMs: 3_600_000 };
    const running = runWithTimeLimits(command, limits, new AbortController().signal, (line) => lines.push(line));
    await waitFor('the agent', () => lines.includes('begun'));
    pass(60_000);
    // On a Mac, this clock goes on while the PC sleeps, but no timer runs.
    const now = performance.now.bind(performance);
    vi.spyOn(performance, 'now').mockImplementation(() => now() + 8 * 3_600_000);
    pass(60_000);
    writeFileSync(join(cwd, 'awake'), '');
    return running;
  });
  expect(exit).toMatchObject({ type: 'exited', code: 0 });
});
