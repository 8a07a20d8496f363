import { join } from 'node:path';
import { expect, test } from 'vitest';
import { chooseAgents } from '../../../src/agents/executors/choose.ts';
import { findRefusedLogins } from '../../../src/daemon/checks/start-checks.ts';
import { noSandboxFactory, type SandboxFactory } from '../../../src/sandbox/sandbox.ts';
import { logIn, standIn } from '../../agents/executors/codex/support.ts';
import { useFolder } from '../../agents/support.ts';

const folder = useFolder();
const runtime: SandboxFactory = { ...noSandboxFactory, name: 'sandbox-runtime' };
const bubblewrap: SandboxFactory = { ...noSandboxFactory, name: 'bubblewrap', isInPlace: false };

async function findingsFor(sandboxes: SandboxFactory, variables = {}) {
  logIn(folder.path);
  const env = { HOME: folder.path, CODEX_PATH: standIn(join(folder.path, 'bin')), ...variables };
  const agents = await chooseAgents(['codex'], { command: null, env });
  expect(agents).toHaveProperty('agents');
  return findRefusedLogins(agents, sandboxes);
}

test('the start warns that sandbox-runtime cannot lend a stored login', async () => {
  expect(await findingsFor(runtime)).toEqual([
    { state: 'warning', detail: expect.stringMatching(/^codex cannot work on tasks: .*CODEX_API_KEY.*--sandbox off/) },
  ]);
});

test('a key, bubblewrap or no sandbox causes no warning', async () => {
  expect(await findingsFor(runtime, { CODEX_API_KEY: 'sk' })).toEqual([]);
  expect(await findingsFor(bubblewrap)).toEqual([]);
  expect(await findingsFor(noSandboxFactory)).toEqual([]);
});
