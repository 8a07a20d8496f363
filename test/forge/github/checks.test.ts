import { Octokit } from '@octokit/rest';
import { expect, test } from 'vitest';
import { ForgeError } from '../../../src/forge/errors.ts';
import { gitHubSettings } from '../../../src/forge/github/api/settings.ts';
import { Checks } from '../../../src/forge/github/checks.ts';
import { RepositoryClient } from '../../../src/forge/github/client.ts';

const checksOf = (octokit: Octokit, now: () => number): Checks =>
  new Checks(new RepositoryClient(octokit, gitHubSettings({}), { owner: 'acme', name: 'widgets' }, now));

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
  const client = checksOf(new Octokit({ request: { fetch } }), () => 0);
  expect((await client.list('main')).checks).toMatchObject([{ name: 'ci', state }]);
});

test('checks count as readable again once the login has got the permission', async () => {
  let nowMs = 0;
  const fetch = async (url: string) =>
    Object.defineProperty(Response.json({ total_count: 0, check_runs: [], statuses: [] }), 'url', { value: url });
  const octokit = new Octokit({ request: { fetch } });
  octokit.hook.before('request', () => {
    if (nowMs === 0) throw new ForgeError('forbidden', 'no access', 'grant it', 403);
  });
  const client = checksOf(octokit, () => nowMs);
  expect((await client.list('main')).isComplete).toBe(false);
  nowMs = 3_600_000;
  expect((await client.list('main')).isComplete).toBe(true);
});

test('the lines of an annotation stay apart', async () => {
  const fetch = async () => Response.json([{ path: 'a.ts', start_line: 3, message: 'expected 1\nreceived 2' }]);
  const client = checksOf(new Octokit({ request: { fetch } }), () => 0);
  const check = { name: 'ci', url: null, state: 'failed', jobId: null, annotatedRunId: 1, outputText: '' } as const;
  expect((await client.fetchFailureDetails(check)).annotations).toEqual(['a.ts:3: expected 1 received 2']);
});
