import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startGitServer } from '../../support/git/git-server.ts';
import { branchesOf, git, makeBareRepository } from '../../support/git/repository.ts';
import { Mesh, outcomesOf } from '../../support/mesh.ts';
import { generalists } from '../support.ts';

it('work that the git server refuses is kept, and a retry on another PC publishes it without a second run', async () => {
  await using mesh = Mesh.empty();
  const server = join(mesh.folder, 'server');
  mkdirSync(server);
  const bare = makeBareRepository(join(server, 'greeting.git'), { 'greeting.txt': 'helo\n' });
  const hook = join(bare, 'hooks', 'pre-receive');
  writeFileSync(
    hook,
    '#!/bin/sh\necho "GH013: rule violations"\necho "workflow files need another scope" >&2\nexit 1\n',
  );
  chmodSync(hook, 0o755);
  await using http = await startGitServer({ root: server });

  // Outside the clone, so the agent must not be in a sandbox.
  const runs = join(mesh.folder, 'runs');
  const agent = `echo ran >> ${runs}; sed -i s/helo/hello/ greeting.txt`;
  for (const start of generalists.slice(0, 2)) {
    mesh.add({ ...start, args: ['--sandbox', 'off', '--executor', 'command', '--command', agent] });
  }
  await mesh.makeWhole();
  const submit = ['submit', '--prompt', 'Fix the greeting', '--repo', `${http.origin}/greeting.git`, '--follow'];
  const refused = await mesh.peer('alpha').cli(submit);
  expect(refused.code, refused.stderr).toBe(1);
  const [task] = (await mesh.peer('alpha').status()).tasks;
  const reason =
    'the server rejected the push (pre-receive hook declined): GH013: rule violations workflow files need another scope';
  expect(task && outcomesOf(task)).toEqual(['failed']);
  expect(task).toMatchObject({
    state: 'failed',
    reason: expect.stringContaining(reason),
    keptWork: { finished: true },
  });
  const id = task?.id ?? '';
  const told = await mesh.peer('beta').cli(['task', id]);
  expect(told.stdout).toMatch(
    /^next +The work is saved on (?:alpha, beta|beta, alpha) until .*\. To publish it without running an agent, run `peer retry [0-9a-f]{8}`\.$/m,
  );

  rmSync(hook);
  const worker = mesh.peer(task?.worker ?? '');
  const other = mesh.peer(worker.name === 'alpha' ? 'beta' : 'alpha');
  await worker.end('SIGKILL');
  const retried = await other.cli(['retry', id, '--follow']);
  expect(retried.code, retried.stdout + retried.stderr).toBe(0);
  const branch = Object.keys(branchesOf(bare)).find((name) => name.startsWith('peer/')) ?? '';
  expect(git(bare, 'show', `${branch}:greeting.txt`)).toBe('hello');
  expect(readFileSync(runs, 'utf8'), retried.stdout).toBe('ran\n');
});
