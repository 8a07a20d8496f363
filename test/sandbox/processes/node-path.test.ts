import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { errorToAttemptResult } from '../../../src/agents/attempt-result.ts';
import { nodeMounts } from '../../../src/sandbox/files/node-mounts.ts';
import { resolveNodePath } from '../../../src/sandbox/processes/node-path.ts';

const { execPath } = process;
afterEach(() => {
  process.execPath = execPath;
  vi.unstubAllEnvs();
});

test('a deleted Node costs no attempt, and asks for a restart', async () => {
  process.execPath = '/nonexistent/bin/node';
  vi.stubEnv('PATH', '/nonexistent/bin');
  expect(await nodeMounts([]).catch((error) => errorToAttemptResult(error, null, false))).toMatchObject({
    type: 'refused',
    why: { fixes: [expect.stringContaining('restart the peer')] },
  });
});

test('another Node on the PATH takes its place', () => {
  process.execPath = '/nonexistent/bin/node';
  vi.stubEnv('PATH', dirname(execPath));
  expect(resolveNodePath()).toBe(realpathSync(execPath));
});
