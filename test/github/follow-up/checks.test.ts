import { Octokit } from '@octokit/rest';
import { expect, test } from 'vitest';
import { CheckClient } from '../../../src/github/follow-up/checks.ts';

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
