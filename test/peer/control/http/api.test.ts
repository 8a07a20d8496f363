import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TokenBucket } from '../../../../src/base/token-bucket.ts';
import { type ControlAppDeps, stubControlDeps } from '../../../../src/peer/control/app.ts';
import { openHttpApi } from '../../../../src/peer/control/http/server.ts';
import { loadApiToken } from '../../../../src/peer/control/http/token.ts';
import { httpRoutes } from '../../../../src/peer/control/routes.ts';
import { type HttpAddress, isLoopback, parseHttpAddress } from '../../../../src/peer/home/address.ts';
import { assign, endAttempt, initialState } from '../../../../src/protocol/state.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { beta, FakeService, makeView } from '../fake-service.ts';
import { Served, token } from './served.ts';

const view = makeView('Fix it');
let service: FakeService;
let served: Served;

beforeEach(async () => {
  service = new FakeService(view);
  served = await Served.start(service);
});
afterEach(() => served[Symbol.asyncDispose]());

const errorOf = async (response: Response): Promise<unknown> => [
  response.status,
  ((await response.json()) as { error: { code: string } }).error.code,
];

/** `fetch` sets these headers itself. */
async function withHeaders(headers: Readonly<Record<string, string>>): Promise<number | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const all = { authorization: `Bearer ${token}`, ...headers };
  request(`${served.url}/api/tasks`, { headers: all, agent: false }, resolve).on('error', reject).end();
  const response = await promise;
  expect(response.headers['access-control-allow-origin']).toBeUndefined();
  await text(response);
  return response.statusCode;
}

describe('the API token', () => {
  it('is required for every path but /health', async () => {
    const without = { headers: { authorization: '' } };
    expect((await served.ask('/health', without)).status).toBe(200);
    for (const path of ['/api/tasks', '/metrics', '/api/openapi.json', '/api/events', '/nothing']) {
      expect(await errorOf(await served.ask(path, without)), path).toEqual([401, 'unauthorized']);
    }
    expect((await served.ask('/api/tasks')).status).toBe(200);
    expect((await served.ask('/api/tasks', { headers: { authorization: `bearer ${token}` } })).status).toBe(200);
    for (const wrong of [token, `Bearer ${token}x`, `Bearer ${token.slice(1)}`, `Basic ${token}`]) {
      expect((await served.ask('/api/tasks', { headers: { authorization: wrong } })).status, wrong).toBe(401);
    }
  });

  it('is created once, in a file that only this user can read', async () => {
    const home = { apiToken: join(served.folder, 'api-token') };
    const made = await Promise.all([loadApiToken(home), loadApiToken(home)]);
    expect(made).toEqual([made[0], made[0]]);
    expect(made[0]).toMatch(/^[\w-]{43}$/);
    expect(readFileSync(home.apiToken, 'utf8').trim()).toBe(made[0]);
    expect(statSync(home.apiToken).mode & 0o777).toBe(0o600);
  });

  it('is rejected with the fix if its file is empty', async () => {
    const home = { apiToken: join(served.folder, 'api-token') };
    writeFileSync(home.apiToken, '\n');
    await expect(loadApiToken(home)).rejects.toMatchObject({
      name: 'HomeError',
      message: expect.stringMatching(/delete it to get a new one$/),
    });
  });

  it('can be given by PEER_API_TOKEN, and is then not kept', async () => {
    const home = { apiToken: join(served.folder, 'api-token') };
    expect(await loadApiToken(home, { PEER_API_TOKEN: token })).toBe(token);
    await expect(loadApiToken(home, { PEER_API_TOKEN: 'short' })).rejects.toMatchObject({
      message: expect.stringMatching(/^PEER_API_TOKEN must/),
    });
    expect(existsSync(home.apiToken)).toBe(false);
    expect(await loadApiToken(home, { PEER_API_TOKEN: '' })).toMatch(/^[\w-]{43}$/);
  });
});

