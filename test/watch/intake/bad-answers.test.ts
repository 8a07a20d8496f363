import type { ServerResponse } from 'node:http';
import { expect, test } from 'vitest';
import { GitHub } from '../../../src/forge/github/api/github.ts';
import { IssueClient } from '../../../src/forge/github/api/issue-client.ts';
import { gitHubSettings } from '../../../src/forge/github/api/settings.ts';
import { WatchClient } from '../../../src/forge/github/tracker.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { listenLocally } from '../../support/git-server.ts';

const name = { owner: 'acme', name: 'widgets' };
const answering = (status: number, type: string, body: string) => (response: ServerResponse) =>
  response.writeHead(status, { 'content-type': type }).end(body);

test.each([
  ['a web page', answering(200, 'text/html', '<!doctype html>')],
  ['cut JSON', answering(200, 'application/json', '[{"id":')],
  ['null', answering(200, 'application/json', 'null')],
  ['a list of nulls', answering(200, 'application/json', '[null]')],
  ['500', answering(500, 'text/html', 'Unicorn!')],
  ['a reset', (response: ServerResponse) => response.destroy()],
])('%s in place of an answer is a failure that passes, for reads, lists and writes', async (_, answer) => {
  await using server = await listenLocally(async (_request, response) => {
    answer(response);
  });
  const settings = gitHubSettings({
    GITHUB_API_URL: server.origin,
    GITHUB_SERVER_URL: server.origin,
    GITHUB_TOKEN: 't',
  });
  const client = new WatchClient(settings, () => wallMs(0));
  const github = new GitHub(settings, { retryDelaysMs: [] });
  const issues = new IssueClient(github.octokit, name);
  const calls = [
    () => client.resolveRepository(name),
    () => client.pulls.fetchPull(name, 1, () => false),
    () => client.pulls.wasOpenAt(name, 1, wallMs(0)),
    () => client.pulls.checks.listForBranch({ owner: 'acme', repo: 'widgets' }, 'main'),
    () => client.blockedIssues.listCommentedIssues(name, 'peer'),
    () => github.fetchPullTemplate(name),
    () => issues.listComments(1),
    () => issues.postComment(1, 'Hello'),
  ];
  for (const call of calls)
    await expect(call(), `${call}`).rejects.toMatchObject({ name: 'ForgeError', code: 'network' });
});
