import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { isTransient } from '../../../../src/base/retry.ts';
import { secrets } from '../../../../src/base/secrets/secrets.ts';
import { findLoginProblem } from '../../../../src/forge/github/api/login.ts';
import { gitHubSettings } from '../../../../src/forge/github/settings.ts';
import { checkToken, createForgeResolver, openForge } from '../../../../src/forge/open.ts';
import type { HostId } from '../../../../src/protocol/values/ids.ts';
import { listenLocally } from '../../../support/git/git-server.ts';
import { taskOf } from '../../commits.ts';
import { name, Setup } from '../setup.ts';

const count = (setup: Setup, operation: string): number =>
  setup.github.requests.filter((request) => request.operation === operation).length;

describe('a read request', () => {
  test.each([
    ['after a server error', { type: 'answer', status: 502 }],
    ['after a broken connection', { type: 'lost-answer' }],
    ['after a rate limit that ends soon', { type: 'answer', status: 403, headers: { 'retry-after': '0' } }],
  ] as const)('is retried %s', async (_, incident) => {
    await using setup = await Setup.start();
    setup.github.plan('repos/get', incident);
    expect(await setup.api().repository(name).host.fetchInfo()).toMatchObject({ defaultBranch: 'main' });
    expect(count(setup, 'repos/get')).toBe(2);
  });

  test('is sent three times at most', async () => {
    await using setup = await Setup.start();
    for (let i = 0; i < 9; i += 1) setup.github.plan('repos/get', { type: 'answer', status: 500 });
    const reading = setup.api().repository(name).host.fetchInfo();
    await expect(reading).rejects.toMatchObject({
      code: 'network',
      message: 'GitHub returned an error (500): try again later',
    });
    expect(count(setup, 'repos/get')).toBe(3);
  });

  test('is repeated only once if GitHub rejects the token', async () => {
    await using setup = await Setup.start();
    await expect(setup.api('bad-token').repository(name).host.fetchInfo()).rejects.toMatchObject({
      code: 'unauthorized',
    });
    expect(count(setup, 'repos/get')).toBe(2);
  });
});

test('a write request is not retried, because it may have succeeded', async () => {
  await using setup = await Setup.start();
  const draft = await setup.pushed(setup.publisher.ours(taskOf('a'), 1));
  setup.github.plan('pulls/create', { type: 'answer', status: 502 });
  const opening = setup.forge().openPullRequest(draft);
  await expect(opening).rejects.toMatchObject({ code: 'network', status: 502 });
  expect(count(setup, 'pulls/create')).toBe(1);
});

test('a secret in a write request is masked, whoever has written the text', async () => {
  await using setup = await Setup.start({ issues: [{ number: 7, title: 'Fix it' }] });
  secrets.register('DEPLOY_TOKEN', 'harvest-1981');
  await setup.repository().tracker.postComment(7, 'It failed with harvest-1981.');
  expect(setup.github.comments(7)).toMatchObject([{ body: 'It failed with ***.' }]);
});

describe('a rate limit', () => {
  const inAnHour = String(Math.floor(Date.now() / 1_000) + 3_600);
  test.each([
    [
      '403 with no requests left',
      403,
      { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': inAnHour },
      /in (59|60|61) min$/,
    ],
    ['429 with a reset in two minutes', 429, { 'retry-after': '120' }, /in 2 min$/],
    ['429 without a reset time', 429, {}, /in a few minutes$/],
    [
      '429 although requests are left',
      429,
      { 'x-ratelimit-remaining': '4290', 'x-ratelimit-reset': inAnHour },
      /in a few minutes$/,
    ],
    ['422 after many pull requests', 422, {}, /in a few minutes$/],
  ])('is reported at once instead of waited for: %s', async (_, status, headers, fix) => {
    await using setup = await Setup.start();
    const message =
      status === 422 ? 'Validation Failed: {"code":"custom","message":"was submitted too quickly"}' : 'No';
    setup.github.plan('repos/get', { type: 'answer', status, headers, message });
    const error = await setup
      .api()
      .repository(name)
      .host.fetchInfo()
      .catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: 'rate-limited', status, fix: expect.stringMatching(fix) });
    expect(isTransient(error)).toBe(true);
    expect(count(setup, 'repos/get')).toBe(1);
  });

  test('keeps every client of the login from asking before it ends', async () => {
    await using setup = await Setup.start();
    const env = setup.env();
    let nowMs = 0;
    const read = () =>
      openForge(env, { now: () => nowMs })
        .repository(name)
        .host.fetchInfo();
    setup.github.plan('repos/get', { type: 'answer', status: 403, headers: { 'retry-after': '60' } });
    await expect(read()).rejects.toMatchObject({ code: 'rate-limited', waitMs: 60_000 });
    nowMs = 59_000;
    await expect(read()).rejects.toMatchObject({ code: 'rate-limited', waitMs: 1_000 });
    expect(count(setup, 'repos/get')).toBe(1);
    nowMs = 60_000;
    expect(await read()).toMatchObject({ defaultBranch: 'main' });
  });

  test('without a token suggests to set one, which allows more requests', async () => {
    await using setup = await Setup.start();
    const headers = { 'x-ratelimit-remaining': '0' };
    setup.github.plan('repos/get', { type: 'answer', status: 403, headers });
    await expect(setup.api(null).repository(name).host.fetchInfo()).rejects.toThrow(
      /: set GITHUB_TOKEN, which allows many more/,
    );
  });
});