describe('a request with the token', () => {
  it.each([
    ['to an IPv4 address', { host: '192.168.1.10:8080' }, 200],
    ['to an IPv6 address', { host: '[::1]:8080' }, 200],
    ['to localhost', { host: 'localhost:8080' }, 200],
    ['to a foreign name that points to this PC', { host: 'evil.example:8080' }, 403],
    ['to a foreign name that begins like an address', { host: '127.0.0.1.evil.example' }, 403],
    ['from another site', { origin: 'https://evil.example' }, 403],
    ['from a file or a sandboxed frame', { origin: 'null' }, 403],
    ['from another port of this PC', { host: 'localhost:8080', origin: 'http://localhost:3000' }, 403],
    ['to the name of the TLS proxy', { host: 'mesh.example.org', origin: 'https://mesh.example.org' }, 200],
    ['through a proxy that rewrites the host', { origin: 'https://mesh.example.org' }, 200],
    ['for a script of another port', { 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'script' }, 403],
    ['for a frame of another site', { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'iframe' }, 403],
    ['by a link on another site', { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }, 200],
    ['from the same address', { host: 'localhost:8080', origin: 'http://localhost:8080' }, 200],
  ])('%s, with the headers %j, gets the status %i', async (_, headers, status) => {
    expect(await withHeaders(headers)).toBe(status);
  });
});

it.each(['office', 'office.local', 'office.example.org'])(
  'a PC that is called office.example.org is reached as %s',
  async (host) => {
    vi.spyOn(os, 'hostname').mockReturnValue('Office.example.org');
    syncBuiltinESMExports();
    onTestFinished(() => {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    });
    expect(await withHeaders({ host: `${host}:8080` })).toBe(200);
    expect(await withHeaders({ host: 'example.org:8080' })).toBe(403);
  },
);

it('a page of another site gets 403 for every path, and none of its commands reaches the peer', async () => {
  const headers = { origin: 'https://evil.example' };
  const asked = [...httpRoutes, { method: 'options', path: '/api/tasks' }, { method: 'get', path: '/nothing' }];
  for (const { method, path } of asked) {
    const response = await served.ask(path.replace('{id}', view.task.id), { method: method.toUpperCase(), headers });
    expect([...response.headers.keys()].filter((name) => name.startsWith('access-control'))).toEqual([]);
    expect(await errorOf(response), `${method} ${path}`).toEqual([403, 'forbidden']);
  }
  expect(service.commands).toEqual([]);
});

it('POST /api/stop stops the peer, and new tasks are rejected from then on', async () => {
  const onStop = vi.fn();
  await using peer = await Served.start(service, { onStop });
  const stop = async (): Promise<unknown> => {
    const response = await peer.ask('/api/stop', { method: 'POST' });
    return [response.status, await response.json()];
  };
  expect(await stop()).toEqual([202, { type: 'stopping', pid: process.pid }]);
  expect(await stop()).toEqual([202, { type: 'stopping', pid: process.pid }]);
  expect(onStop).toHaveBeenCalledWith(false);
  expect(await (await peer.ask('/health')).json()).toMatchObject({ status: 'stopping' });
  const submission = await peer.ask('/api/tasks', { method: 'POST', body: { prompt: 'Fix it', repo: 'a/b' } });
  expect(await errorOf(submission)).toEqual([503, 'stopping']);
});

it('who stops a peer that is about to start again is heard', async () => {
  const onStop = vi.fn();
  await using peer = await Served.start(service, { onStop });
  for (const what of ['restart', 'stop']) await peer.ask(`/api/${what}`, { method: 'POST' });
  expect(onStop.mock.calls).toEqual([[true], [false]]);
});

it('an internal error returns 500 without details, and is explained by one line in the log', async () => {
  const lines: (readonly unknown[])[] = [];
  const log: ControlAppDeps['log'] = (...line) => void lines.push(line);
  await using peer = await Served.start(service, { extras: { ...stubControlDeps, log } });
  service.reply = () => {
    throw new TypeError('x is undefined');
  };
  const response = await peer.ask('/api/pause', { method: 'POST' });
  const message = "internal error: see the peer's log";
  expect([response.status, await response.json()]).toEqual([500, { error: { code: 'internal', message } }]);
  expect(lines.filter(([level]) => level !== 'debug')).toEqual([
    ['error', 'request-failed', { request: 'POST /api/pause', reason: 'x is undefined' }],
  ]);
});

it('a retry whose body is not JSON starts nothing: the next agent would lack the answer', async () => {
  const failed = { type: 'failed', reason: 'no', final: true } as const;
  const ended = makeView('ended', { state: endAttempt(assign(initialState, beta, wallMs(1)), failed, wallMs(2), 0) });
  service.views.set(ended.task.id, ended);
  service.reply = () => ({ type: 'submitted', task: ended.task.id });
  const path = `/api/tasks/${ended.task.id}/retry`;
  // As from a shell: `-d "{\"answer\": \"$answer\"}"` with an answer of two lines.
  const broken = await served.ask(path, { method: 'POST', body: '{"answer": "the first\nthe second"}' });
  expect(await errorOf(broken)).toEqual([400, 'bad-request']);
  expect(service.commands).toEqual([]);
  expect((await served.ask(path, { method: 'POST' })).status).toBe(201);
});

