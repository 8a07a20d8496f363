import { Octokit } from '@octokit/rest';
import { expect, test } from 'vitest';
import { ForgeError } from '../../../src/forge/errors.ts';
import { CheckClient } from '../../../src/forge/github/pulls/checks.ts';

test.each([
  ['neutral', 'passed'],
  ['timed_out', 'failed'],
  ['cancelled', 'stopped'],
  ['stale', 'stopped'],
  // A broken workflow file: no agent could read a log, or publish a change to that file.
  ['startup_failure', 'stopped'],
])('a check that ended as %s has %s', async (conclusion, state) => {
  const run = { id: 1, name: 'ci', status: 'completed', conclusion };
  const answer = { total_count: 1, check_runs: [run], statuses: [] };
  // Octokit reads the address of an answer to find the next page.
  const fetch = async (url: string) => Object.defineProperty(Response.json(answer), 'url', { value: url });
  const client = new CheckClient(new Octokit({ request: { fetch } }), () => 0);
  expect(await client.listForCommit({ owner: 'acme', repo: 'widgets' }, 'main')).toMatchObject([{ name: 'ci', state }]);
});

test('checks count as readable again once the login has got the permission', async () => {
  let nowMs = 0;
  const fetch = async (url: string) =>
    Object.defineProperty(Response.json({ total_count: 0, check_runs: [], statuses: [] }), 'url', { value: url });
  const octokit = new Octokit({ request: { fetch } });
  octokit.hook.before('request', () => {
    if (nowMs === 0) throw new ForgeError('forbidden', 'no access', 'grant it', 403);
  });
  const client = new CheckClient(octokit, () => nowMs);
  const repository = { owner: 'acme', repo: 'widgets' };
  await client.listForCommit(repository, 'main');
  expect(client.canReadAllChecks(repository)).toBe(false);
  nowMs = 3_600_000;
  await client.listForCommit(repository, 'main');
  expect(client.canReadAllChecks(repository)).toBe(true);
});

test('the lines of an annotation stay apart', async () => {
  const fetch = async () => Response.json([{ path: 'a.ts', start_line: 3, message: 'expected 1\nreceived 2' }]);
  const client = new CheckClient(new Octokit({ request: { fetch } }), () => 0);
  const check = { name: 'ci', url: null, state: 'failed', jobId: null, annotatedRunId: 1, outputText: '' } as const;
  expect(await client.fetchFailures({ owner: 'acme', repo: 'widgets' }, [check])).toMatchObject([
    { annotations: ['a.ts:3: expected 1 received 2'] },
  ]);
});
