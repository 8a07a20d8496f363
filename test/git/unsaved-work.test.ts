/** Closing a workspace deletes its clone, so every kind of work that exists only there must prevent that. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { taskFor } from '../agents/support.ts';
import { agent, requestFor, useWorkspaces, workspacesIn } from './support.ts';

const scene = useWorkspaces();

test.each([
  ['a deleted file', 'rm a.txt'],
  ['a stash', 'echo b > a.txt; git stash -q'],
  ['a commit on another branch', 'git switch -qc other; echo b > a.txt; git commit -qam b; git switch -q -'],
])('a clone is retained for %s', async (_, script) => {
  const workspace = await scene.open();
  agent(workspace, script);
  expect(existsSync(`${await workspace.close(false)}/clone/.git`)).toBe(true);
});

test('a clone is retained if git cannot tell what has changed', async () => {
  const workspace = await scene.open();
  rmSync(join(scene.home, 'mirrors'), { recursive: true });
  expect(await workspace.close(false)).not.toBeNull();
});

test('a clone with only ignored files is deleted', async () => {
  const workspace = await scene.open();
  agent(workspace, 'mkdir junk; echo b > junk/b');
  expect([await workspace.close(false), existsSync(workspace.cwd)]).toEqual([null, false]);
});

test('a retry gets the commits and files of a retained clone, which keeps its stash', async () => {
  const workspaces = workspacesIn(scene.home);
  const request = requestFor(scene.origin);
  const first = await workspaces.open(request);
  agent(first, 'echo b > a.txt; git commit -qam b; echo stashed > a.txt; git stash -q; echo c > c.txt');
  const retainedPath = await first.close(false);
  const task = taskFor(scene.origin, { round: 2 });
  const retry = await workspaces.open({ ...request, task, retainedTaskId: request.task.id });
  expect(agent(retry, 'cat a.txt c.txt')).toBe('b\nc\n');
  await retry.close(true);
  expect(readFileSync(`${retainedPath}/clone/.git/logs/refs/stash`, 'utf8')).toContain('WIP');
});
