import { describe, expect, test } from 'vitest';
import { errorToAttemptResult } from '../../src/agents/attempt-result.ts';
import { openForge } from '../../src/forge/open.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { listenLocally } from '../support/git/git-server.ts';

describe.each([
  ['GitHub', (url: string) => ({ GITHUB_API_URL: url, GITHUB_TOKEN: 't' })],
  ['Gitea', (url: string) => ({ GITEA_SERVER_URL: url, GITEA_TOKEN: 't' })],
])('on %s', (forge, envOf) => {
  const open = (url: string) => openForge(envOf(url)).repository({ owner: 'acme', name: 'widgets' });

  test('an answer that does not fit names the request and the field, and ends the task', async () => {
    let requestCount = 0;
    await using server = await listenLocally(async (_, response) => {
      requestCount += 1;
      response.end('{"id":1,"name":"widgets","owner":{"login":null}}');
    });
    const error = await open(server.origin)
      .host.fetchInfo()
      .catch((reason: unknown) => reason);
    const reason = expect.stringContaining(
      `${forge}'s response to GET /repos/acme/widgets has an unexpected format at \`owner.login\``,
    );
    expect(errorToAttemptResult(error, null)).toMatchObject({ type: 'failed', final: true, reason });
    expect(requestCount).toBe(1);
  });

  test('an answer that is only `null` does not end the task, because no forge sends it', async () => {
    await using server = await listenLocally(async (_, response) => void response.end('null'));
    await expect(open(server.origin).host.fetchInfo()).rejects.toMatchObject({ code: 'network' });
  });

  test('a list in which nothing fits is not taken for an empty one', async () => {
    await using server = await listenLocally(async (_, response) => void response.end('[{"hello":"world"}]'));
    const listing = open(server.origin).tracker.listCommentsSince(wallMs(0));
    await expect(listing).rejects.toThrow(/issues\/comments has an unexpected format at `\[0\]\.\w+`/);
  });

  test('a write stays a write after the redirect to a new name', async () => {
    await using server = await listenLocally(async ({ url = '', method }, response) => {
      if (url.includes('/widgets/')) response.writeHead(301, { location: url.replace('widgets', 'tools') }).end();
      else response.end(method === 'POST' ? '{"id":5}' : '[]');
    });
    expect(await open(server.origin).tracker.postComment(7, 'Hello')).toBe(5);
  });
});
