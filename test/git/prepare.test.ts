import { expect, test } from 'vitest';
import { personPushes } from '../agents/support.ts';
import { agent, committed, show, signal, useWorkspaces } from './support.ts';

const at = useWorkspaces();

test('what was prepared before the agent started is published only if the agent changes it', async () => {
  personPushes(at.folder, { 'package.json': '{}\n', 'package-lock.json': '{}\n', 'b.txt': 'b\n' });
  const workspace = await at.open();
  const installs = 'echo "{ }" > package-lock.json; rm b.txt; mkdir vendor; echo x > vendor/x; echo y > vendor/y';
  expect(await workspace.runSetupStep(async () => agent(workspace, `${installs}; echo ready`), signal)).toBe('ready\n');
  agent(workspace, 'echo changed > a.txt; echo changed > vendor/y; git add -A; git commit -qm all');
  const commit = await committed(workspace);
  const changes = show(workspace, 'diff-tree', '-r', '--name-status', '--no-commit-id', workspace.base.commit, commit);
  expect(changes).toBe('M\ta.txt\nA\tvendor/y');
  // The agent still has everything.
  expect(agent(workspace, 'cat vendor/x package-lock.json')).toBe('x\n{ }\n');
});

test('preparing nothing changes nothing', async () => {
  const workspace = await at.open();
  await workspace.runSetupStep(async () => {}, signal);
  expect(await workspace.takeSnapshot(signal)).toEqual({ type: 'unchanged' });
});
