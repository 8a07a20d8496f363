import { expect, test } from 'vitest';
import { personPushes } from '../agents/support.ts';
import { agent, committed, runSetup, show, signal, useWorkspaces } from './support.ts';

const at = useWorkspaces();

test('what was prepared before the agent started is published only if the agent changes it', async () => {
  personPushes(at.folder, { 'package.json': '{}\n', 'package-lock.json': '{}\n', 'b.txt': 'b\n' });
  const workspace = await at.open();
  const installs = 'echo "{ }" > package-lock.json; rm b.txt; mkdir vendor; echo x > vendor/x; echo y > vendor/y';
  await runSetup(workspace, installs);
  agent(workspace, 'echo changed > a.txt; echo changed > vendor/y; git add -A; git commit -qm all');
  const commit = await committed(workspace);
  const changes = show(workspace, 'diff-tree', '-r', '--name-status', '--no-commit-id', workspace.base.commit, commit);
  expect(changes).toBe('M\ta.txt\nA\tvendor/y');
  // The agent still has everything.
  expect(agent(workspace, 'cat vendor/x package-lock.json')).toBe('x\n{ }\n');
});

test.each([
  'true',
  'echo A > a.txt',
  'chmod +x a.txt',
  'rm a.txt',
  'touch new.txt',
  'mkdir junk; touch junk/x; git add --force junk',
])('a setup that runs `%s` is no work', async (script) => {
  const workspace = await at.open();
  await runSetup(workspace, script);
  expect(await workspace.commits.takeSnapshot(signal)).toEqual({ type: 'unchanged' });
});
