import type { ServerResponse } from 'node:http';
import { expect, test } from 'vitest';
import { pollingForge } from '../../forge/polling.ts';
import { listenLocally } from '../../support/git/git-server.ts';

const name = { owner: 'acme', name: 'widgets' };
const answering = (status: number, type: string, body: string) => (response: ServerResponse) =>
  response.writeHead(status, { 'content-type': type }).end(body);

test.each([
  ['a web page', answering(200, 'text/html', '<!doctype html>')],
  ['cut JSON', answering(200, 'application/json', '[{"id":')],
  ['500', answering(500, 'text/html', 'Unicorn!')],
  ['a reset', (response: ServerResponse) => response.destroy()],
])('%s in place of an answer is a failure that passes, for reads, lists and writes', async (_, answer) => {
  await using server = await listenLocally(async (_request, response) => {
    answer(response);
  });
  const env = { GITHUB_API_URL: server.origin, GITHUB_SERVER_URL: server.origin, GITHUB_TOKEN: 't' };
  const { host, tracker, reviews } = pollingForge(env).repository(name);
  const calls = [
    () => host.fetchInfo(),
    () => reviews.fetchPull(1),
    () => host.findBranch('main'),
    () => tracker.listLabelledIssues('peer'),
    () => host.findPullTemplate(),
    () => tracker.listComments(1),
    () => tracker.postComment(1, 'Hello'),
  ];
  for (const call of calls)
    await expect(call(), `${call}`).rejects.toMatchObject({ name: 'ForgeError', code: 'network' });
});
