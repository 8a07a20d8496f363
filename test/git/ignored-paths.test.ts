import { join } from 'node:path';
import { expect, test } from 'vitest';
import { git } from '../../src/git/git.ts';
import { person } from '../agents/support.ts';
import { agent, committed, runAgent, show, useWorkspaces } from './support.ts';

const at = useWorkspaces();

test('a submodule in an ignored folder stays, and the other changes are staged', async () => {
  const checkout = join(at.folder, 'checkout');
  person(checkout, 'update-index', '--add', '--cacheinfo', `160000,${'1'.repeat(40)},junk/money`);
  person(checkout, 'commit', '-qm', 'Add a submodule');
  person(checkout, 'push', '-q', at.origin, 'HEAD');
  const workspace = await at.open();
  agent(workspace, 'echo b >> a.txt; echo new > new.txt');
  expect(show(workspace, 'show', '--format=', '--name-only', await committed(workspace))).toBe('a.txt\nnew.txt');
});

test("a failed `git add` gives git's error, and not its hint", async () => {
  const cwd = join(at.folder, 'checkout');
  runAgent(cwd, 'mkdir junk; touch junk/a');
  await expect(git(['add', 'junk/a'], { cwd })).rejects.toThrow(/^git add: The following paths are ignored .*: junk$/);
});
