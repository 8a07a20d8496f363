import { expect, test } from 'vitest';
import { installEtagCache } from '../../../../src/forge/github/api/etag-cache.ts';
import { createOctokit } from '../../../../src/forge/github/api/http.ts';
import { gitHubSettings } from '../../../../src/forge/github/api/settings.ts';
import { listenLocally } from '../../../support/git-server.ts';

test('logs are not kept in memory, as they may have many megabytes', async () => {
  const asked: unknown[] = [];
  // Like the storage to which GitHub redirects whoever asks for a log.
  await using server = await listenLocally(async ({ url = '', headers }, response) => {
    asked.push([url, headers['if-none-match']]);
    const type = url === '/logs' ? 'text/plain' : 'application/json';
    response.writeHead(200, { 'content-type': type, etag: '"0x8D"' }).end('[]');
  });
  const octokit = createOctokit(gitHubSettings({ GITHUB_API_URL: server.origin, GITHUB_TOKEN: 't' }));
  installEtagCache(octokit);
  for (const path of ['/logs', '/logs', '/list', '/list']) await octokit.request(`GET ${path}`);
  expect(asked).toEqual([
    ['/logs', undefined],
    ['/logs', undefined],
    ['/list', undefined],
    ['/list', '"0x8D"'],
  ]);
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
  const octokit = createOctokit(gitHubSettings({ GITHUB_API_URL: server.origin, GITHUB_TOKEN: 't' }));
  installEtagCache(octokit);
  await expect(octokit.request('GET /list')).rejects.toMatchObject({ code: 'network' });
  isBroken = false;
  expect((await octokit.request('GET /list')).data).toEqual([1, 2, 3]);
});

test('a second page is found although the full first one has not changed', async () => {
  const items = [1, 2];
  await using server = await listenLocally(async ({ url = '', headers }, response) => {
    const page = Number(new URL(url, server.origin).searchParams.get('page') ?? 1);
    const body = JSON.stringify(items.slice(2 * page - 2, 2 * page));
    const etag = `"${body}"`;
    if (headers['if-none-match'] === etag) return void response.writeHead(304, { etag }).end();
    response.writeHead(200, { 'content-type': 'application/json', etag }).end(body);
  });
  const octokit = createOctokit(gitHubSettings({ GITHUB_API_URL: server.origin, GITHUB_TOKEN: 't' }));
  installEtagCache(octokit);
  const list = () => octokit.paginate('GET /list', { per_page: 2 });
  expect([await list(), await list()]).toEqual([items, items]);
  items.push(3);
  expect(await list()).toEqual([1, 2, 3]);
});
