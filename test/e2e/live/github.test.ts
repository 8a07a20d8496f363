// @module-tag promise (a label becomes a merged pull request)

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { LiveRun, quickPeer } from './live-run.ts';
import { ScratchGitHub, slug, token } from './scratch-github.ts';

describe.concurrent('npm run test:live on the fake GitHub', () => {
  it("takes an empty repository through every step, apart from the user's own mesh", async () => {
    // A fine-grained token cannot read check runs.
    await using scratch = await ScratchGitHub.start({ token: { forbidden: ['checks/list-for-ref'] } });
    const ownMesh = {
      PEER_HOME: join(scratch.bare, '..', 'own-state'),
      PEER_MESH_KEY: 'not a key that a peer accepts',
    };
    await using run = new LiveRun([slug, ...quickPeer()], { ...scratch.env, ...ownMesh });

    expect(await run.process.ended(), run.output + run.report).toBe(0);
    expect(run.output).toContain('\n17 passed, 0 failed, 0 skipped, 0 not run');
    expect(run.output).toContain('events 5 of 5, comments 5 of 5, pull requests 5 of 5; the rate limit went down at 0');
    expect(scratch.github.pulls()).toMatchObject([
      { author: 'ann', state: 'merged' },
      { author: 'github-actions[bot]', state: 'merged' },
    ]);
    expect(Object.keys(scratch.content.branches)).toEqual(['main']);
    expect(git(scratch.bare, 'show', 'main:greet.js', 'main:farewell.txt')).toMatch(/Hello.*Goodbye/s);
    expect(run.report).toMatch(/## Steps.*passed +peer:merge.*## `peer task 4 .*## The log of the peer/s);
    expect(run.report + run.output).not.toContain(token);
    expect(existsSync(ownMesh.PEER_HOME)).toBe(false);
    expect(run.leftovers).toEqual([]);
  });

  it('writes nothing with a fine-grained token that lacks permissions, and names each', async () => {
    const forbidden = ['issues/create', 'pulls/create', 'repos/get-combined-status-for-ref'];
    await using scratch = await ScratchGitHub.start({ token: { forbidden, contents: 'read' } });
    await using run = new LiveRun([slug], scratch.env);

    expect(await run.process.ended(), run.output).toBe(1);
    expect(run.outcomes).toMatchObject({ repository: 'passed', permissions: 'FAILED', project: 'not run' });
    expect(run.output).toMatch(/lacks statuses: read .* contents: write .* issues: write .* pull_requests: write /);
    expect(scratch.content).toEqual({ branches: {}, issues: [], pulls: [], labels: [] });
  });

  it('sends only reads with a classic token that lacks the scope workflow, and names it', async () => {
    await using scratch = await ScratchGitHub.start();
    scratch.github.scopes = 'gist, read:org, repo';
    await using run = new LiveRun([`${scratch.github.serverUrl}/${slug}.git`], scratch.env);

    expect(await run.process.ended(), run.output).toBe(1);
    expect(run.output).toContain('the token lacks the scope workflow');
    const others = scratch.github.requests.filter(({ method, path }) => method !== 'GET' && !/upload-pack$/.test(path));
    expect(others).toEqual([]);
  });

  it("refuses a repository with somebody's code", async () => {
    await using scratch = await ScratchGitHub.start({ commit: { 'README.md': '# My work\n' } });
    const before = scratch.content;
    await using run = new LiveRun([slug], scratch.env);

    expect(await run.process.ended(), run.output).toBe(1);
    expect(run.output).toMatch(/FAILED +repository .*\n +seen: ann\/scratch has commits, but not the file/);
    expect(scratch.content).toEqual(before);
  });

  it('masks the token in the output and the report, even if the server repeats it', async () => {
    await using scratch = await ScratchGitHub.start();
    const basic = btoa(`x-access-token:${token}`);
    scratch.github.refuse('repos/get', 403, { message: `Blocked ${token} and ${basic}` });
    await using run = new LiveRun([slug], scratch.env);

    expect(await run.process.ended(), run.output).toBe(1);
    for (const text of [run.output, run.report]) {
      expect(text).toContain('Blocked *** and ');
      expect(text).not.toContain(token);
      expect(text).not.toContain(basic.slice(20, -4));
    }
  });
});
