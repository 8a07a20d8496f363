import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { Mesh } from './mesh.ts';
import { longPatienceMs, waitFor } from './wait.ts';

it('a wait ends as soon as a peer has died, and says how', async () => {
  await using mesh = await Mesh.start([{ name: 'alpha', args: ['--no-mdns', '--command', 'true'] }]);
  process.kill(mesh.peer('alpha').pid, 'SIGKILL');
  await expect(waitFor('nothing', () => false)).rejects.toThrow(/"nothing": the peer .* has ended with SIGKILL/);
});

it.each([
  ["a test on a person's PC", { VITEST: 'true' }, 60_000],
  ['a test in CI', { VITEST: 'true', CI: 'true' }, longPatienceMs],
  ['the demo or a benchmark', {}, longPatienceMs],
])('%s has its own time for a wait', (_, env, expectedMs) => {
  const script = "process.stdout.write(String((await import('./wait.ts')).patientMs))";
  const printed = execFileSync(process.execPath, ['--input-type=module', '-e', script], {
    cwd: import.meta.dirname,
    env,
  });
  expect(Number(printed)).toBe(expectedMs);
});
