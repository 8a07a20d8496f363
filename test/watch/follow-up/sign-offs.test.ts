import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readChecks } from '../../../src/forge/checks/counted-checks.ts';
import { type CommitId, wallMs } from '../../../src/protocol/values/ids.ts';
import { useFolder } from '../../agents/support.ts';
import { pollingForge } from '../../forge/polling.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';

const folder = useFolder();
let head = '';
let github: FakeGitHub;

beforeEach(async () => {
  const gitDir = makeBareRepository(join(folder.path, 'widgets.git'), { 'a.txt': 'a\n' });
  head = git(gitDir, 'rev-parse', 'main');
  github = await startFakeGitHub({ repositories: [{ owner: 'acme', name: 'widgets', gitDir }], tokens: ['writer'] });
});
afterEach(() => github.close());

test.each([
  ['DCO', 'stopped'],
  ['dco / check', 'stopped'],
  ['Signed-off-by', 'stopped'],
  ['sign off', 'stopped'],
  ['decode', 'failed'],
  ['signing', 'failed'],
])('the failed check `%s` counts as %s: only a person can sign off', async (name, state) => {
  github.discussion().check(head, [{ name, log: null, conclusion: 'failure' }]);
  github.discussion().status(head, { context: name, state: 'failure', description: 'The sign-off is missing.' });
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'writer' };
  const { reviews } = pollingForge(env).repository({ owner: 'acme', name: 'widgets' });
  const { checks: found } = await readChecks(reviews, head as CommitId, wallMs(Date.now()));
  expect(found.map((check) => check.state)).toEqual([state, state]);
});
