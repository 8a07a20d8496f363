// @module-tag slow

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Mirrors } from '../../../src/git/mirror.ts';
import type { PristineClone } from '../../../src/git/workspace/baseline.ts';
import type { BasePolicy } from '../../../src/git/workspace/open-request.ts';
import { Workspaces } from '../../../src/git/workspace/workspaces.ts';
import { agent, check, committed, requestFor, runAgent, signal, useWorkspaces } from '../support.ts';

const peer = useWorkspaces();

async function setUp({ sandboxPaths: { clone }, view }: PristineClone): Promise<void> {
  writeFileSync(join(clone, 'built.pyc'), 'by the setup');
  await view.save?.({ setup: null, lentFiles: [], hasRunCommands: true, signal });
}

const basePolicy: BasePolicy = {
  fingerprint: '',
  isNeededFor: () => true,
  watchedBranch: null,
  isCold: false,
  canBuildBesideAgent: true,
  build: (withView, at) => withView({ ...at, isCold: false, signal }, setUp),
};

test.each([true, false])('a view of the agent’s commit has the base’s outputs (one path: %s)', async (hasOnePath) => {
  const workspaces = new Workspaces(
    peer.home,
    new Mirrors(peer.home),
    () => 'open',
    hasOnePath,
    async () => Infinity,
  );
  const workspace = await workspaces.open(requestFor(peer.origin, { basePolicy }));
  await setUp(workspace);
  agent(workspace, 'echo new > a.txt; echo by the agent > built.pyc; mkdir junk; touch junk/x');
  const at = { ...(await workspace.target.toViewTarget(await committed(workspace), signal)), isCold: false, signal };
  for (const _ of ['first', 'again']) {
    await workspace.withView(at, async ({ sandboxPaths: { clone }, view }) => {
      expect(runAgent(clone, 'git status --porcelain; cat a.txt built.pyc')).toBe('new\nby the setup');
      expect([existsSync(join(clone, 'junk')), view.isTrusted, view.save]).toEqual([false, false, null]);
      writeFileSync(join(clone, 'built.pyc'), 'by a check');
    });
  }
  await workspace.close(true);
  await workspaces.bases.close();
});

test('a repository without a base gets a fresh clone of the agent’s commit', async () => {
  const workspace = await peer.open();
  agent(workspace, 'echo new > a.txt');
  expect(await check(workspace, await committed(workspace), 'cat a.txt')).toBe('new\n');
  await workspace.close(true);
});
