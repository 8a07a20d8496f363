import { expect, test } from 'vitest';
import { z } from 'zod';
import { GitHubApi } from '../../../../src/forge/github/api/api.ts';
import { RepositoryClient } from '../../../../src/forge/github/client.ts';
import { gitHubSettings } from '../../../../src/forge/github/settings.ts';
import { listenLocally } from '../../../support/git/git-server.ts';

function clientOf({ origin }: { readonly origin: string }): RepositoryClient {
  const settings = gitHubSettings({ GITHUB_API_URL: origin, GITHUB_TOKEN: 't' });
  return new RepositoryClient(new GitHubApi(settings, { isPolling: true, retryDelaysMs: [] }), {
    owner: 'a',
    name: 'b',
  });
}

test('logs are not kept in memory, as they may have many megabytes', async () => {
  const asked: unknown[] = [];
  // Like the storage to which GitHub redirects whoever asks for a log.
  await using server = await listenLocally(async ({ headers }, response) => {
    asked.push(headers['if-none-match']);
    response.writeHead(200, { etag: '"0x8D"' }).end('[]');
  });
  const client = clientOf(server);
  for (const path of ['/logs', '/logs', '/list', '/list']) await client.read(path, { isFile: path === '/logs' });
  expect(asked).toEqual([undefined, undefined, undefined, '"0x8D"']);
});

test('an answer is read again if the connection broke in the middle of it', async () => {
  let isBroken = true;
  await using server = await listenLocally(async ({ headers }, response) => {
    const etag = '"1"';
    if (headers['if-none-match'] === etag) return void response.writeHead(304, { etag }).end();
    response.writeHead(200, { 'content-type': 'application/json', 'content-length': 7, etag });
    if (!isBroken) return void response.end('[1,2,3]');
    response.write('[1,', () => response.destroy());
  });
  const client = clientOf(server);
  await expect(client.read('/list')).rejects.toMatchObject({ code: 'network' });
  isBroken = false;
  expect((await client.read('/list')).data).toEqual([1, 2, 3]);
});

test('a second page is found although the full first one has not changed', async () => {
  const items = Array.from({ length: 100 }, (_, index) => index);
  await using server = await listenLocally(async ({ url = '', headers }, response) => {
    const page = Number(new URL(url, server.origin).searchParams.get('page') ?? 1);
    const body = JSON.stringify(items.slice(100 * page - 100, 100 * page));
    const etag = `"${body}"`;
    if (headers['if-none-match'] === etag) return void response.writeHead(304, { etag }).end();
    response.writeHead(200, { 'content-type': 'application/json', etag }).end(body);
  });
  const client = clientOf(server);
  const list = () => client.list(z.int(), '/list');
  expect([await list(), await list()]).toEqual([items, items]);
  items.push(100);
  expect(await list()).toEqual(items);
});
