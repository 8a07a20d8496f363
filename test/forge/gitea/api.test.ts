import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import { openForge } from '../../../src/forge/open.ts';

const token = '5f1d0c9a7be24e6f8a3b1c2d4e5f60718293a4b5';
const widgets = { owner: 'acme', name: 'widgets' };
const attachment = '/attachments/76e8ffaa-e861-41cb-b1e4-4da096b66495';

/** A server on loopback that misbehaves as Gitea cannot be made to. It notes the login of each request. */
async function serve(listener: RequestListener) {
  const logins: (string | undefined)[] = [];
  const server = createServer((request, response) => {
    logins.push(request.headers.authorization);
    listener(request, response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const env = { GITEA_SERVER_URL: url, GITEA_TOKEN: token, GITHUB_TOKEN: 'for-github' };
  return { url, logins, env, forge: openForge(env, { retryDelaysMs: [0] }) };
}

test('the token follows no redirect to another server', async () => {
  const other = await serve((_, response) => response.end('a file'));
  const { url, forge, logins } = await serve(({ url: path }, response) =>
    response.writeHead(302, { location: `${other.url}${path}` }).end(),
  );
  await expect(forge.fetchLoginName()).rejects.toThrow(`${url} redirects to ${other.url}`);
  expect(other.logins).toEqual([]);
  // Gitea may keep its attachments in another server's storage.
  const { host } = forge.repository(widgets);
  expect(String(await host.downloadAttachment(`${url}${attachment}`, true))).toBe('a file');
  expect(logins.at(-1)).toContain(token);
  expect(await host.downloadAttachment(`${other.url}${attachment}`, true)).toBeNull();
  expect(other.logins).toEqual([undefined]);
});

test('a check that links to another server gets no request', async () => {
  const other = await serve((_, response) => response.end('a log'));
  const { forge } = await serve((_, response) => response.writeHead(404).end());
  const url = `${other.url}/acme/widgets/actions/runs/1/jobs/0`;
  const check = { name: 'CI', state: 'failed', url, jobId: null, annotatedRunId: null, outputText: '' } as const;
  expect(await forge.repository(widgets).reviews.fetchFailureDetails(check)).toMatchObject({ log: null });
  expect(other.logins).toEqual([]);
});

test.each([
  ['a job that has failed once is rerun', [7], 201, true, 1],
  ['a job that has failed twice is not', [7, 7], 201, false, 0],
  ['a failure in another run does not count', [6, 7], 201, true, 1],
  ['a run with the same id but another commit is left alone', [], 201, false, 0],
  ['a server before 1.26 refuses the rerun', [7], 404, false, 1],
  ['a token may not rerun jobs', [7], 403, false, 1],
  ['a run that has not ended cannot be rerun', [7], 400, false, 1],
])('%s', async (_, failedRuns, status, hasStarted, requestCount) => {
  const posts: string[] = [];
  const statuses = failedRuns.map((run, id) => ({
    id,
    context: 'CI / test (push)',
    status: 'failure',
    description: 'Failing after 3s',
    target_url: `/acme/widgets/actions/runs/${run}/jobs/21`,
    creator: null,
    updated_at: '2026-01-01T00:00:00Z',
  }));
  const { url, forge } = await serve(({ method, url: path = '' }, response) => {
    if (method === 'POST') posts.push(path);
    const body = path.includes('/commits/abc/statuses') ? statuses : { head_sha: 'abc', message: 'no' };
    response
      .writeHead(method === 'POST' ? status : 200, { 'x-total-count': statuses.length })
      .end(JSON.stringify(body));
  });
  const check = {
    name: 'CI / test (push)',
    state: 'failed',
    jobId: null,
    annotatedRunId: null,
    outputText: '',
  } as const;
  const links = [`${url}/acme/widgets/actions/runs/7/jobs/21`, `${url}/acme/other/actions/runs/8/jobs/1`, null];
  const checks = links.map((link) => ({ ...check, url: link }));
  expect(await forge.repository(widgets).reviews.rerunChecks?.(checks)).toBe(hasStarted);
  expect([...new Set(posts)]).toEqual(
    Array(requestCount).fill('/api/v1/repos/acme/widgets/actions/runs/7/rerun-failed-jobs'),
  );
});

test('the search for a deleted run ends at the first older run', async () => {
  const pages: number[] = [];
  const { url, forge } = await serve(({ url: path = '' }, response) => {
    if (!path.includes('/api/')) return void response.writeHead(404).end();
    const page = Number(/page=(\d+)/.exec(path)?.[1] ?? 1);
    pages.push(page);
    const run = { id: page, html_url: `${url}/acme/widgets/actions/runs/${100 - 2 * page}` };
    response.setHeader('x-total-count', 10).end(JSON.stringify({ workflow_runs: [run] }));
  });
  const jobUrl = `${url}/acme/widgets/actions/runs/97/jobs/0`;
  const check = {
    name: 'CI',
    state: 'failed',
    url: jobUrl,
    jobId: null,
    annotatedRunId: null,
    outputText: '',
  } as const;
  expect(await forge.repository(widgets).reviews.fetchFailureDetails(check)).toMatchObject({ log: null });
  expect(pages).toEqual([1, 2]);
});

test('a timeline is read to its end, also where it comes in pages of which one is empty', async () => {
  const label = { type: 'label', body: '1', label: { name: 'peer' }, created_at: '2026-01-01T00:00:00Z' };
  const entry = (id: number) => ({ ...label, id, old_title: '', new_title: '', ref_action: 'none' });
  const pages = [[entry(1)], null, [entry(2)]];
  const { forge } = await serve(({ url = '' }, response) => {
    if (url.includes('/reviews')) return void response.writeHead(404).end('{}');
    const page = pages[Number(/page=(\d+)/.exec(url)?.[1] ?? 1) - 1] ?? null;
    response.setHeader('x-total-count', page?.length ?? 0).end(JSON.stringify(page));
  });
  expect(await forge.repository(widgets).tracker.listEvents(7)).toMatchObject([{ id: 'event 1' }, { id: 'event 2' }]);
});

test('a failed read is repeated, and a failed write is not', async () => {
  const { forge, logins } = await serve((_, response) => response.writeHead(502).end());
  await expect(forge.fetchLoginName()).rejects.toMatchObject({ code: 'network' });
  expect(logins).toHaveLength(2);
  await expect(forge.repository(widgets).tracker.postComment(7, 'Hello')).rejects.toMatchObject({ code: 'network' });
  expect(logins).toHaveLength(3);
});

test('a page in place of an answer is an error', async () => {
  const { forge } = await serve((_, response) => response.end('<html>Log in to this network</html>'));
  await expect(forge.fetchLoginName()).rejects.toThrow("the response is not from Gitea's API");
  await expect(forge.repository(widgets).tracker.listComments(7)).rejects.toThrow('the response is not from');
});

test('all clients know that the token was rejected, until it works again', async () => {
  let status = 401;
  const { forge, env } = await serve((_, response) => response.writeHead(status).end('{"login":"bob","id":1}'));
  await expect(forge.fetchLoginName()).rejects.toThrow('set GITEA_TOKEN');
  expect(openForge(env).loginProblem()).toMatchObject({ code: 'token-rejected' });
  status = 200;
  await forge.fetchLoginName();
  expect(openForge(env).loginProblem()).toBeNull();
});

test('a comment never holds the token, and GitHub’s token is never sent', async () => {
  let body = '';
  const { forge, env, logins } = await serve(async (request, response) => {
    body += Buffer.concat(await request.toArray());
    response.end();
  });
  secrets.registerVariables({ GITEA_TOKEN: token });
  await forge.repository(widgets).tracker.editComment(1, `It is ${token}`);
  expect(body).toBe('{"body":"It is ***"}');
  await openForge({ ...env, GITEA_TOKEN: '' })
    .repository(widgets)
    .tracker.deleteComment(1);
  expect(logins).toEqual([`token ${token}`, undefined]);
});

test("a repository's URL in GITEA_SERVER_URL is not blamed on the token", async () => {
  const { url, env } = await serve((_, response) => response.writeHead(404).end('Not found.\n'));
  const forge = openForge({ ...env, GITEA_SERVER_URL: `${url}/acme/widgets` });
  await expect(forge.fetchLoginName()).rejects.toThrow(`set GITEA_SERVER_URL to Gitea's home page, such as ${url},`);
});

test('a timeline in pages is read beyond the empty pages of many line comments', async () => {
  const common = { body: '', created_at: '2026-01-01T00:00:00Z', old_title: '', new_title: '', ref_action: 'none' };
  const [push, retarget] = ['pull_push', 'change_target_branch'].map((type, id) => ({ ...common, type, id }));
  const rows = [push, ...Array(160).fill(undefined), retarget];
  const { forge } = await serve(({ url = '' }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://gitea');
    const [page, size] = [Number(searchParams.get('page') ?? 1), Math.min(20, Number(searchParams.get('limit')))];
    const list = pathname.endsWith('/reviews') ? [{ comments_count: 160 }] : rows;
    const items = list.slice((page - 1) * size, page * size).filter(Boolean);
    response.end(JSON.stringify(pathname.endsWith('/settings/api') ? { max_response_items: 20 } : items));
  });
  expect(await forge.repository(widgets).reviews.findLastReset(7)).toMatchObject({ type: 'retargeted' });
});

test('a list without an end is refused at the limit', async () => {
  const page = JSON.stringify(Array(20_000).fill({ name: 'bug' }));
  const { forge } = await serve((_, response) => response.end(page));
  await expect(forge.repository(widgets).tracker.createLabel('peer', '', 'ededed')).rejects.toThrow(
    'exceeds the limit of 100,000 for entries in one list from the forge',
  );
});