it.each(['/api/tasks', '/api/watches', '/api/unwatch', `/api/tasks/${view.task.id}/retry`])(
  'POST %s says that a body is not JSON',
  async (path) => {
    const answer = await served.ask(path, { method: 'POST', body: `{'repo': "acme/widgets"}` });
    const message = 'the body is not JSON: check its quotes and line breaks';
    expect([answer.status, await answer.json()]).toEqual([400, { error: { code: 'bad-request', message } }]);
  },
);

describe('request limits', () => {
  it('are separate for clients with and without the token', async () => {
    const few = { withToken: new TokenBucket(0, 3), withoutToken: new TokenBucket(0, 2) };
    await using limited = await Served.start(service, { allowances: few });
    const statuses = async (headers: Readonly<Record<string, string>>): Promise<readonly number[]> => {
      const answers = [];
      for (let count = 0; count < 4; count += 1) answers.push((await limited.ask('/health', { headers })).status);
      return answers;
    };
    expect(await statuses({ authorization: 'Bearer guess' })).toEqual([200, 200, 429, 429]);
    expect(await statuses({})).toEqual([200, 200, 200, 429]);
    expect((await limited.ask('/health')).headers.get('retry-after')).toBe('1');
  });

  it('allow requests again after a while', () => {
    const allowance = new TokenBucket(10, 2);
    expect([0, 0, 0, 50, 100, 100].map((at) => allowance.tryTake(at))).toEqual([true, true, false, false, true, false]);
  });

  it('refuse a body of more than 1 MiB', async () => {
    const body = { prompt: 'x'.repeat(1024 * 1024), repo: 'a/b' };
    expect(await errorOf(await served.ask('/api/tasks', { method: 'POST', body }))).toEqual([413, 'too-large']);
  });
});

describe('the address of the HTTP API', () => {
  it.each<[string, HttpAddress | null]>([
    ['8080', { host: '127.0.0.1', port: 8080 }],
    [':8080', { host: '127.0.0.1', port: 8080 }],
    ['0.0.0.0:8080', { host: '0.0.0.0', port: 8080 }],
    ['[::1]:8080', { host: '::1', port: 8080 }],
    ['nas.lan:80', { host: 'nas.lan', port: 80 }],
    ...['', 'localhost', '65536', '1.2.3:80', '::1:80', '[1]:80', 'http://a:80', 'a b:80'].map(
      (bad): [string, null] => [bad, null],
    ),
  ])('is read from %j as %j', (said, address) => {
    expect(parseHttpAddress(said)).toEqual(address);
  });

  it.each([
    ['127.0.0.1', true],
    ['127.1.2.3', true],
    ['localhost', true],
    ['[::1]', true],
    ['0.0.0.0', false],
    ['192.168.1.10', false],
    ['127.0.0.1.example.org', false],
    ['[::]', false],
  ])('%s is reachable only from this PC: %s', (host, isLocal) => {
    expect(isLoopback(host)).toBe(isLocal);
  });

  it('is reported with the fix if another program uses that port', async () => {
    const address = { host: '127.0.0.1', port: Number(new URL(served.url).port) };
    await expect(openHttpApi({ address, token })).rejects.toMatchObject({
      code: 'no-socket',
      message: `the HTTP API cannot listen on 127.0.0.1:${address.port}: another program uses that port: choose another one with --http`,
    });
  });
});

it('the HTTP API does not serve paths that only the commands need', async () => {
  expect(await errorOf(await served.ask('/api/github/login'))).toEqual([404, 'not-found']);
});

it('POST /api/tasks names the fields that replace those of the proof of concept', async () => {
  const body = JSON.stringify({ task_id: 'task-7', requirements: ['backend'] });
  const answer = await served.ask('/api/tasks', { method: 'POST', body });
  const message = expect.stringMatching(/"issue" and "repo".*"requires"/);
  expect([answer.status, await answer.json()]).toEqual([400, { error: { code: 'bad-request', message } }]);
});
