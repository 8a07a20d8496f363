// @module-tag longest

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { scriptedAgent } from '../../../scripts/live/project.ts';
import { isAlive } from '../../../src/base/process-context.ts';
import { noReviewRules } from '../../support/fake-github/given.ts';
import { says, turn, uses } from '../../support/messages-api/script.ts';
import { MessagesApi } from '../../support/messages-api/server.ts';
import { OwnProcesses, readProc } from '../../support/system/own-processes.ts';
import { waitFor } from '../../support/wait.ts';
import { LiveRun, quickPeer } from './live-run.ts';
import { ScratchGitHub, slug } from './scratch-github.ts';

describe('npm run test:live on the fake GitHub', () => {
  it('ends its peer and writes the report at Ctrl-C, and works again on what that run has left', async () => {
    await using scratch = await ScratchGitHub.start();
    const processes = new OwnProcesses();
    await using first = new LiveRun([slug, ...quickPeer()], scratch.env);
    await waitFor(
      'the agent sleeps',
      () => processes.living().some((pid) => readProc(pid, 'cmdline') === 'sleep\u000060\u0000'),
      () => first.output,
    );
    const started = processes.living();
    processes.stop();

    expect(await first.process.end('SIGINT'), first.output).toBe(130);
    expect(first.outcomes).toMatchObject({ request: 'passed', '/peer merge': 'not run', 304: 'not run' });
    expect(first.report).toMatch(/the test was interrupted.*## `peer status`.*## The log of the peer/s);
    await waitFor('all its processes have ended', () => !started.some(isAlive));
    expect(first.leftovers).toEqual([]);

    scratch.actions = 'no-pull-requests';
    await using second = new LiveRun([slug, ...quickPeer()], scratch.env);
    expect(await second.process.ended(), second.output + second.report).toBe(0);
    expect(second.output).toContain('marked by an earlier run');
    expect(second.exceptions).toEqual({ bot: 'skipped', 'peer:merge': 'not run' });
    expect(second.output.trimEnd().split('\n').at(-1)).toMatch(/^Not tried: bot, peer:merge\./);
    expect(second.output).toMatch(/remedy: .*Allow GitHub Actions to create and approve pull requests/);
    expect(scratch.github.pulls().map(({ state }) => state)).toEqual(['open', 'merged']);
  });

  it('skips the steps that need Actions if they are off, and merges without CI', async () => {
    await using scratch = await ScratchGitHub.start();
    scratch.actions = 'off';
    // GitHub may have no status for the HEAD of an empty repository.
    for (const _ of ['doctor', 'probe']) scratch.github.refuse('repos/get-combined-status-for-ref', 404);
    await using run = new LiveRun([slug, ...quickPeer(), '--ci-timeout', '1s'], scratch.env);

    expect(await run.process.ended(), run.output + run.report).toBe(0);
    expect(run.exceptions).toEqual({ CI: 'skipped', bot: 'skipped', 'peer:merge': 'not run' });
    expect(run.output).toMatch(/remedy: turn on Actions.*merged #3 without CI/s);
  });

  it('uses a real executor within its budget, and skips the merges if a rule requires a review', async () => {
    const parameters = { ...noReviewRules, required_approving_review_count: 1 };
    const rules = [{ type: 'pull_request', parameters, only: 'main' }];
    await using scratch = await ScratchGitHub.start({ rules, isOnFreePlan: false });
    await using api = await new MessagesApi(({ messages }) => {
      const last = JSON.stringify(messages.findLast(({ role }) => role === 'user'));
      if (last.includes('tool_result')) return turn([says('Done.')]);
      const files = last.match(/\w+\.txt/g)?.join(' ');
      return turn([uses('bash', { command: `echo ${files} | ${scriptedAgent}`, timeout: 600_000 })]);
    }).start();
    const model = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'a-key-for-the-model' };
    const args = [slug, ...quickPeer(), '--executor', 'anthropic', '--budget-usd', '2'];
    await using run = new LiveRun(args, { ...scratch.env, ...model });

    expect(await run.process.ended(), run.output + run.report).toBe(0);
    expect(run.exceptions).toEqual({ '/peer merge': 'skipped', 'peer:merge': 'skipped' });
    expect(run.output).toContain('requires an approving review');
    expect(api.calls).not.toEqual([]);
    expect(run.report).toMatch(/`peer watch --json`.*"budgetUsd":2,/s);
    expect(run.report).not.toContain(model.ANTHROPIC_API_KEY);
  });

  it('names the permission if GitHub refuses the push of a workflow', async () => {
    await using scratch = await ScratchGitHub.start();
    const refusal = 'refusing to allow a Personal Access Token to create or update workflow ci.yml';
    writeFileSync(join(scratch.bare, 'hooks', 'pre-receive'), `#!/bin/sh\necho ${refusal}; exit 1\n`, { mode: 0o755 });
    await using run = new LiveRun([slug], scratch.env);

    expect(await run.process.ended(), run.output).toBe(1);
    expect(run.output).toMatch(/FAILED +project .*\n +seen: .*give the token the Workflows permission/);
    expect(scratch.content).toEqual({ branches: {}, issues: [], pulls: [], labels: [] });
  });

  it('refuses a repository that has issues and no code', async () => {
    await using scratch = await ScratchGitHub.start({ issues: [{ number: 1, title: 'Plan the party' }] });
    await using run = new LiveRun([slug], scratch.env);

    expect(await run.process.ended(), run.output).toBe(1);
    expect(run.output).toContain('ann/scratch has issues, so the test leaves it alone');
  });

  it.each([
    [[slug, '--executor', 'codex'], 'a real agent needs both --executor and --budget-usd'],
    [[slug, '--budget-usd', '2'], 'a real agent needs both --executor and --budget-usd'],
    [['https://git.example.test/ann/scratch'], 'For another server, set GITHUB_SERVER_URL or GITEA_SERVER_URL'],
  ])('refuses the arguments %j before any request', async (args, message) => {
    await using scratch = await ScratchGitHub.start();
    await using run = new LiveRun(args, scratch.env);

    expect(await run.process.ended(), run.output).toBe(2);
    expect(run.output).toContain(message);
    expect(scratch.github.requests).toEqual([]);
  });
});
