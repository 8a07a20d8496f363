import { createHmac } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { stubControlDeps } from '../../../../src/peer/control/app.ts';
import { type PageAccess, PageAuthenticator, signInTtlMs } from '../../../../src/peer/control/http/sign-in.ts';
import { type Route, routes } from '../../../../src/peer/control/routes.ts';
import { beta, draft, FakeService, makeView } from '../fake-service.ts';
import { pageUrl, Served, token } from './served.ts';

it('a link signs in once, and only for ten minutes', () => {
  const signIns = new PageAuthenticator('a secret token');
  const [first, second] = [signIns.createCode('read', 0), signIns.createCode('write', 0)];
  expect(signIns.redeemCode(first, 599_000)).toBe('read');
  expect(signIns.redeemCode(first, 599_000)).toBeNull();
  expect(signIns.redeemCode(second, 600_000)).toBeNull();
  expect(signIns.redeemCode('', 0)).toBeNull();
});

it.each<PageAccess>(['read', 'write'])('a key to %s ends after 90 days or with the token, and is fixed', (access) => {
  const signIns = new PageAuthenticator('a secret token');
  const key = signIns.createKey(access, 1);
  expect(key).not.toContain('secret');
  expect(new PageAuthenticator('a secret token').accessOf(key, signInTtlMs)).toBe(access);
  expect(signIns.accessOf(key, signInTtlMs + 1)).toBeNull();
  expect(signIns.accessOf(`9${key}`, 1)).toBeNull();
  expect(signIns.accessOf('', 1)).toBeNull();
  expect(new PageAuthenticator('another token').accessOf(key, 1)).toBeNull();
});

it('a key that an earlier release has issued stays valid', () => {
  const atMs = Date.parse('2026-12-26');
  const key = `${atMs}.${createHmac('sha256', token).update(`issue-mesh write ${atMs}\n`).digest('base64url')}`;
  expect(new PageAuthenticator(token).accessOf(key, atMs + 1)).toBe('write');
});

describe('over HTTP', () => {
  const view = makeView('Fix it');
  const cancelPath = `/api/tasks/${view.task.id}/cancel`;
  let service: FakeService;
  let served: Served;

  beforeEach(async () => {
    service = new FakeService(view);
    service.reply = () => ({ type: 'cancelled' });
    // Every route has a handler, so that only the guard can refuse.
    const handlers = Object.fromEntries(
      Object.entries<Route>(routes).flatMap(([name, { access }]) =>
        access && name !== 'diff' ? [] : [[name, () => ({})]],
      ),
    );
    served = await Served.start(service, { extras: { ...stubControlDeps, handlers } });
  });
  afterEach(() => served[Symbol.asyncDispose]());

  const redeem = (code: string, origin = served.url): Promise<Response> =>
    served.ask('/sign-in', { method: 'POST', headers: { authorization: '', origin }, body: `code=${code}` });

  /** The headers that the page sends afterwards. */
  async function signIn(access: PageAccess, origin = served.url) {
    const response = await redeem(served.signInCode(access), origin);
    expect(response.headers.get('set-cookie')).toBeNull();
    return { origin, authorization: `Bearer ${((await response.json()) as { key: string }).key}` };
  }

  /** The names of all routes that the guard lets through. */
  async function reachableWith(headers: Readonly<Record<string, string>>): Promise<readonly string[]> {
    const names: string[] = [];
    for (const [name, { method, path }] of Object.entries(routes)) {
      const response = await served.ask(path.replace('{id}', view.task.id), { method, headers });
      await response.body?.cancel();
      if (response.status !== 401 && response.status !== 403) names.push(name);
    }
    return names.sort();
  }
  const reading = ['diff', 'events', 'health', 'log', 'peers', 'request', 'status'];

  it('a read-only sign-in cannot act, by any route', async () => {
    expect(await reachableWith(await signIn('read'))).toEqual(reading);
    expect(service.commands).toEqual([]);
  });

  it('nginx is told not to buffer the events', async () => {
    const { headers, body } = await served.ask('/api/events');
    await body?.cancel();
    expect(headers.get('x-accel-buffering')).toBe('no');
  });

  it('a sign-in that may act reaches only what the page needs', async () => {
    const acting = ['cancel', 'dismiss', 'retry', 'submit'];
    expect(await reachableWith(await signIn('write'))).toEqual([...reading, ...acting].sort());
  });

  it.each([
    ['/api/tasks', { prompt: 'x', repo: 'a/b', allowWorkflows: true }],
    ['/api/tasks', { draft }],
    ['/api/tasks', `\u00a0${JSON.stringify({ draft })}`],
    [`/api/tasks/${view.task.id}/retry`, { budgetUsd: 500 }],
  ])('it sends no other fields to %s than the page does', async (path, body) => {
    expect((await served.ask(path, { method: 'POST', headers: await signIn('write'), body })).status).toBe(403);
    expect(service.commands).toEqual([]);
  });

  it.each([
    ['its key', { authorization: '' }, 401],
    ['its origin', { origin: 'null' }, 403],
    ['coming from the page', { 'sec-fetch-site': 'same-site' }, 403],
  ])('it cannot act without %s', async (_, change, status) => {
    const headers = { ...(await signIn('write')), ...change };
    expect((await served.ask(cancelPath, { method: 'POST', headers })).status).toBe(status);
    expect(service.commands).toEqual([]);
  });

  it('it acts through the TLS proxy, but not where the way is unknown', async () => {
    const { origin, ...withoutOrigin } = await signIn('write', pageUrl.origin);
    expect((await served.ask(cancelPath, { method: 'POST', headers: withoutOrigin })).status).toBe(403);
    expect((await served.ask(cancelPath, { method: 'POST', headers: { ...withoutOrigin, origin } })).status).toBe(200);
    const body = `code=${served.signInCode('write')}`;
    expect((await served.ask('/sign-in', { method: 'POST', body })).status).toBe(403);
  });

  it('the page loads nothing foreign, and nothing may frame it', async () => {
    const policy = (await fetch(served.url)).headers.get('content-security-policy');
    expect(policy).toMatch(/^default-src 'none'; script-src 'self';.* frame-ancestors 'none'/);
  });

  it('signing out ends sign-ins, unused links and open streams', async () => {
    const [headers, unused] = [await signIn('write'), served.signInCode('write')];
    const stream = await served.ask('/api/events', { headers });
    served.signOutAll();
    service.emit({ type: 'peer-up', peer: beta, name: 'beta' });
    expect(await stream.text()).not.toContain('peer-up');
    expect(await reachableWith(headers)).toEqual(['health']);
    expect((await redeem(unused)).status).toBe(401);
    expect(await reachableWith(await signIn('read'))).toEqual(reading);
  });

  it.each([
    ['with a length', (text: string) => text],
    ['in chunks', (text: string) => new Blob([text]).stream()],
  ])('the sign-in refuses a large form %s', async (_, bodyOf) => {
    const request = { method: 'POST', body: bodyOf('a'.repeat(10_000)), duplex: 'half' } as const;
    expect((await fetch(`${served.url}/sign-in`, request)).status).toBe(413);
  });
});