test.each([403, 404] as const)(
  'a %i for a token that single sign-on has not authorized has the link that does it',
  async (status) => {
    await using setup = await Setup.start();
    const url = 'https://github.test/orgs/acme/sso?authorization_request=A1';
    setup.github.refuse('repos/get', status, { headers: { 'x-github-sso': `required; url=${url}` } });
    await expect(setup.api().repository(name).host.fetchInfo()).rejects.toThrow(
      `authorize the token for the organization at ${url}`,
    );
  },
);

test.each([
  ['a classic token mentions single sign-on, even without that link', 'repo', /single sign-on, .*"Configure SSO"/],
  ['a fine-grained token names its resource owner and its approval', null, /^(?!.*SSO).*resource owner.*approve/],
])('a 404 for the repository with %s', async (_, scopes, advice) => {
  await using setup = await Setup.start();
  setup.github.scopes = scopes;
  setup.github.refuse('repos/get', 404);
  await expect(setup.api().repository(name).host.fetchInfo()).rejects.toThrow(advice);
});

test('requests go through the proxy of the environment, except to hosts in NO_PROXY', async () => {
  await using setup = await Setup.start();
  const tunnels: Duplex[] = [];
  await using proxy = createServer().on('connect', ({ url }, client) => {
    const { hostname, port } = new URL(`http://${url}`);
    const server = connect(Number(port), hostname);
    tunnels.push(client, server);
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    client.pipe(server).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const env = { ...setup.env(), HTTP_PROXY: `127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  await openForge({ ...env, NO_PROXY: '127.0.0.1' })
    .repository(name)
    .host.fetchInfo();
  const direct = tunnels.length;
  await openForge(env).repository(name).host.fetchInfo();
  for (const socket of tunnels) socket.destroy();
  expect([direct, tunnels.length]).toEqual([0, 2]);
});

describe('with a wrong GITHUB_API_URL', () => {
  test('a refused connection is reported with the setting to check', async () => {
    const env = { GITHUB_API_URL: 'http://127.0.0.1:9' };
    const reading = openForge(env, { retryDelaysMs: [] }).repository(name).host.fetchInfo();
    await expect(reading).rejects.toMatchObject({ name: 'ForgeError', code: 'network', status: null });
    await expect(reading).rejects.toThrow(
      /http:\/\/127\.0\.0\.1:9 .*: check the network, and GITHUB_SERVER_URL or GITHUB_API_URL/,
    );
  });

  test.each([
    ['a web page', 'text/html', '<!doctype html>'],
    ['broken JSON', 'application/json', '{"hello'],
  ])('an answer with %s is reported as a network error', async (_, type, body) => {
    await using server = await listenLocally(async (_request, response) => {
      response.writeHead(200, { 'content-type': type }).end(body);
    });
    const reading = openForge({ GITHUB_API_URL: server.origin }, { retryDelaysMs: [] })
      .repository(name)
      .host.fetchInfo();
    await expect(reading).rejects.toMatchObject({ code: 'network' });
  });
});

describe('the GitHub settings', () => {
  test('point to github.com by default', () => {
    const urls = { apiUrl: 'https://api.github.com', serverUrl: 'https://github.com' };
    expect(gitHubSettings({})).toMatchObject(urls);
    const empty = gitHubSettings({ GITHUB_TOKEN: '', GITHUB_API_URL: '', GITHUB_SERVER_URL: '', GITHUB_APP_ID: '' });
    expect(empty).toMatchObject({ ...urls, login: { type: 'gh', isAvailable: false } });
  });

  test.each([
    ['https://github.com', 'https://api.github.com'],
    ['http://www.GitHub.com', 'https://api.github.com'],
    ['https://acme.ghe.com', 'https://api.acme.ghe.com'],
    ['https://git.acme.test:8443', 'https://git.acme.test:8443/api/v3'],
  ])('find the API of %s', (serverUrl, apiUrl) => {
    expect(gitHubSettings({ GITHUB_SERVER_URL: serverUrl })).toMatchObject({ serverUrl, apiUrl });
  });

  test('name the token that wins', async () => {
    const env = {
      GITHUB_API_URL: 'https://ghe.test/api/v3',
      GITHUB_SERVER_URL: 'https://ghe.test',
      GH_TOKEN: 't',
      GITHUB_TOKEN: 'other',
    };
    const { login, fetch: _, ...urls } = gitHubSettings(env);
    expect(urls).toEqual({ apiUrl: 'https://ghe.test/api/v3', serverUrl: 'https://ghe.test' });
    expect(await login.token(null)).toBe('t');
    expect(login.renewalHint).toBe('set GH_TOKEN to a valid token');
  });
});

describe('the forge of a repository', () => {
  const github = { type: 'github', owner: 'acme', name: 'widgets' } as const;

  test('on GitHub needs a token', async () => {
    expect((await createForgeResolver({}))(github)).toMatchObject({ noAccess: { code: 'no-token' } });
  });

  test('on GitHub gives git the token, but not in the URL', async () => {
    await using setup = await Setup.start();
    const forge = (await createForgeResolver(setup.env()))(github);
    if ('noAccess' in forge) throw new Error(forge.noAccess.code);
    expect(forge.opensPullRequests).toBe(true);
    const { url, authorization } = await forge.remote();
    expect(url).toBe(`${setup.github.serverUrl}/Acme/Widgets.git`);
    const [, encoded = ''] = (authorization ?? '').split(' ');
    expect(Buffer.from(encoded, 'base64').toString()).toBe('x-access-token:good-token');
  });

  test.each([
    [{ type: 'git', url: 'https://git.test/x.git' } as const, 'https://git.test/x.git'],
    [{ type: 'path', path: '/srv/x.git', host: 'h' as HostId } as const, '/srv/x.git'],
  ])('outside GitHub never gets the token', async (repository, url) => {
    const forge = (await createForgeResolver({ GITHUB_TOKEN: 'secret' }))(repository);
    if ('noAccess' in forge) throw new Error(forge.noAccess.code);
    expect(await forge.remote()).toEqual({ url, authorization: null });
    expect(forge.opensPullRequests).toBe(false);
  });
});

test('a private repository without a token is reported as not found, with a hint to set GITHUB_TOKEN', async () => {
  await using setup = await Setup.start({ isPrivate: true });
  const message =
    'GitHub cannot find Acme/Widgets (404): check the name, or set GITHUB_TOKEN if the repository is private';
  await expect(openForge(setup.env(null)).repository(name).host.fetchInfo()).rejects.toMatchObject({
    code: 'not-found',
    message,
  });
});

describe('checking the token', () => {
  test('reports a GITHUB_API_URL that is not a GitHub API', async () => {
    await using setup = await Setup.start();
    setup.github.refuse('users/get-authenticated', 404);
    const error = {
      message: `GitHub cannot find /user (404): check GITHUB_SERVER_URL or GITHUB_API_URL, because the request went to ${setup.github.apiUrl}`,
    };
    expect(await checkToken(setup.env('reader-token'))).toMatchObject({ type: 'refused', error });
  });

  test('returns the login of a valid token, and tells a missing token from a rejected one', async () => {
    await using setup = await Setup.start();
    expect(await checkToken(setup.env(null))).toEqual({ type: 'none' });
    expect(await checkToken(setup.env('reader-token'))).toEqual({ type: 'valid', login: 'reader' });
    expect(await checkToken(setup.env('x'))).toMatchObject({ type: 'refused', error: { code: 'unauthorized' } });
  });

  test('is remembered as the reason to take no tasks, until GitHub accepts the token again', async () => {
    await using setup = await Setup.start();
    const env = setup.env('reader-token');
    const { login } = gitHubSettings(env);
    setup.github.refuse('users/get-authenticated', 401);
    await checkToken(env);
    expect(findLoginProblem(login)).toEqual({ code: 'token-rejected' });
    await checkToken(env);
    expect(findLoginProblem(login)).toBeNull();
    expect(findLoginProblem(gitHubSettings({}).login)).toEqual({ code: 'no-token' });
  });
});
