// @module-tag slow
// @module-tag promise (the peer runs nothing that an agent has left in its clone)

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { GitForge } from '../../src/forge/git/git-forge.ts';
import type { Workspace } from '../../src/git/workspace/workspace.ts';
import { makeRepository, person, useFolder } from '../agents/support.ts';
import { agent as agentIn, committed, requestFor, workspacesIn } from '../git/support.ts';

/**
 * The sandbox ends with the agent, but the clone stays. The peer then publishes the work with the forge's token, so it
 * must not run anything that the agent left in the clone.
 */
describe('a trap that an agent leaves in its clone', () => {
  const folder = useFolder();
  const ran = (): string => join(folder.path, 'ran');
  let origin = '';
  let workspace: Workspace;

  beforeEach(async () => {
    origin = makeRepository(folder.path);
    workspace = await workspacesIn(join(folder.path, 'home')).open(requestFor(origin));
  });

  const agent = (script: string): string => agentIn(workspace, script);

  /** The trap records the token of whoever runs it. */
  const trap = (): string =>
    `printf '#!/bin/sh\\necho "$TOKEN" >> ${ran()}\\n' > .git/trap; chmod +x .git/trap; trap=$PWD/.git/trap`;

  const plants = [
    ['a pre-commit hook', () => 'mkdir -p .git/hooks; cp .git/trap .git/hooks/pre-commit'],
    ['a pre-push hook', () => 'mkdir -p .git/hooks; cp .git/trap .git/hooks/pre-push'],
    [
      'core.hooksPath',
      () => 'mkdir .git/mine; cp .git/trap .git/mine/post-commit; git config core.hooksPath .git/mine',
    ],
    ['core.fsmonitor', () => 'git config core.fsmonitor "$trap"'],
    [
      'url.<x>.insteadOf',
      () => `git config url."ext::$trap ".insteadOf '${origin}'; git config protocol.ext.allow always`,
    ],
  ] as const;

  /** Publishes with git in the clone, as a program that trusts the clone would. */
  function publishPlainly(): void {
    const env = { PATH: process.env.PATH, HOME: folder.path, TOKEN: 'the token' };
    const script = `git add --all && git commit -qm work && git push -q '${origin}' HEAD:refs/heads/plain`;
    try {
      execFileSync('/bin/sh', ['-c', script], { cwd: workspace.cwd, env, stdio: 'ignore' });
    } catch {
      // The trap may have made the push fail.
    }
  }

  it.each(plants)('%s would run with the token if git ran in the clone', (_, plant) => {
    agent('echo b > b.txt');
    agent(`${trap()}; ${plant()}`);
    rmSync(ran(), { force: true });
    publishPlainly();
    expect(readFileSync(ran(), 'utf8')).toContain('the token');
  });

  it.each(plants)('%s does not run when the peer publishes, and the work is published', async (_, plant) => {
    agent('echo b > b.txt');
    agent(`${trap()}; ${plant()}`);
    rmSync(ran(), { force: true });
    const commit = await committed(workspace);
    const push = { gitDir: workspace.commits.find({ commit }).gitDir, commit, branch: 'peer/x', expectedTip: null };
    expect(await new GitForge(origin).push(push)).toEqual({ type: 'pushed' });
    expect(existsSync(ran())).toBe(false);
    expect(person(origin, 'show', 'peer/x:b.txt')).toBe('b');
  });
});
